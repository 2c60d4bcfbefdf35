// How the replicated state shows that a cluster is new, for --initial-root-password-file (members/initial_root.h).
#ifndef METASTORE_CORE_REPLICA_STORED_ROOT_SET_UP_H_
#define METASTORE_CORE_REPLICA_STORED_ROOT_SET_UP_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "core/kv/applier.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// A member with the flag appends one of these to its published version. The second one keeps a cluster from looking
/// new again when its only leases end.
inline constexpr std::string_view awaits_root_mark = ".new";
inline constexpr std::string_view past_root_mark = ".used";
/// This role exists while root is being created. It tells an unfinished set-up from the work of a client.
inline constexpr std::string_view set_up_role = "metastore-initial-root";
/// The auth revision at the end of the set-up. Each later change raises it, also `auth disable`.
inline constexpr std::uint64_t set_up_revision = 6;

inline bool is_new_cluster(const kv::Applier& state, const Members& members) {
  const auth::Accounts& accounts = state.accounts();
  const bool is_unfinished = accounts.revision() < set_up_revision && accounts.find_role(set_up_role) != nullptr;
  const auto is_past = [](const auto& entry) { return entry.second.version.ends_with(past_root_mark); };
  return (!accounts.is_used() || is_unfinished) && state.store().current_revision() == Revision(1) &&
         state.lessor().size() == 0 && std::ranges::none_of(members.all(), is_past);
}

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_ROOT_SET_UP_H_
