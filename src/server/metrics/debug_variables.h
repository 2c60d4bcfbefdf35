// The page /debug/vars, with etcd's names: the state of Raft and the limit of descriptors. etcd's `memstats` are Go's
// own. Its `cmdline` is left out, because flags can hold passwords and the page needs no user.
#ifndef METASTORE_SERVER_METRICS_DEBUG_VARIABLES_H_
#define METASTORE_SERVER_METRICS_DEBUG_VARIABLES_H_

#include <string>

#include "core/host/port/process.h"
#include "core/replica/replica.h"

namespace metastore::server {

/// `process` may be null.
std::string debug_variables_text(MemberId self, const Replica& replica, const port::Process* process);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_METRICS_DEBUG_VARIABLES_H_
