// calls/exact-quotas for a recorded member. A write succeeds only if it has fitted the prefix quotas in some expected
// state since it came, together with the writes in flight. It is refused only if it has exceeded one.
#ifndef METASTORE_SIM_ORACLES_CALLS_RECORDED_QUOTAS_H_
#define METASTORE_SIM_ORACLES_CALLS_RECORDED_QUOTAS_H_

#include "sim/oracles/models/expected_state.h"
#include "sim/oracles/models/quota_model.h"

namespace metastore::sim {

class RecordedQuotaOracle final : private QuotaModel {
 public:
  RecordedQuotaOracle(const ExpectedState& state, const Config& config)
      : QuotaModel(config.prefix_quotas), state_(state) {}

  /// Before the expected state follows the turn.
  void on_asked(const explain::Dialogue::Call& call);
  /// After it has followed each entry.
  std::optional<Finding> on_applied(const explain::Dialogue::Applied& applied);
  std::optional<Finding> on_ended(const explain::Dialogue::Line& line);

 private:
  struct Write {
    TxnOp request;
    std::optional<Demand> demand = {};
    bool has_exceeded = false;
  };

  void try_out(Write& write);
  static void count(Usage& usage, const std::optional<KeyValue>& kv, int sign);
  std::int64_t revision() const override { return state_.revision(); }
  bool is_readable(std::int64_t at) const override { return at >= state_.compacted() && at <= revision(); }
  bool holds(const Comparison& comparison) const override;
  bool has_key(const std::string& key) const override { return state_.model().find(key, revision()).has_value(); }
  bool has_lease(std::int64_t id) const override { return state_.lease(id) != nullptr; }
  Usage usage_of(const std::string& prefix) override;

  const ExpectedState& state_;
  std::size_t counted_ = state_.next_change();
  std::map<RequestId, Write> writes_;
  std::map<std::string, Usage> usages_;  ///< Of the prefixes that were asked for, and have keys.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_RECORDED_QUOTAS_H_
