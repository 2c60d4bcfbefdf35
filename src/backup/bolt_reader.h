// Reads the buckets of a bbolt file that may be damaged or made up. It checks every page number, position and size
// before it uses them, and reads no page twice, so its time and memory are bounded by the size of the file. bbolt's
// pages have no checksums: a flipped byte within a value is found only by the hash behind a snapshot.
#ifndef METASTORE_BACKUP_BOLT_READER_H_
#define METASTORE_BACKUP_BOLT_READER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "backup/bolt_format.h"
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
  port::StorageStatus append_pages(std::uint64_t first, std::uint64_t count, std::string& node);
  port::StorageStatus read_page(std::uint64_t page, std::size_t depth, Walk& walk);
  port::StorageStatus read_node(BytesView node, std::uint64_t offset, std::size_t depth, Walk& walk);

  port::File* file_;
  std::string name_;
  bolt::Meta meta_;
  storage::ProgressMeter progress_;
  std::vector<bool> was_read_;  ///< By page.
  /// The value of each, and where that lies.
  std::map<std::string, std::pair<std::string, std::uint64_t>, std::less<>> buckets_;
  std::uint64_t value_offset_ = 0;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_BOLT_READER_H_
