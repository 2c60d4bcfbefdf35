// Finds out whether a snapshot or an archive is of the running cluster. Neither file has a cluster id, and the id would
// not decide: a restore changes it, and two clusters with the same flags share it. So this compares keys and members.
#ifndef METASTORE_TOOLS_UNDO_LINEAGE_ASIO_H_
#define METASTORE_TOOLS_UNDO_LINEAGE_ASIO_H_

#include <string>

#include "tools/undo/sources_asio.h"

namespace metastore::tools::undo {

struct HistoryDoubt {
  std::string reason = {};  ///< A sentence. Empty if the source shows a common history with the store.
};

/// `now` is the store's revision.
Answer<HistoryDoubt> doubt_common_history(const KeySource& source, const Selection& selection, Revision now,
                                          Cluster& cluster);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_LINEAGE_ASIO_H_
