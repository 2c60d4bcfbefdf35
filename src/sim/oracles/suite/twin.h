// Checks what the flight recorder relies on. Each input must decode to itself. At drawn turns, the member's state is
// saved and loaded into a second replica, which must emit the same effects from then on. That is a replay, so the
// oracles of recordings can check it too.
#ifndef METASTORE_SIM_ORACLES_SUITE_TWIN_H_
#define METASTORE_SIM_ORACLES_SUITE_TWIN_H_

#include <memory>
#include <string>

#include "core/base/prng.h"
#include "core/replica/replica.h"
#include "sim/oracles/suite/recording_oracles.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Twin {
 public:
  /// Unless `is_loaded`, only inputs are checked. With a `cluster`, it is loaded as soon as possible after each boot,
  /// and checked as the recording `source`.
  Twin(Prng prng, bool is_loaded, RecordedClusterOracle* cluster, std::uint64_t source, bool checks_invariants)
      : prng_(prng), is_loaded_(is_loaded), cluster_(cluster), source_(source), checks_invariants_(checks_invariants) {}

  /// These return what is wrong, or "".
  std::string on_boot(const Replica& original, const explain::TracePoint& at);
  std::string on_input(const Input& input, BytesView encoded);
  std::string on_effects(const Effects& effects, const Replica& original, WallTime wall);
  const std::optional<Finding>& finding() const { return finding_; }
  void count(Counts& counts) const;

 private:
  std::string load(const Replica& original, const explain::TracePoint& at);
  void end_checking();

  Prng prng_;
  const bool is_loaded_;
  RecordedClusterOracle* const cluster_;
  const std::uint64_t source_;
  const bool checks_invariants_;
  std::unique_ptr<Replica> replica_;
  explain::Dialogue dialogue_;
  std::optional<RecordingOracles> oracles_;
  RecordingOracles::Checked checked_;  ///< By former oracles.
  std::optional<Finding> finding_;
  std::vector<Input> inputs_;
  std::uint64_t events_ = 0;
  Effects effects_;
  std::uint64_t turns_ = 0;
  std::uint64_t loads_at_ = 0;
  std::uint64_t loads_ = 0;
  std::uint64_t compared_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUITE_TWIN_H_
