// The load of the heaviest among any number of names, in fixed memory. A name without a slot replaces the lightest one
// of its set, and inherits that one's weight but not its load. So a heavy name keeps its slot however many light ones
// pass by, and a load is never too high.
// Source: Metwally, Agrawal and El Abbadi, "Efficient computation of frequent and top-k elements in data streams".
#ifndef METASTORE_API_ACCOUNTING_TALLY_H_
#define METASTORE_API_ACCOUNTING_TALLY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/bytes.h"

namespace metastore::api {

struct Load {
  Load& operator+=(const Load& more) {
    requests += more.requests;
    errors += more.errors;
    received_bytes += more.received_bytes;
    sent_bytes += more.sent_bytes;
    nanoseconds += more.nanoseconds;
    work_bytes += more.work_bytes;
    return *this;
  }
  /// No figure falls below 0.
  Load& operator-=(const Load& part);
  bool operator==(const Load&) const = default;
  /// What "heavy" means. A request costs about as much as a KiB of data.
  std::uint64_t weight() const { return requests * 1024 + received_bytes + sent_bytes + work_bytes; }

  std::uint64_t requests = 0;
  std::uint64_t errors = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t nanoseconds = 0;
  std::uint64_t work_bytes = 0;  ///< See Work.
};

struct NamedLoad {
  std::string name;
  Load load;
};

/// Keeps the `limit` heaviest, the heaviest first.
void keep_heaviest(std::vector<NamedLoad>& rows, std::size_t limit);

class Tally {
 public:
  void add(BytesView name, const Load& load);
  std::vector<NamedLoad> heaviest(std::size_t limit) const;
  void clear();

 private:
  static constexpr std::size_t ways = 8;
  static constexpr std::size_t set_count = 64;

  /// Names with the same 64 bits of hash count as one.
  struct Set {
    std::array<std::uint64_t, ways> hashes{};
    std::array<std::uint64_t, ways> weights{};
    std::array<NamedLoad, ways> rows;
  };
  std::array<Set, set_count> sets_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_ACCOUNTING_TALLY_H_
