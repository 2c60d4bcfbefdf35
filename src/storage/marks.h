// Empty files that say why a member must not serve from its data directory again. The next start could not find that
// out by itself: the next leader cannot prove a loss again, and a start does not read everything.
#ifndef METASTORE_STORAGE_MARKS_H_
#define METASTORE_STORAGE_MARKS_H_

#include <string_view>

#include "core/host/port/files.h"

namespace metastore::storage {

/// The member has acknowledged entries that it lacks.
inline constexpr std::string_view outdated_path = "member/outdated";
/// Only --auto-rejoin writes and reads this mark and the next one.
inline constexpr std::string_view damaged_path = "member/damaged";
/// Peers have said that the member is not theirs. The mark only makes the next start ask them again.
inline constexpr std::string_view removed_path = "member/removed";
/// The leader lacks entries that are committed here. The member runs again once it has a copy (diverged_copy.h).
inline constexpr std::string_view diverged_path = "member/diverged";
/// A majority has another state. The member runs, but serves no keys and never leads.
inline constexpr std::string_view outvoted_path = "member/outvoted";
/// The member has bootstrapped alone, and then its real cluster has called.
inline constexpr std::string_view second_cluster_path = "member/second_cluster";
inline constexpr std::string_view mark_paths[] = {outdated_path, damaged_path,  removed_path,
                                                  diverged_path, outvoted_path, second_cluster_path};
/// No reason to stop: until the cluster has had its first leader, it asks for a raise of the revision.
inline constexpr std::string_view raise_path = "member/raise";

/// Both are durable when they return.
port::StorageStatus mark(port::Files& files, std::string_view path);
port::StorageStatus clear_mark(port::Files& files, std::string_view path);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_MARKS_H_
