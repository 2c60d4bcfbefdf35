// The load on this member in the last minutes: the heaviest clients and prefixes, the slowest calls, and the rates.
// Time is cut into slices of ten seconds. The current one is tallied, and of the others only the heaviest rows are
// kept. So the memory is fixed, whatever clients do. No decision reads these figures.
#ifndef METASTORE_API_ACCOUNTING_LEDGER_H_
#define METASTORE_API_ACCOUNTING_LEDGER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "api/accounting/labels.h"
#include "api/accounting/rates.h"
#include "api/accounting/tally.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "core/host/port/waits.h"
#include "core/kv/first_key.h"
#include "core/kv/method.h"

namespace metastore::api {

struct SlowCall {
  Instant ended;
  kv::Method method = kv::Method::range;
  StatusCode status = StatusCode::ok;
  Bytes client;
  Bytes prefix;
  Load load;
  port::Waits waits;
};

struct ClientLoad {
  NamedLoad host;
  std::vector<NamedLoad> connections;  ///< The heaviest three.
};

/// Each table has the heaviest first. Clients have the labels of labels.h.
struct LoadReport {
  Duration window;
  Load total;
  std::vector<ClientLoad> clients;
  std::vector<NamedLoad> prefixes;  ///< As rows that do not overlap (mvcc/prefixes.h).
  std::vector<SlowCall> slowest;
};

class Ledger {
 public:
  explicit Ledger(Instant now) : began_(now), second_ends_(now + Duration::seconds(1)) {}

  /// The label for a request with this key.
  Label prefix_of(BytesView key);

  /// Must come before all that follows.
  void advance(Instant now) {
    if (now >= second_ends_) end_seconds(now);
  }
  void add_unary(kv::Method method, const Label& client, const Label& prefix, const Load& load) {
    rates_.add_unary(method, load.nanoseconds);
    add(client, load);
    if (kv::has_keys(method)) add_to_prefix(prefix, load);
  }
  void add_to_prefix(const Label& prefix, const Load& load) {
    Run& run = prefix_runs_[prefix.hash % runs];
    if (prefix.name.data() != run.name.data()) end_prefix_run(run).name = prefix.name;
    run.load += load;
  }
  /// What happens on a stream.
  void add(const Label& client, const Load& load) {
    rates_.add(load);
    Run& run = client_runs_[client.hash % runs];
    if (client.name.data() != run.name.data()) end_client_run(run).name = client.name;
    run.load += load;
  }
  /// Whether a call is one of the slowest of this slice.
  bool is_slow(const Load& load) const { return load.nanoseconds >= slow_nanoseconds_; }
  void add_slow(SlowCall call);

  /// Of the slices that reach into the last `window`, with up to `limit` rows in a table.
  LoadReport report(Instant now, Duration window, std::size_t limit);
  const Rates& rates() const { return rates_; }
  /// When the last of its past seconds has ended.
  Instant rates_end() const { return second_ends_ - Duration::seconds(1); }

 private:
  static constexpr std::int64_t slice_seconds = 10;
  static constexpr std::size_t slice_rows = 100;
  static constexpr std::size_t slice_slow_calls = 20;
  /// The waits of faster calls could not be told apart (host/timeline.h).
  static constexpr std::uint64_t slow_nanoseconds_min = 5'000'000;

  struct Slice {
    std::int64_t number = 0;
    Load total;
    Load of_keys;  ///< That of the empty prefix.
    std::vector<NamedLoad> hosts;
    std::vector<NamedLoad> connections;
    std::vector<NamedLoad> prefixes;  ///< Each includes those below it.
    std::vector<SlowCall> slowest;
  };
  /// The calls of a label until another one takes its place. They are tallied together, which is far cheaper.
  struct Run {
    Bytes name;
    Load load;
  };
  static constexpr std::size_t runs = 1'024;

  void end_seconds(Instant now);
  Run& end_client_run(Run& run);
  Run& end_prefix_run(Run& run);
  /// Brings the tables of the current slice up to date.
  void summarize();

  const Instant began_;
  Instant second_ends_;
  Rates rates_;
  std::array<Run, runs> client_runs_;
  std::array<Run, runs> prefix_runs_;
  Tally hosts_;
  Tally connections_;
  Tally prefixes_;
  std::uint64_t slow_nanoseconds_ = slow_nanoseconds_min;
  std::deque<Slice> slices_ = std::deque<Slice>(1);  ///< The current one is last.
};

}  // namespace metastore::api

#endif  // METASTORE_API_ACCOUNTING_LEDGER_H_
