// The oracle calls/exact-quotas. A write succeeds only if it has fitted its member's quotas in some state of that
// member since it came, together with the member's writes that were in flight then. A write is refused only if it
// exceeds a quota in a state that has all entries that were committed before it came. The oracle walks the records
// itself, and takes comparisons from the reference model.
#ifndef METASTORE_SIM_ORACLES_CALLS_QUOTAS_H_
#define METASTORE_SIM_ORACLES_CALLS_QUOTAS_H_

#include <cstdint>
#include <map>

#include "sim/oracles/models/quota_model.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class QuotaOracle {
 public:
  explicit QuotaOracle(const Subject& subject) : subject_(subject) {}

  void on_booted() { writes_.clear(); }
  /// `committed`: by any member.
  void on_input(const Input& input, LogIndex committed);
  void on_turn(const Effects& effects);
  void count(Counts& counts) const;

 private:
  struct Write {
    TxnOp request;
    LogIndex committed;
    QuotaModel::Demand demand;
  };

  /// Returns its demand if it has succeeded.
  QuotaModel::Demand on_answer(RequestId id, const ErrorCode* error);

  const Subject& subject_;
  std::map<RequestId, Write> writes_;
  LogIndex seen_;  ///< The applied index at the last turn.
  std::uint64_t admitted_ = 0;
  std::uint64_t refused_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_QUOTAS_H_
