// etcd's log lines for the steps of an election, which support scripts count. They follow from what a turn has changed.
// Source: raft.go and node.go of go.etcd.io/raft.
#ifndef METASTORE_CORE_HOST_ELECTION_LINES_H_
#define METASTORE_CORE_HOST_ELECTION_LINES_H_

#include <vector>

#include "core/base/log_line.h"
#include "core/replica/boundary/metrics.h"

namespace metastore {

void add_election_lines(MemberId self, const ReplicaProgress& before, const ReplicaProgress& after,
                        std::vector<LogLine>& lines);

}  // namespace metastore

#endif  // METASTORE_CORE_HOST_ELECTION_LINES_H_
