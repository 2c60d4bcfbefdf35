// Writes a bbolt file from sorted rows, front to back. Each node follows its children, so the writer holds only one
// unfinished node for each level of a tree. The first pages name the root and the size of the file, and are known only
// at the end. A caller that cannot seek therefore writes the rows twice, first with a copy that only counts.
#ifndef METASTORE_BACKUP_BOLT_WRITER_H_
#define METASTORE_BACKUP_BOLT_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/bolt_format.h"
#include "core/base/bytes.h"
#include "core/host/port/engine.h"

namespace metastore::backup {

class BoltWriter {
 public:
  static constexpr std::size_t page_bytes = 4096;

  /// Adds a row to the current bucket. Requires: keys rise within a bucket.
  void add(BytesView key, BytesView value) { add(0, key, value, {key.size(), value.size()}); }
  /// The same for a value that is still on disk. Its pages leave a gap for it.
  void add(BytesView key, const mvcc::Wanted& value) { add(0, key, {}, {key.size(), value.digest.size, 0, value}); }
  /// Makes a bucket of the rows since the last call. Buckets may come in any order.
  void end_bucket(std::string name) { roots_.emplace(std::move(name), end_tree()); }
  /// Ends the file. Returns the pages that stand before all those of take_pages().
  std::string finish();

  struct Pages {
    Bytes bytes;
    std::vector<port::RecordRead> gaps;  ///< They must be filled before `bytes` are used.
  };
  /// The pages that were completed since the last call.
  Pages take_pages();
  /// From now on, pages are counted but not made.
  void count_only() { is_counting_ = true; }
  std::uint64_t file_bytes() const { return next_page_ * page_bytes; }

 private:
  struct Element {
    std::size_t key_size = 0;
    std::size_t value_size = 0;
    std::uint64_t word = 0;  ///< In a leaf its flags, in a branch the child's page.
    std::optional<mvcc::Wanted> gap = {};
  };
  struct Node {
    std::vector<Element> elements;
    std::size_t data_bytes = 0;
    std::string data;  ///< Their keys and values without the gaps, unless pages are only counted.
  };
  struct Gap {
    std::size_t at;  ///< In `pages_`.
    mvcc::Wanted value;
  };
  static constexpr std::uint64_t freelist_page = bolt::meta_pages;

  void add(std::size_t level, BytesView key, BytesView value, const Element& element);
  /// Writes the first `count` elements of a level as a node, and returns its page.
  std::uint64_t write(std::size_t level, std::size_t count);
  /// The same for a node that has a parent.
  void write_child(std::size_t level, std::size_t count);
  /// Returns the page of the root.
  std::uint64_t end_tree();

  std::vector<Node> levels_ = {Node()};  ///< The leaf comes first.
  std::map<std::string, std::uint64_t> roots_;
  std::uint64_t next_page_ = freelist_page + 1;
  std::string pages_;  ///< Without their gaps.
  std::vector<Gap> gaps_;
  bool is_counting_ = false;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_BOLT_WRITER_H_
