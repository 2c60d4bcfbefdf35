// What can go wrong when Kubernetes meets the keys of a plan. It reads some keys outside the selection for that. If the
// user may not read them, that is a warning too.
#ifndef METASTORE_TOOLS_UNDO_WARNINGS_ASIO_H_
#define METASTORE_TOOLS_UNDO_WARNINGS_ASIO_H_

#include <vector>

#include "tools/undo/cluster_asio.h"
#include "tools/undo/report.h"
#include "tools/undo/undo_flags.h"

namespace metastore::tools::undo {

/// Adds none unless the plan writes an object of Kubernetes.
Step warn_of_kubernetes(const UndoCommand& command, const UndoPlan& plan, Cluster& cluster,
                        std::vector<Warning>& warnings);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_WARNINGS_ASIO_H_
