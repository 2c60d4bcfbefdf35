// Where an undo finds the keys of one point in time: in the store's history, or in a snapshot file. A source hands them
// out in pages, so its values need not fit into memory.
#ifndef METASTORE_SERVER_UNDO_SOURCES_ASIO_H_
#define METASTORE_SERVER_UNDO_SOURCES_ASIO_H_

#include <functional>
#include <optional>
#include <string>

#include "backup/snapshot_file.h"
#include "server/undo/cluster_asio.h"

namespace metastore::server::undo {

struct Source {
  std::string name;  ///< It follows "revision N of".
  Revision revision;
  std::function<Answer<Page>(const KeySpan&)> read;
};

/// `cluster` must outlive the source.
Source history_source(Cluster& cluster, Revision revision);

/// Loads the keys of the file, and leaves its large values there. `path` is its name in messages.
/// Without a `revision`, the point is the file's last one.
Answer<Source> snapshot_source(port::StorageResult<std::unique_ptr<port::File>> file, const std::string& path,
                               backup::HashCheck check, std::optional<Revision> revision, port::Logger& progress);

}  // namespace metastore::server::undo

#endif  // METASTORE_SERVER_UNDO_SOURCES_ASIO_H_
