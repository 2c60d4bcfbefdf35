// Keeps a copy of a member that has exited because only it has some committed entries. A supervisor restarts that
// member, and the leader's snapshot would erase them. The copy is a data directory of its own, which `snapshot save`
// reads. The member's own files never change here, so it keeps its term and its vote.
#ifndef METASTORE_STORAGE_DIVERGED_COPY_H_
#define METASTORE_STORAGE_DIVERGED_COPY_H_

#include "core/host/port/executors.h"
#include "core/raft/raft.h"

namespace metastore::storage {

/// Does nothing without the mark `diverged_path`, and clears the mark once the copy is durable. The copy is named after
/// the last entry of `log`, so repeated restarts make only one.
/// Requires: the directory is recovered, and nothing writes to it.
/// Errors:   the copy does not fit or has failed. The member must not run.
port::StorageStatus copy_if_diverged(port::Files& files, const raft::Recovered& log, port::Logger& logger);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_DIVERGED_COPY_H_
