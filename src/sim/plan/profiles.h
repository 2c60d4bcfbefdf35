// The characters of seeds. Settings that are drawn apart rarely meet as they do in production. So a seed first draws a
// profile, which makes some of them fit together. All others vary freely (plan.h).
#ifndef METASTORE_SIM_PLAN_PROFILES_H_
#define METASTORE_SIM_PLAN_PROFILES_H_

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "sim/plan/plan.h"

namespace metastore::sim {

struct Profile {
  std::string_view name;
  std::uint32_t percent = 0;                ///< Of all seeds.
  std::array<std::uint32_t, 5> sizes = {};  ///< The weights of one to five members.
  // How many of its seeds have clients with sockets, users, changes of members, and logs so short that members need
  // snapshots. Sockets exclude the next two.
  std::uint32_t sockets_percent = 0;
  std::uint32_t users_percent = 0;
  std::uint32_t changes_percent = 0;
  std::uint32_t short_log_percent = 0;
  /// Changes the plan once everything else is drawn.
  void (*shape)(Plan&, Prng&) = nullptr;
  std::string_view about;  ///< What its seeds have, for docs/reference/simulator_profiles.md.
  /// Slow disks are measured by the election timeout, so they come after that is fitted.
  std::uint32_t slow_disks_percent = 0;
};

std::span<const Profile> list_profiles();
const Profile& draw_profile(std::uint64_t seed);
/// Null if there is none.
const Profile* find_profile(std::string_view name);

/// The member's queues shrink with its memory, as they do in production.
void limit_memory(Plan& plan, std::uint64_t bytes);
/// Gives a plan with sockets small values, and a memory limit that its store can reach.
void deploy(Plan& plan, Prng& prng);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_PROFILES_H_
