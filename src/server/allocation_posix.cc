// How the server's program gets memory. Its allocator is jemalloc (decisions: Allocator). Nothing else may depend on
// this file, which tests and the simulator do not link.
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <string_view>

/// A thread of the allocator returns freed pages to the system within five seconds. Until then, they can be used again
/// without a page fault. The variable MALLOC_CONF overrides this.
const char* malloc_conf = "background_thread:true,dirty_decay_ms:5000";

namespace {

constexpr std::size_t huge_page_bytes = std::size_t{2} * 1024 * 1024;

/// It allocates nothing, and runs on any thread. The next start recovers as after a kill.
[[noreturn]] void end_without_memory() {
  constexpr std::string_view line =
      "metastore: out of memory. Lower --value-cache-bytes, or give the process more. Keys and small values always "
      "stay in memory\n";
  // If the line cannot be written, the exit status remains.
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line.data(), line.size());
  ::_exit(1);
}

[[gnu::constructor]] void handle_lack_of_memory() { std::set_new_handler(end_without_memory); }

}  // namespace

/// Only the store's arena asks for unusual alignment, in regions of some megabytes. They use huge pages if the system
/// grants them on request. Random reads of millions of keys then cause fewer TLB misses, and a start fewer page faults.
void* operator new(std::size_t size, std::align_val_t alignment) {
  const bool is_huge = size >= huge_page_bytes;
  const std::size_t boundary = std::max(static_cast<std::size_t>(alignment), is_huge ? huge_page_bytes : 0);
  void* const memory = std::aligned_alloc(boundary, (size + boundary - 1) / boundary * boundary);
  if (memory == nullptr) end_without_memory();
  // If this is refused, the pages are small.
  if (is_huge) static_cast<void>(::madvise(memory, size, MADV_HUGEPAGE));
  return memory;
}

void operator delete(void* memory, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t, std::align_val_t) noexcept { std::free(memory); }
