#include "storage/lmdb/read_ahead_lmdb.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "core/base/assert.h"
#include "core/base/memory.h"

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

std::vector<ItemSpan> pieces_of(std::vector<ItemSpan> records) {
  for (ItemSpan& span : records)
    span = {part_key(Table::records, span.first, 0), part_key(Table::records, span.last, UINT32_MAX)};
  return records;
}

/// Returns the leaves and the pages between close leaves, up to about `pages_max`. A file that has grown at its end
/// keeps the values in those pages, and a few long reads cost far less than many short ones.
std::vector<std::uint64_t> with_gaps(const std::vector<std::uint64_t>& leaves, std::size_t pages_max) {
  constexpr std::uint64_t values_a_leaf_max = 128;
  std::vector<std::uint64_t> pages;
  for (const std::uint64_t leaf : leaves) {
    if (pages.size() >= pages_max) break;
    const bool is_near = !pages.empty() && leaf - pages.back() <= values_a_leaf_max;
    for (std::uint64_t page = is_near ? pages.back() + 1 : leaf; page <= leaf; ++page) pages.push_back(page);
  }
  return pages;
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
    if (::pread(environment.descriptor(), branch.data(), branch.size(), offset) != std::ssize(branch)) return false;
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

const std::string last_key(row_key_bytes_max, '\xff');

struct Stretch {
  std::uint64_t bytes = 0;          ///< Of its values.
  std::string next_key = last_key;  ///< Of the first record that was left out.
};

/// Asks for these records with their large values, up to about `bytes_max`. It waits for their leaves.
Stretch read_values_ahead(const Opened& file, const Transaction& transaction, const std::vector<ItemSpan>& records,
                          std::uint64_t bytes_max) {
  const Environment& environment = *file.environment;
  const std::vector<ItemSpan> spans = pieces_of(records);
  const std::size_t pages_max = bytes_max / environment.page_bytes() + 1;
  std::vector<std::uint64_t> asked =
      with_gaps(find_leaves(environment, transaction, parts_name, spans, pages_max).pages, pages_max);
  const Leaves heads = find_leaves(environment, transaction, table_name(Table::records), records, pages_max / 8 + 1);
  asked.append_range(heads.pages);
  std::ranges::sort(asked);
  read_ahead(environment, asked);

  Stretch stretch;
  TableCursor cursor;
  if (file.handles.parts == TableHandles::absent || cursor.open(transaction, file.handles.parts) != 0) return stretch;
  std::vector<std::uint64_t> pages;
  for (auto span = spans.begin(); span != spans.end() && stretch.bytes < bytes_max; ++span) {
    MDB_val key = to_value(span->first);
    MDB_val item{};
    for (int code = cursor.seek(key, item); code == 0 && to_view(key) <= span->last; code = cursor.next(key, item)) {
      if (stretch.bytes >= bytes_max) {
        // The key of a piece has one byte before that of its record, so this sorts behind that record.
        stretch.next_key = bytes_at(to_view(key), 1, key.mv_size);
        break;
      }
      // Each item counts, so that even a damaged tree with a cycle ends.
      stretch.bytes += span->first.size() + item.mv_size;
      const std::uint64_t page = environment.page_of(key, item.mv_data);
      if (!std::ranges::binary_search(asked, page)) pages.push_back(page);
    }
  }
  read_ahead(environment, std::move(pages));
  return stretch;
}

}  // namespace

ItemSpan span_from(BytesView first) { return {std::string(first), last_key}; }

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
    read_ahead(environment.descriptor(), first * page_bytes, (last - first + 1) * page_bytes);
  }
}

void read_erased_ahead(const Opened& file, BytesView erases, std::uint64_t bytes) {
  constexpr std::size_t records_at_once = 128;
  constexpr std::uint64_t head_bytes = 256;
  Transaction transaction;
  if (transaction.begin(*file.environment, MDB_RDONLY) != 0 || file.environment->find_pages(transaction) != 0) return;
  for (RowReader reader(erases); bytes > 0 && !reader.rest().empty();) {
    std::vector<ItemSpan> records;
    while (const std::optional<Row> row = records.size() < records_at_once ? reader.next() : std::nullopt)
      records.push_back({std::string(row->key), std::string(row->key)});
    std::ranges::sort(records, {}, &ItemSpan::first);
    bytes = left_of(bytes, records_at_once * head_bytes + read_values_ahead(file, transaction, records, bytes).bytes);
  }
}

void ValuesAhead::follow(const Opened& file, const Transaction& transaction, BytesView key) {
  constexpr std::uint64_t stretch_bytes = 2 << 20;
  if (key >= begin_ && key < middle_) return;
  const auto read_stretch = [&](BytesView first) {
    return read_values_ahead(file, transaction, {span_from(first)}, stretch_bytes).next_key;
  };
  middle_ = key >= middle_ && key < end_ ? end_ : read_stretch(key);
  end_ = middle_ == last_key ? last_key : read_stretch(middle_);
  begin_ = key;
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
