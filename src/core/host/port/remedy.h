// What an operator can do about a member whose data is damaged or lost. All errors use these texts. They must be safe
// to follow, for a lone member too: they never advise to delete data, or to start a member on an older copy.
#ifndef METASTORE_CORE_HOST_PORT_REMEDY_H_
#define METASTORE_CORE_HOST_PORT_REMEDY_H_

#include <string>
#include <utility>

#include "core/host/port/files.h"

namespace metastore::port {

inline constexpr const char* replace_member =
    "if the other members have a quorum, run 'etcdctl member remove' and 'member add' for this one, and start it on a "
    "new, empty directory with --initial-cluster-state=existing";

inline constexpr const char* remedy_for_damage =
    "nothing was changed. If other members have a quorum, remove this one from the cluster and add it again on a "
    "new, empty directory. Otherwise keep these files, and restore a new cluster from another member's data, a backup, "
    "or 'metastore snapshot save FILE --data-dir DIR --salvage'";

inline StorageError damage_error(std::string what) {
  return {std::move(what), remedy_for_damage, StorageError::Kind::damage};
}

inline StorageError outdated_error() {
  return {
      "this member has lost entries that it acknowledged, so its data directory is an older copy and it must not vote "
      "again",
      std::string(replace_member) + "; otherwise start the member with the newest data once with --force-new-cluster",
      StorageError::Kind::outdated, ':'};
}

inline StorageError diverged_error() {
  return {
      "other members run on older copies of their data, and only this one may still have some acknowledged writes",
      "save them with 'metastore snapshot save', then restore the cluster from that file, or replace this member to "
      "give them up. The next start first copies them to member/db.diverged-*",
      StorageError::Kind::diverged, ':'};
}

inline StorageError second_cluster_error() {
  return {
      "this member began a new cluster on an empty data directory, but the members of an existing cluster list "
      "another directory at its URL",
      "nothing was changed. If its volume is not mounted, mount it. If its data is "
      "lost, " +
          std::string(replace_member) + ". If the new cluster is the right one, stop those other members",
      StorageError::Kind::foreign};
}

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_REMEDY_H_
