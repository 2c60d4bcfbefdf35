// Reads the state of a Replica from a data directory: the identity, the engine's checkpoint and the log. Also opens the
// log for writing. For a new member it creates all of this. After a crash at any file operation in here, the member can
// start again. Damaged data is refused with an error that names it (decisions: Torn or corrupt; laws 2 and 6).
#ifndef METASTORE_STORAGE_RECOVERY_H_
#define METASTORE_STORAGE_RECOVERY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/files.h"
#include "core/replica/boundary/config.h"
#include "storage/identity.h"
#include "storage/paths.h"
#include "storage/wal.h"
#include "storage/wal_record.h"

namespace metastore::storage {

/// How to create a member if the data directory contains none yet. Ignored otherwise.
struct NewMember {
  DataId data_id;  ///< Drawn at random.
  Metadata metadata;
  raft::LogWrite first;  ///< The beginning of its log: a new cluster's ConfChange entries, committed at term 1.
};

struct Recovery {
  bool created = false;
  Identity identity;  ///< Its incarnation is this start's.
  Metadata metadata;  ///< The log's metadata, even if NewMember differs.
  Recovered recovered;
  std::string torn;  ///< What was cut off the log's end, as part of a sentence for a log line; mostly empty.
  std::unique_ptr<Wal> wal;
  std::unique_ptr<port::Engine> engine;
};

/// The first segment that must be read. The log must be read from the checkpoint's last entry on, which must match.
/// Earlier entries are read only as far as they are kept for slow followers.
std::size_t first_needed(const std::vector<Segment>& segments, LogIndex checkpoint, const Limits& limits);

/// Makes the directories of the identity and of the log, durably.
port::StorageStatus make_member_directories(port::Files& files);

/// Whether the data directory contains a member. If not, recover() creates one.
port::StorageResult<bool> holds_member(port::Files& files);
/// For a directory on which a member has run, and which has no log.
port::StorageError lost_log_error();

port::StorageResult<Recovery> recover(port::Files& files, port::Engines& engines, const Limits& limits,
                                      const NewMember& new_member, const mvcc::Residence& residence = {},
                                      port::Logger* logger = nullptr);

/// The state in an engine, without its large values. None if it is empty.
port::StorageResult<std::optional<Image>> load_image(port::Engine& engine);

struct Inspection {
  Identity identity;
  Metadata metadata;
  Recovered recovered;
  std::unique_ptr<port::Engine> engine;  ///< Has the large values.
};

/// Reads what recover() would return, for a tool. It changes neither the identity, the log nor the checkpoint.
port::StorageResult<Inspection> inspect(port::Files& files, port::Engines& engines);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_RECOVERY_H_
