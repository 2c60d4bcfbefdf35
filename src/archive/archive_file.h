// One file of an archive: its name, its head, and its checked and compressed blocks. docs/internals/disk_format.md has
// the format.
#ifndef METASTORE_ARCHIVE_ARCHIVE_FILE_H_
#define METASTORE_ARCHIVE_ARCHIVE_FILE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/encoder.h"
#include "core/base/ids.h"
#include "core/host/port/files.h"
#include "core/replica/boundary/applied_entry.h"

namespace metastore::archive {

/// A point, and when the member reached it.
struct Stamp : AppliedPoint {
  WallTime time;
};

/// Writes `stamp` as its difference from `former`.
void encode_stamp(Encoder& out, const Stamp& stamp, const Stamp& former);
Stamp decode_stamp(Decoder& in, const Stamp& former);

/// The last three kinds are notes about time. A note has only a head, and both its stamps are of the same entry.
enum class FileKind : std::uint8_t {
  base,
  entries,
  mark,  ///< No later entry was committed at its time.
  late,  ///< Entries with times between its two stamps may have been committed much earlier.
  step,  ///< The clock has stepped from the time of the first stamp to that of the last.
};

inline bool is_note(FileKind kind) { return kind > FileKind::entries; }

struct FileHead {
  FileKind kind = FileKind::entries;
  Stamp first;  ///< Before its first entry. In a base, both stamps are that of its state, without hashes.
  Stamp last;
  std::string gap = {};  ///< Why the entries before it may be missing. Empty if the member has written them.
};

/// It says all that pruning needs, so that a member reads no file.
struct FileName {
  std::string member;
  std::uint64_t series = 0;  ///< The files of one member in one history. A later series has a higher number.
  DataId data_id;
  LogIndex first;
  LogIndex last;
  std::uint64_t unix_seconds = 0;  ///< Of the last stamp.
  std::uint64_t bytes = 0;
  FileKind kind = FileKind::entries;

  /// None for any other file.
  static std::optional<FileName> parse(std::string_view text);
  std::string text() const;
};

class FileWriter {
 public:
  /// Replaces a file of that name.
  static port::StorageResult<FileWriter> create(port::Files& files, const std::string& name, const FileHead& head,
                                                bool compresses);
  /// An empty block adds nothing.
  port::StorageStatus add(BytesView block) { return block.empty() ? Done{} : write(block); }
  /// Ends and syncs the file.
  port::StorageStatus finish();
  const FileHead& head() const { return head_; }
  std::uint64_t bytes() const { return bytes_; }

 private:
  port::StorageStatus write(BytesView block);

  std::unique_ptr<port::File> file_;
  FileHead head_;
  bool compresses_ = true;
  std::uint64_t bytes_ = 0;
  std::uint32_t checksum_ = 0;
};

/// Each error names the file, and is of the kind `damage`: an archive's reader goes on without that file.
class FileReader {
 public:
  /// `path` is its name in errors.
  static port::StorageResult<FileReader> open(port::Files& files, const std::string& name, std::string path);
  const FileHead& head() const { return head_; }
  /// The next block, valid until the next call. Empty at the end.
  port::StorageResult<BytesView> next();
  std::uint64_t offset() const { return offset_; }
  port::StorageError damaged(const std::string& what) const;

 private:
  port::StorageStatus read(std::uint64_t bytes, std::string& out);

  std::unique_ptr<port::File> file_;
  std::string path_;
  FileHead head_;
  std::uint64_t bytes_ = 0;
  std::uint64_t offset_ = 0;
  std::uint32_t checksum_ = 0;
  std::string stored_;
  std::string block_;
};

struct Entry {
  Stamp stamp;
  BytesView command;  ///< Empty if the entry has none.
};

class EntryReader {
 public:
  explicit EntryReader(FileReader file) : file_(std::move(file)), entry_{file_.head().first, {}} {}
  EntryReader(const EntryReader&) = delete;
  EntryReader& operator=(const EntryReader&) = delete;

  /// Valid until the next call. Null at the end.
  port::StorageResult<const Entry*> next();

 private:
  FileReader file_;
  Decoder in_{{}};
  Entry entry_;
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_ARCHIVE_FILE_H_
