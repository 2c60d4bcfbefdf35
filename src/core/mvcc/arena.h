// Memory for records. Blocks of one size class share a slab of 64 KiB. A slab whose last block is freed can serve any
// class again, so that compaction frees memory for records of every size. A region of empty slabs is given back. Sizes
// above the largest class are allocated singly. Which block is returned depends only on the calls, never on the order
// of addresses.
#ifndef METASTORE_CORE_MVCC_ARENA_H_
#define METASTORE_CORE_MVCC_ARENA_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>

namespace metastore::mvcc {

class Arena {
 public:
  /// A region is one allocation; untouched slabs use no physical memory.
  explicit Arena(std::size_t region_slabs = 64) : region_slabs_(region_slabs) {}
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;
  ~Arena();

  /// Allocates `size` bytes at a multiple of 16. Requires: size > 0.
  char* allocate(std::size_t size);
  /// Requires: `size` is the size that was allocated.
  void free(char* block, std::size_t size);

  /// Bytes that callers have allocated and not freed.
  std::size_t used_bytes() const { return used_bytes_; }
  /// Bytes of the slabs in use and of the single blocks. Empty slabs do not count.
  std::size_t held_bytes() const { return slabs_in_use_ * slab_bytes + single_bytes_; }
  /// Bytes of all regions, with their empty slabs.
  std::size_t region_bytes() const { return regions_.size() * region_slabs_ * slab_bytes; }
  /// Bytes of the freed blocks and of the empty slabs. They stay in memory until their whole region is empty.
  std::size_t gap_bytes() const { return gap_bytes_; }

 private:
  static constexpr std::size_t slab_bytes = 64 * 1024;
  static constexpr std::size_t fine_step = 16;  ///< The distance between size classes up to fine_max.
  /// Above it, up to block_max, the distance is an eighth of a power of two.
  static constexpr std::size_t fine_max = 1024;
  static constexpr std::size_t block_max = 8 * 1024;
  static constexpr std::size_t fine_classes = fine_max / fine_step;
  static constexpr std::size_t class_count = fine_classes + 3 * 8;

  struct FreeBlock {
    FreeBlock* next;
  };
  struct Slab;
  struct Region {
    char* memory = nullptr;
    Slab* empty = nullptr;
    std::size_t touched = 0;  ///< The number of slabs that were ever taken.
    std::size_t live = 0;
  };
  /// The header of a slab. It lies at a multiple of 64 KiB, so that a block's address leads to its slab.
  struct Slab {
    std::list<Region>::iterator region;
    FreeBlock* free = nullptr;
    Slab* next = nullptr;  ///< In the list of this class's slabs with free blocks, or in the list of empty slabs.
    Slab* previous = nullptr;
    std::uint32_t live = 0;
    std::uint32_t unused = 0;  ///< Offset of the part that was never allocated.
  };
  static constexpr std::size_t first_block = (sizeof(Slab) + fine_step - 1) / fine_step * fine_step;
  /// The header of a singly allocated block.
  struct Single {
    Single* next = nullptr;
    Single* previous = nullptr;
  };

  static std::size_t class_of(std::size_t size);
  static std::size_t block_bytes(std::size_t size_class);
  /// A slab begins at a multiple of its size, so it ends at the block's address rounded up to one.
  static Slab* slab_of(char* block);

  char* allocate_single(std::size_t size);
  void free_single(char* block, std::size_t size);
  Slab* take_slab();
  void free_slab(Slab* slab);
  void link(std::size_t size_class, Slab* slab);
  void unlink(std::size_t size_class, Slab* slab);

  const std::size_t region_slabs_;
  std::list<Region> regions_;  ///< The full ones come last.
  std::array<Slab*, class_count> with_room_{};
  Single* singles_ = nullptr;
  std::size_t slabs_in_use_ = 0;
  std::size_t used_bytes_ = 0;
  std::size_t single_bytes_ = 0;
  std::size_t gap_bytes_ = 0;
};

/// For the nodes of a container. The arena must outlive it.
template <typename T>
struct ArenaAllocator {
  using value_type = T;
  explicit ArenaAllocator(Arena& arena_) : arena(&arena_) {}
  template <typename Other>
  explicit ArenaAllocator(const ArenaAllocator<Other>& other) : arena(other.arena) {}
  T* allocate(std::size_t count) { return static_cast<T*>(static_cast<void*>(arena->allocate(count * sizeof(T)))); }
  void deallocate(void* block, std::size_t count) { arena->free(static_cast<char*>(block), count * sizeof(T)); }
  bool operator==(const ArenaAllocator&) const = default;

  Arena* arena;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_ARENA_H_
