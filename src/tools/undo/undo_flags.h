// The command line of `metastore undo`. It has etcdctl's flags and its own. No variable stands for one of its own, so
// the environment cannot make it write.
#ifndef METASTORE_TOOLS_UNDO_UNDO_FLAGS_H_
#define METASTORE_TOOLS_UNDO_UNDO_FLAGS_H_

#include <cstddef>
#include <optional>
#include <string>

#include "core/base/tagged.h"
#include "tools/archive/archive_flags.h"
#include "tools/client/client_flags.h"
#include "tools/undo/plan.h"
#include "tools/undo/selection.h"

namespace metastore::tools::undo {

struct UndoCommand {
  ClientSettings client;
  Selection selection;
  std::string root;        ///< Of the keys of Kubernetes, with a slash at its end.
  std::string snapshot;    ///< Without it and without an archive, the source is the store's history.
  ArchiveCommand archive;  ///< The export of the earlier point, if it has directories.
  bool skips_hash_check = false;
  std::optional<Revision> revision;  ///< The earlier point.
  bool has_point = false;            ///< By a revision or by a time.
  std::optional<Revision> until;
  Wishes wishes;
  bool applies = false;
  bool writes_json = false;
  bool ignores_controller_manager = false;
  bool ignores_encryption_keys = false;
  bool ignores_unknown_deletions = false;
  bool ignores_unrelated_history = false;
  std::size_t txn_ops_max = 0;
  std::size_t rows = 0;  ///< Of each list.

  bool reads_history() const { return snapshot.empty() && archive.directories.empty(); }
};

Result<UndoCommand, cli::Exit> command_of(cli::Arguments& flags, WallTime now = {});

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_UNDO_FLAGS_H_
