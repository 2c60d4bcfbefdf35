#include "sim/plan/tuning.h"

#include "core/base/prng.h"

namespace metastore::sim {

Tuning draw_tuning(std::uint64_t seed) {
  Prng prng(seed, "plan tuning");
  const auto interval = [&] { return prng.between(Duration::seconds(2), Duration::seconds(60)); };
  Tuning tuning;
  tuning.advances_first_election = prng.chance(1, 2);
  if (prng.chance(1, 4)) tuning.compaction_pause = prng.between(Duration(), Duration::milliseconds(10));
  if (prng.chance(1, 4)) tuning.checkpoint_records = 1 + prng.below(100);
  tuning.checks_at_start = prng.chance(3, 4);
  if (prng.chance(1, 8)) tuning.check_interval = interval();
  if (prng.chance(1, 8)) tuning.compaction_check_interval = interval();
  if (prng.chance(1, 4)) tuning.trace_bytes = std::uint64_t{16'384} << prng.below(8);
  tuning.is_unhealthy_in_defragment = prng.chance(1, 4);
  tuning.prefers_revocations = prng.chance(1, 4);
  tuning.has_fast_keep_alives = prng.chance(1, 4);
  if (prng.chance(1, 4)) tuning.task_lag = prng.between(Duration(), Duration::microseconds(300));
  tuning.checks_recordings = prng.chance(1, 8);
  tuning.heals_quota = prng.chance(1, 2);
  tuning.skips_pre_vote = prng.chance(1, 12);
  tuning.skips_reconfig_check = prng.chance(1, 8);
  tuning.defragments_at_start = prng.chance(1, 8);
  if (prng.chance(1, 4)) tuning.max_learners = 2;
  tuning.has_eager_progress = prng.chance(3, 4);
  tuning.archives = prng.chance(1, 5);
  if (prng.chance(1, 3)) tuning.downgraded_boot = 1 + prng.below(3);
  if (tuning.trace_bytes > 0 && prng.chance(1, 4)) tuning.trace_retention = interval();
  if (tuning.trace_bytes > 0 && prng.chance(1, 2)) tuning.trace_fault_percent = prng.below(50);
  tuning.avoids_sick_members = prng.chance(7, 8);
  return tuning;
}

}  // namespace metastore::sim
