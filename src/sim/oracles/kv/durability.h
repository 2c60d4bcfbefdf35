// kv/no-lost-write: acknowledged writes survive every crash. Checked while replies arrive, by one revision a key and
// without a model, so that a lost write is reported as soon as a client could have noticed it.
#ifndef METASTORE_SIM_ORACLES_KV_DURABILITY_H_
#define METASTORE_SIM_ORACLES_KV_DURABILITY_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/history/operation.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

class DurabilityOracle {
 public:
  /// Must be called for each operation before it is sent.
  void on_invoked(const Operation& operation);
  /// Must be called for each answered operation, in order of time. Operations with an unknown outcome may be left out.
  std::optional<Violation> on_returned(const Operation& operation);
  std::uint64_t checked() const { return checked_; }

 private:
  struct Written {
    std::int64_t revision = 0;
    Instant returned;
  };
  /// Ranges that a pending delete may remove. A delete with an unknown outcome stays here for ever.
  struct OpenDeletion {
    std::uint64_t operation = 0;
    std::vector<KeyRange> ranges;
  };
  struct EndedDeletion {
    Instant ended;
    std::vector<KeyRange> ranges;
  };

  std::int64_t acknowledged_before(Instant when) const;
  void end_deletion(const Operation& operation);
  void record(const Put& put, const Operation& operation);
  std::optional<Violation> check_read(const Get& get, const Operation& operation) const;

  /// The replies that raised the newest revision, by time.
  std::vector<Written> acknowledged_;
  std::map<std::string, Written, std::less<>> written_;
  /// Keys that were attached to a lease and may have been deleted with it.
  std::set<std::string, std::less<>> leased_;
  std::vector<OpenDeletion> open_;
  std::deque<EndedDeletion> ended_;  ///< Only those that ended after the oldest open operation began.
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_DURABILITY_H_
