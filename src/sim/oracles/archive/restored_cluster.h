// Restores a new cluster from a backup and runs it, in a world of its own. One more restore loses its power at a drawn
// file operation, and must leave a directory that is empty, refused or complete.
//
// Most restores ask for a raise of the revision. The clock is drawn, a member may be missing or of the previous
// release, and the power may fail around the raise. At the end, one of three members is forced to go on alone.
#ifndef METASTORE_SIM_ORACLES_ARCHIVE_RESTORED_CLUSTER_H_
#define METASTORE_SIM_ORACLES_ARCHIVE_RESTORED_CLUSTER_H_

#include <cstdint>
#include <string>

#include "backup/etcd_database.h"
#include "sim/oracles/storage/fingerprint.h"

namespace metastore::sim {

/// Returns what is wrong, or "" if all members commit entries and have the state `expected`, apart from a raise.
std::string check_restored_cluster(const backup::Database& database, const Fingerprint& expected, std::uint64_t seed);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_ARCHIVE_RESTORED_CLUSTER_H_
