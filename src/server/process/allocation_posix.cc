// How the server's program gets memory. Its allocator is jemalloc (decisions: Allocator). Nothing else may depend on
// this file, which tests and the simulator do not link.
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <condition_variable>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <new>
#include <optional>
#include <utility>

#include "storage/posix/thread_posix.h"

/// A thread of the allocator returns freed pages to the system within five seconds. Until then, they can be used again
/// without a page fault. The variable MALLOC_CONF overrides this.
const char* malloc_conf = "background_thread:true,dirty_decay_ms:5000";

namespace {

constexpr std::size_t huge_page_bytes = std::size_t{2} * 1024 * 1024;

/// It allocates nothing, and runs on any thread. The next start recovers as after a kill.
[[noreturn]] void end_without_memory() {
  // If the line cannot be written, the exit status remains.
  std::fputs(
      "metastore: out of memory. Lower --memory-limit, or give the process more. Keys and small values always "
      "stay in memory\n",
      stderr);
  ::_exit(1);
}

[[gnu::constructor]] void handle_lack_of_memory() { std::set_new_handler(end_without_memory); }

void* allocate_huge(std::size_t size) {
  void* const memory =
      std::aligned_alloc(huge_page_bytes, (size + huge_page_bytes - 1) / huge_page_bytes * huge_page_bytes);
  // If this is refused, the pages are small.
  if (memory != nullptr) static_cast<void>(::madvise(memory, size, MADV_HUGEPAGE));
  return memory;
}

/// The kernel clears a page at its first use, which can take milliseconds for a huge one. So a thread prepares the next
/// region while the store fills one. It is never destroyed, because that thread does not end.
class SpareRegion {
 public:
  /// Null if none of this size is ready.
  void* take(std::size_t size) {
    const std::scoped_lock lock(mutex_);
    // A store with only one region gets no spare one. Without a thread, none is ever ready.
    if (++taken_ == 2) {
      size_ = size;
      thread_.emplace("clear-pages", [this] { prepare(); });
    }
    if (size != size_) return nullptr;
    is_taken_.notify_one();
    return std::exchange(ready_, nullptr);
  }

 private:
  void prepare() {
    while (void* const memory = allocate_huge(size_)) {
      // Linux before 5.14 refuses this. The pages are then cleared at their first use.
      static_cast<void>(::madvise(memory, size_, MADV_POPULATE_WRITE));
      std::unique_lock lock(mutex_);
      ready_ = memory;
      is_taken_.wait(lock, [this] { return ready_ == nullptr; });
    }
  }

  std::mutex mutex_;
  std::condition_variable is_taken_;
  std::size_t taken_ = 0;
  std::size_t size_ = 0;
  void* ready_ = nullptr;
  std::optional<metastore::storage::OptionalThread> thread_;
};

}  // namespace

/// Only the store's arena asks for unusual alignment, in regions of some megabytes. They use huge pages if the system
/// grants them on request. Random reads of millions of keys then cause fewer TLB misses, and a start fewer page faults.
void* operator new(std::size_t size, std::align_val_t alignment) {
  static SpareRegion& spare = *new SpareRegion();
  const auto boundary = static_cast<std::size_t>(alignment);
  const bool is_huge = size >= huge_page_bytes && boundary <= huge_page_bytes;
  void* memory = is_huge ? spare.take(size) : nullptr;
  if (memory == nullptr) {
    memory = is_huge ? allocate_huge(size) : std::aligned_alloc(boundary, (size + boundary - 1) / boundary * boundary);
  }
  if (memory == nullptr) end_without_memory();
  return memory;
}

void operator delete(void* memory, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t, std::align_val_t) noexcept { std::free(memory); }
