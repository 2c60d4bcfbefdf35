#include "storage/lmdb/read_ahead_lmdb.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "core/base/assert.h"

namespace metastore::storage {
namespace {

// Offsets in LMDB's file. Source: MDB_db, MDB_page and MDB_node in mdb.c of LMDB 0.9.
constexpr MDB_dbi table_of_tables = 1;
constexpr std::size_t table_depth_at = 6;
constexpr std::size_t table_root_at = 40;
constexpr std::size_t page_slots_end_at = 12;
constexpr std::size_t page_slots_at = 16;
constexpr std::size_t node_key_size_at = 6;
constexpr std::size_t node_key_at = 8;
constexpr std::uint64_t tree_depth_max = 8;

/// What lies beyond the end of `bytes` is left out.
BytesView bytes_at(BytesView bytes, std::size_t at, std::size_t size) {
  return bytes.substr(std::min(at, bytes.size()), size);
}

std::uint64_t number_at(BytesView bytes, std::size_t at, std::size_t size) {
  static_assert(std::endian::native == std::endian::little);
  std::uint64_t number = 0;
  bytes_at(bytes, at, size).copy(reinterpret_cast<char*>(&number), size);
  return number;
}

int descriptor_of(const Environment& environment) {
  int descriptor = -1;
  ASSERT(::mdb_env_get_fd(environment.get(), &descriptor) == 0);
  return descriptor;
}

struct LeafSearch {
  /// Adds the leaves below a page that has the keys from `first` on and before `end`. An empty `end` excludes nothing.
  /// Returns false when the search is over.
  bool descend(std::uint64_t page, std::uint64_t depth, BytesView first, BytesView end) {
    while (!spans.empty() && spans.front().last < first) spans = spans.subspan(1);
    if (spans.empty()) return false;
    if (!end.empty() && spans.front().first >= end) return true;
    if (found.pages.size() == pages_max) {
      found.next_key = first;
      return false;
    }
    if (depth == 1) {
      found.pages.push_back(page);
      return true;
    }
    std::string branch(environment.page_bytes(), '\0');
    const auto offset = static_cast<off_t>(page * branch.size());
    if (::pread(descriptor_of(environment), branch.data(), branch.size(), offset) != std::ssize(branch)) return false;
    const std::size_t slots_end = number_at(branch, page_slots_end_at, 2);
    const auto node = [&](std::size_t slot) { return bytes_at(branch, number_at(branch, slot, 2), branch.size()); };
    for (std::size_t slot = page_slots_at; slot < slots_end; slot += 2) {
      const BytesView next = node(slot + 2);
      const BytesView bound =
          slot + 2 < slots_end ? bytes_at(next, node_key_at, number_at(next, node_key_size_at, 2)) : end;
      if (!descend(number_at(node(slot), 0, node_key_size_at), depth - 1, first, bound)) return false;
      first = bound;
    }
    return slots_end > page_slots_at;
  }

  const Environment& environment;
  std::span<const ItemSpan> spans;
  const std::size_t pages_max;
  Leaves found = {};
};

}  // namespace

bool FaultProbe::has_waited() {
  constexpr std::uint64_t rows_between_max = 256;
  if (++rows_ < 2 || (!std::has_single_bit(rows_) && rows_ % rows_between_max != 0)) return false;
  rusage usage{};
  ASSERT(::getrusage(RUSAGE_THREAD, &usage) == 0);
  const long before = std::exchange(faults_, usage.ru_majflt);
  return before >= 0 && faults_ > before;
}

Leaves find_leaves(const Environment& environment, const Transaction& transaction, std::string_view table,
                   std::span<const ItemSpan> spans, std::size_t pages_max) {
  MDB_val name = to_value(table);
  MDB_val item{};
  if (::mdb_get(transaction.get(), table_of_tables, &name, &item) != 0) return {};
  const std::uint64_t depth = number_at(to_view(item), table_depth_at, 2);
  LeafSearch search{environment, spans, pages_max};
  if (depth > 0 && depth <= tree_depth_max) search.descend(number_at(to_view(item), table_root_at, 8), depth, {}, {});
  return std::move(search.found);
}

void read_ahead(const Environment& environment, std::vector<std::uint64_t> pages) {
  // Reading a few pages more costs less than another request.
  constexpr std::uint64_t step_pages_max = 3;
  std::sort(pages.begin(), pages.end());
  for (auto page = pages.begin(); page != pages.end();) {
    const std::uint64_t first = *page;
    std::uint64_t last = first;
    for (; page != pages.end() && *page - last <= step_pages_max; ++page) last = *page;
    const std::uint64_t page_bytes = environment.page_bytes();
    read_ahead(descriptor_of(environment), first * page_bytes, (last - first + 1) * page_bytes);
  }
}

void read_ahead(int descriptor, std::uint64_t offset, std::uint64_t bytes) {
  // Linux may cut longer advice to the device's read-ahead, which is this much by default.
  constexpr std::uint64_t advice_bytes = 131'072;
  for (const std::uint64_t end = offset + bytes; offset < end;) {
    const std::uint64_t size = std::min(end - offset, advice_bytes - offset % 4'096);
    ::posix_fadvise(descriptor, static_cast<off_t>(offset), static_cast<off_t>(size), POSIX_FADV_WILLNEED);
    offset += size;
  }
}

}  // namespace metastore::storage
