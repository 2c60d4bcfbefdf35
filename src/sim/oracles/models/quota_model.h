// The rule of prefix quotas, over any state: that of a simulated member, or the expected state of a recorded one.
#ifndef METASTORE_SIM_ORACLES_MODELS_QUOTA_MODEL_H_
#define METASTORE_SIM_ORACLES_MODELS_QUOTA_MODEL_H_

#include <map>

#include "core/mvcc/quota_rule.h"
#include "sim/history/operation.h"

namespace metastore::sim {

class QuotaModel {
 public:
  struct Usage {
    std::int64_t keys = 0;
    std::int64_t bytes = 0;
  };

  /// An amount for each quota, by its prefix and the number of its rule.
  using Amounts = std::map<std::pair<std::string, std::ptrdiff_t>, std::int64_t>;

  /// What a write asks of the quotas. It has none for a quota that it leaves alone.
  struct Demand {
    Amounts added;
    Amounts excess;  ///< How far the write exceeds the quota. It is 0 or less if it fits.

    bool fits() const;
    /// Keeps the lower of each amount. So a waiting write stands for its most favourable states.
    void lower_to(const Demand& other);
    /// Another write of the same member has succeeded first. The member must have counted it in each state so far.
    void follow(const Demand& earlier);
  };

  /// Of the keys that the request creates now. A request that would fail creates none.
  Demand demand_of(const TxnOp& request);
  /// None unless it is a put or a transaction.
  static std::optional<TxnOp> write_of(const std::optional<Request>& request);

 protected:
  /// `rules` must outlive it.
  explicit QuotaModel(const std::vector<mvcc::QuotaRule>& rules) : rules_(rules) {}
  ~QuotaModel() = default;

  static std::int64_t counted_bytes(const KeyValue& kv, std::size_t value_bytes);
  /// The rules that count the key, by the prefix under which they do.
  std::multimap<std::string, const mvcc::QuotaRule*> rules_of(const std::string& key) const;

  virtual std::int64_t revision() const = 0;
  virtual bool is_readable(std::int64_t revision) const = 0;
  virtual bool holds(const Comparison& comparison) const = 0;
  virtual bool has_key(const std::string& key) const = 0;
  virtual bool has_lease(std::int64_t id) const = 0;
  virtual Usage usage_of(const std::string& prefix) = 0;

 private:
  /// Adds the bytes of each key that the request creates. Returns false if the request would fail.
  bool find_created(const TxnOp& request, std::map<std::string, std::int64_t>& created) const;

  const std::vector<mvcc::QuotaRule>& rules_;
};

/// What a record counts besides its message.
inline constexpr std::int64_t record_overhead_bytes = 16;

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_QUOTA_MODEL_H_
