// The files of a trace: their names, and the checksummed blocks that they consist of. docs/internals/trace_format.md
// describes the bytes.
#ifndef METASTORE_RECORDER_FORMAT_H_
#define METASTORE_RECORDER_FORMAT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"
#include "core/host/port/engine.h"
#include "storage/paths.h"

namespace metastore::recorder {

inline constexpr std::string_view turns_suffix = ".trace";
inline constexpr std::string_view log_link_suffix = ".trace";  ///< Follows the segment's own name.
inline constexpr std::string_view engine_link_suffix = ".mdb.trace";
inline constexpr std::string_view rows_suffix = ".rows";
/// A turn is handed to the disk after this time at the latest. So a killed process loses about that much.
inline constexpr Duration block_age_max = Duration::milliseconds(250);

/// 16 hexadecimal digits and the suffix.
std::string numbered_name(std::uint64_t number, std::string_view suffix);
std::optional<std::uint64_t> number_in(std::string_view name, std::string_view suffix);

/// Numbers of files of turns. Both ends belong to it.
struct FileRange {
  std::uint64_t first = 0;
  std::uint64_t last = UINT64_MAX;
  bool contains(std::uint64_t number) const { return first <= number && number <= last; }
  auto operator<=>(const FileRange&) const = default;
};
/// The name of the base that has the records for the anchors of these files.
std::string base_name(FileRange files);
std::optional<FileRange> files_of_base(std::string_view name);

/// A hash of the core's sources.
std::string_view build_id();
/// "the build 0123456789abcdef", with its release if it is one.
std::string build_text(std::string_view id);

/// The bits of the number with which a caller begins.
inline constexpr std::uint64_t caller_is_known = 1;
inline constexpr std::uint64_t caller_has_other_address = 2;
/// The bits above these are one more than the number of the connection. 0: the trace lacks it.
inline constexpr int caller_connection_shift = 2;

/// In a turn, the flags of StreamOpened share one number.
inline constexpr std::uint64_t stream_requires_leader = 1;
inline constexpr std::uint64_t stream_takes_bundles = 2;

enum class BlockKind : std::uint8_t { head = 1, anchor, turns, note, rows };

struct Block {
  BlockKind kind = BlockKind::turns;
  std::string fields;
  std::string payloads = {};
  std::size_t size() const { return fields.size() + payloads.size(); }
};

/// The first block of a file of turns. The anchor follows.
struct TraceHead {
  std::string build;
  std::string name;
  MemberId member;
  DataId data_id;
  Incarnation incarnation;
  std::uint64_t turns = 0;  ///< Of this run, before the anchor.
  bool continues = false;   ///< The previous file has all turns up to the anchor.
  Instant now;
  WallTime wall_now;
  LogIndex first_entry;  ///< No payload of this file lies in an earlier entry.
  Revision revision;
  Revision compacted;
  std::uint64_t store_hash = 0;
  std::uint64_t store_bytes = 0;
  METASTORE_FIELDS(build, name, member, data_id, incarnation, turns, continues, now, wall_now, first_entry, revision,
                   compacted, store_hash, store_bytes);
};

/// How a block has a value of type Bytes.
enum class BytesForm : std::uint8_t { whole, payload, size_only };

Block head_block(const TraceHead& head);
void add_row(Block& rows, BytesView key, BytesView value);

class FileWriter {
 public:
  static port::StorageResult<FileWriter> create(port::Files& files, std::string_view name);
  /// A block that fails is cut off again.
  port::StorageStatus append(const Block& block);
  port::StorageStatus sync() { return file_->sync(); }
  std::uint64_t size() const { return size_; }

 private:
  std::unique_ptr<port::File> file_;
  std::uint64_t size_ = 0;
};

class FileReader {
 public:
  static port::StorageResult<FileReader> open(port::Files& files, std::string name);
  /// After the end or a cut block: whether the file has another size now. If so, next() tries again.
  port::StorageResult<bool> has_grown();
  /// None at the end of the file. Errors name the file and the offset. A cut block is of the kind `too_early`.
  port::StorageResult<std::optional<Block>> next();
  port::StorageResult<TraceHead> next_head();
  /// An error about the block that was read last.
  port::StorageError damage(std::string_view what, port::StorageError::Kind kind = {}) const;
  /// Where the block that was read last ends.
  std::uint64_t offset() const { return offset_; }

 private:
  port::StorageStatus read(std::string& bytes, std::uint64_t size);

  std::unique_ptr<port::File> file_;
  std::string name_;
  std::uint64_t size_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t block_offset_ = 0;
};

port::StorageResult<TraceHead> read_head(port::Files& files, std::uint64_t number);
/// Reads a base or the rows of a kept trace.
port::StorageStatus read_rows(port::Files& files, const std::string& name, port::RowVisitor& visitor);

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_FORMAT_H_
