// Settings of the members that most clusters leave alone. The defaults here are those of a scenario.
#ifndef METASTORE_SIM_PLAN_TUNING_H_
#define METASTORE_SIM_PLAN_TUNING_H_

#include <cstdint>
#include <vector>

#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/mvcc/quota_rule.h"

namespace metastore::sim {

/// Config describes the fields.
struct Tuning {
  bool advances_first_election = false;
  Duration compaction_pause;
  std::uint64_t checkpoint_records = 0;
  Duration task_lag;  ///< See LoopSim::lag_by().
  bool checks_at_start = false;
  Duration check_interval;
  Duration compaction_check_interval;
  std::uint64_t trace_bytes = 0;  ///< --trace-size.
  Duration trace_retention = {};
  std::uint64_t trace_fault_percent = 0;
  bool archives = false;           ///< --archive-dir
  bool checks_recordings = false;  ///< Each member is also checked as a replay of its recording is.
  bool is_unhealthy_in_defragment = false;
  bool prefers_revocations = false;
  bool has_fast_keep_alives = false;
  bool heals_quota = false;
  bool avoids_sick_members = false;
  bool has_root_password = false;  ///< Each member has another one.
  std::uint64_t prefix_keys = 0;   ///< The quota of each prefix of the workload. 0: none.
  std::uint64_t prefix_bytes = 0;
  std::vector<mvcc::QuotaRule> quota_rules = {};  ///< Of a recorded member. Not drawn.
  std::uint64_t without_quotas = 0;               ///< The machine that lacks --prefix-quotas.
  bool has_eager_progress = false;
  bool skips_pre_vote = false;
  bool skips_reconfig_check = false;
  bool defragments_at_start = false;
  std::uint64_t max_learners = 1;
  std::uint64_t large_machine = 0;    ///< The machine that has 16 times the memory limit. Not drawn.
  Limit inflated_limit = nullptr;     ///< Members get a thousand times its value. Not drawn.
  bool rejoins = false;               ///< --auto-rejoin
  std::uint64_t without_rejoin = 0;   ///< The machine that lacks this flag whenever it has data. Not drawn.
  std::uint64_t stale_flags = 0;      ///< The machine whose --initial-cluster names only itself after its first boot.
  std::uint64_t downgraded_boot = 0;  ///< This start of each machine is of the previous release. 0: none.
};

Tuning draw_tuning(std::uint64_t seed);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_TUNING_H_
