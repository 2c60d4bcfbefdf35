// Finds the files of a trace. A member's ring refers to its log and its engine, whose directories the file `sources`
// names. A copy has all that it needs in one directory, with the records in files of rows.
#ifndef METASTORE_RECORDER_TRACE_DIRECTORY_POSIX_H_
#define METASTORE_RECORDER_TRACE_DIRECTORY_POSIX_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/host/port/engine.h"
#include "recorder/block_reader.h"
#include "recorder/engine_reader_lmdb.h"
#include "storage/paths.h"
#include "storage/posix/files_posix.h"

namespace metastore::recorder {

/// Tells readers of the ring in `ring` where its member's log and engine are. `data` is null if it has none.
port::StorageStatus write_sources(storage::PosixFiles& ring, const storage::PosixFiles* data);

/// Writes the rows that it is given into a file of rows.
class RowsFile final : public port::RowVisitor {
 public:
  explicit RowsFile(FileWriter file) : file_(std::move(file)) {}
  port::StorageStatus row(BytesView key, BytesView value) override;
  port::StorageStatus finish();

 private:
  FileWriter file_;
  Block block_{BlockKind::rows};
};

/// A directory that gets its name only when it is complete. Otherwise it is removed.
class NewDirectory {
 public:
  static port::StorageResult<std::unique_ptr<NewDirectory>> create(const std::string& path);
  ~NewDirectory();
  storage::PosixFiles& files() { return *files_; }
  port::StorageStatus complete();

 private:
  std::string path_;
  std::string partial_;
  std::unique_ptr<storage::PosixFiles> files_;
};

class TraceDirectory {
 public:
  enum class User : std::uint8_t {
    tool,            ///< The member must be stopped.
    observer,        ///< The member may be running.
    member,          ///< It has checked its engine's file at its start.
    failing_member,  ///< That file may be damaged.
  };
  /// `path` may also be a data directory.
  static port::StorageResult<TraceDirectory> open(std::string path, User user = User::tool);

  port::Files& files() const { return *files_; }
  storage::PosixFiles& log_files() const { return *log_; }
  storage::PosixFiles& engine_files() const { return *engine_; }
  EngineReader& engine_reader() const { return *engine_reader_; }
  /// Whether a member was writing it when an observer opened it.
  bool is_live() const { return is_live_; }
  /// Whether a member has it now.
  bool is_held() const { return storage::PosixFiles::is_held(files_->full_path("lock")); }
  /// Of the files of turns, rising.
  port::StorageResult<std::vector<std::uint64_t>> numbers() const;
  /// The newest one that can be read, or an empty one. A replay reports the others.
  TraceHead newest_head() const;
  /// Rising.
  port::StorageResult<std::vector<FileRange>> bases() const;
  /// The names of the engine's files or their copies, by the last number that each serves.
  port::StorageResult<std::map<std::uint64_t, std::string>> record_files() const;
  /// The records that those files have for the anchor of the file `number`.
  port::StorageStatus read_records(std::uint64_t number, port::RowVisitor& visitor) const;

  /// Both together make a copy. They may run on two threads. The engine must not be written twice meanwhile.
  port::StorageStatus copy_turns(storage::PosixFiles& to, FileRange wanted = {}) const;
  port::StorageStatus copy_records(storage::PosixFiles& to) const;

 private:
  User user_ = User::tool;
  bool is_live_ = false;
  std::unique_ptr<EngineReader> engine_reader_ = std::make_unique<EngineReader>();
  std::unique_ptr<storage::PosixFiles> files_;
  std::unique_ptr<storage::PosixFiles> log_;
  std::unique_ptr<storage::PosixFiles> engine_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_TRACE_DIRECTORY_POSIX_H_
