// Decides which clients lose their memory when a call waits for it, and in which order
// (docs/internals/backpressure.md). Until then, a client may pause for as long as it likes. Connections must also go if
// the store has grown into their memory. This class only chooses; the gateway ends the streams and connections.
#ifndef METASTORE_API_EVICTIONS_H_
#define METASTORE_API_EVICTIONS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/calls/memory_budget.h"
#include "api/calls/progress.h"
#include "api/client_connection.h"

namespace metastore::api {

/// The message of the log line that names the holders when the member ends clients.
inline constexpr std::string_view holders_message = "clients hold the memory";

/// By their numbers.
using ClientConnections = std::map<std::uint64_t, std::unique_ptr<ClientConnection>>;

struct Eviction {
  Holder holder;
  Pool pool = Pool::answers;
  Limit limit = nullptr;
  std::string cause;
};

Eviction eviction_of(const Holder& holder, Pool pool, Limit limit);

class Evictions {
 public:
  /// All arguments outlive this.
  Evictions(const Limits& limits, const MemoryBudget& budget, const ClientConnections& connections);

  /// Ranks the holders again, if that is due. To be called in each turn in which the budget may have changed.
  void look(Instant now);
  /// The next holder that must go. Its memory must be free before the next call. It may have ended by itself.
  std::optional<Eviction> next(Instant now);
  /// The stalled holders of responses, in the order in which they would go.
  std::vector<Holder> stalled(Instant now) const;

  /// Whether look() has something to do before wake_at().
  bool is_due(Instant now) const;
  Instant wake_at() const;

 private:
  bool is_contested() const;
  /// `since`: a client is stalled or slow if it has been so since then.
  std::vector<Holder> rank(Pool pool, Instant since, Instant now) const;
  bool must_go(const Holder& holder, Pool pool) const;
  /// Chooses the connections with the most streams, the newest first. Their watchers and locks leave with them.
  void choose_excess();
  void log_holders(Pool pool, Instant now);

  const Duration stall_time_;
  /// At this rate, the largest value takes the stall time. A faster connection keeps up, however much it holds.
  const std::uint64_t fast_bytes_a_second_;
  const MemoryBudget& budget_;
  const ClientConnections& connections_;
  PerPool<std::vector<Holder>> rankings_;  ///< The last holder goes first.
  PerPool<bool> overflows_;                ///< When the pool was ranked.
  PerPool<Instant> logs_at_;
  std::vector<Holder> excess_;
  Instant sheds_at_;                      ///< By then the ledger shows the last shedding.
  Instant looked_at_ = Instant::never();  ///< Never, while no pool is contested.
};

}  // namespace metastore::api

#endif  // METASTORE_API_EVICTIONS_H_
