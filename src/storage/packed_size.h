// The size of an engine's file without unused space, as a conversion or a Defragment writes it. It follows how
// schema.h cuts rows into items, and how LMDB appends items to its pages. It is an estimate, within a few percent.
#ifndef METASTORE_STORAGE_PACKED_SIZE_H_
#define METASTORE_STORAGE_PACKED_SIZE_H_

#include <algorithm>
#include <cstdint>

#include "core/host/port/engine.h"
#include "storage/schema.h"

namespace metastore::storage {

class PackedSize {
 public:
  explicit PackedSize(std::uint64_t page_bytes) : page_bytes_(page_bytes) {}

  /// Adds the next row. If it is an outline, `message_bytes` is the size of its whole message.
  void add(std::uint64_t row_bytes, std::uint64_t message_bytes = 0) {
    const std::uint64_t head_bytes = head_size(row_bytes);
    append(head_bytes, heads_free_);
    std::uint64_t rest = message_bytes + row_bytes - std::min(row_bytes, head_bytes);
    for (; rest > 0; rest -= std::min<std::uint64_t>(rest, item_bytes_max)) {
      append(std::min<std::uint64_t>(rest, item_bytes_max) + part_key_extra_bytes, parts_free_);
    }
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr std::uint64_t page_header_bytes = 16;
  /// LMDB's header of an item, its pointer to that, and the key of a record.
  static constexpr std::uint64_t node_bytes = 26;
  static constexpr std::uint64_t part_key_extra_bytes = 5;

  /// `free` is the room in the table's last page.
  void append(std::uint64_t item_bytes, std::uint64_t& free) {
    const std::uint64_t capacity = page_bytes_ - page_header_bytes;
    std::uint64_t size = node_bytes + item_bytes + item_bytes % 2;
    // An item of more than half a page gets its own page, and its node has the page's number.
    if (size > capacity / 2) {
      bytes_ += page_bytes_;
      size = node_bytes + part_key_extra_bytes + sizeof(std::uint64_t) + 1;
    }
    if (size > free) {
      // A branch has a node for each page.
      bytes_ += page_bytes_ + node_bytes;
      free = capacity;
    }
    free -= size;
  }

  std::uint64_t page_bytes_;
  std::uint64_t bytes_ = 0;
  std::uint64_t heads_free_ = 0;
  std::uint64_t parts_free_ = 0;
};

/// Less counts as nothing, because even a new file has some free pages.
inline constexpr std::uint64_t reclaimable_bytes_min = 256 << 10;

/// About what Defragment would give back, after `store` was loaded from `engine`. The file may still have compacted
/// records, whose erases waited for the flight recorder. The store has freed them.
inline port::StorageResult<std::uint64_t> reclaimable_bytes(port::Engine& engine, const mvcc::Store& store) {
  const std::uint64_t unused = TRY(engine.unused_bytes());
  constexpr std::uint64_t whole = 1 << 16;
  const std::uint64_t freed = store.unsaved_erases() > 0 ? store.freed_bytes() : 0;
  const std::uint64_t share = freed * whole / (freed + store.encoded_bytes());
  const std::uint64_t bytes = unused + (engine.file_bytes() - unused) * share / whole;
  return bytes < reclaimable_bytes_min ? 0 : bytes;
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_PACKED_SIZE_H_
