// Reads the buckets of a bbolt file that may be damaged or made up. It checks every page number, position and size
// before it uses them, and uses no page twice, so its time and memory are bounded by the size of the file. bbolt's
// pages have no checksums: a flipped byte within a value is found only by the hash behind a snapshot.
#ifndef METASTORE_BACKUP_BOLT_READER_H_
#define METASTORE_BACKUP_BOLT_READER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backup/bolt_format.h"
#include "backup/file_hash.h"
#include "core/host/port/engine.h"
#include "core/host/port/files.h"
#include "storage/progress_meter.h"

namespace metastore::backup {

class BoltReader {
 public:
  /// `name` stands in errors. `file` and `progress`, which may be null, must outlive the reader.
  static port::StorageResult<BoltReader> open(port::File& file, std::string name, port::Logger* progress);

  /// Sorted.
  std::vector<std::string> buckets() const;
  bool has(std::string_view bucket) const { return buckets_.contains(bucket); }
  /// Passes the rows of `bucket` to `visitor` in key order. A missing bucket has none. Requires: one call a bucket.
  port::StorageStatus read(std::string_view bucket, port::RowVisitor& visitor);

  /// Says that a hash follows the first `bytes` of the file. No row may be trusted before conclude() has succeeded.
  void expect_hash(std::uint64_t bytes, port::Logger* progress);
  /// Ends a reading whose outcome was `status`. A wrong hash takes the place of any other error, which it explains.
  port::StorageStatus conclude(port::StorageStatus status);

  /// While a visitor has a row: where its value lies in the file.
  std::uint64_t value_offset() const { return value_offset_; }
  port::File& file() const { return *file_; }
  const std::string& name() const { return name_; }

  /// The size of all pages up to the last one in use.
  std::uint64_t size_bytes() const { return meta_.pages * meta_.page_bytes; }
  /// Rises with each commit to the file.
  std::uint64_t transaction() const { return meta_.transaction; }
  port::StorageError damaged(std::string_view what) const;

 private:
  /// The reading of one tree.
  struct Walk {
    port::RowVisitor& visitor;
    std::uint32_t flags;  ///< What each of its leaf elements must have.
    std::string last_key = {};
  };

  BoltReader(port::File& file, std::string name, const bolt::Meta& meta, port::Logger* progress);
  /// Fails if one of these pages does not exist, or was claimed before.
  port::StorageStatus claim(std::uint64_t first, std::uint64_t count);
  /// They are valid until the next call.   Requires: they exist.
  port::StorageResult<BytesView> pages_at(std::uint64_t first, std::uint64_t count);
  port::StorageStatus read_page(std::uint64_t page, std::size_t depth, Walk& walk);
  port::StorageStatus read_node(BytesView node, std::uint64_t offset, std::size_t depth, Walk& walk);

  port::File* file_;
  std::string name_;
  bolt::Meta meta_;
  storage::ProgressMeter progress_;
  std::unique_ptr<FileHash> hash_;
  std::vector<bool> was_read_;  ///< By page.
  std::string window_;          ///< It begins with the pages that were last read from the file.
  std::uint64_t window_begin_ = 0;
  std::uint64_t window_end_ = 0;
  std::uint64_t leaf_end_ = 0;  ///< The page after the last leaf.
  /// The value of each, and where that lies.
  std::map<std::string, std::pair<std::string, std::uint64_t>, std::less<>> buckets_;
  std::uint64_t value_offset_ = 0;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_BOLT_READER_H_
