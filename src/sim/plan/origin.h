// The recorded moment at which a fork begins. The recorded replica goes on as member 1, with everything that it had in
// memory. Its peers start on disks with its committed state.
#ifndef METASTORE_SIM_PLAN_ORIGIN_H_
#define METASTORE_SIM_PLAN_ORIGIN_H_

#include <memory>
#include <vector>

#include "core/host/port/engine.h"
#include "core/replica/replica.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

struct ForkOrigin {
  /// The plan of the seed, with the recorded members and their settings. Its clients use only keys of their own.
  Plan plan(std::uint64_t seed, bool has_faults);
  /// Requires: `replica` has not been taken yet.
  void write_disk(std::uint64_t number, port::Files& files, port::Engines& engines) const;

  std::unique_ptr<Replica> replica;
  std::vector<Event> owed;  ///< See Replica::change_host().
  Instant now;              ///< By its clock.
  std::vector<MemberId> members;
  bool is_redacted = false;
};

/// This member first, then all others that its table or its log names.
std::vector<MemberId> members_of(const Replica& replica);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_ORIGIN_H_
