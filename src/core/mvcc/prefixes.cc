#include "core/mvcc/prefixes.h"

#include <algorithm>
#include <string>
#include <utility>

namespace metastore::mvcc {
namespace {

/// largest_prefixes() looks at about so many children, which keeps it near 1 ms.
constexpr std::size_t children_searched = 400;

TreeNode child_with(const KeyIndex& index, BytesView prefix, Record newest) {
  const std::size_t slash = newest.key().find('/', prefix.size());
  if (slash == BytesView::npos) return {newest.key(), false, sums_of(newest)};
  const BytesView name = newest.key().substr(0, slash + 1);
  return {name, true, sums_below(index, name)};
}

void sort_by_bytes(std::vector<TreeNode>& nodes) {
  // The names make it a total order.
  std::ranges::sort(nodes, {}, [](const TreeNode& node) { return std::pair(-node.sums.bytes(), node.name); });
}

}  // namespace

std::string key_behind(BytesView prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

Sums sums_below(const KeyIndex& index, BytesView prefix) {
  const std::string end = key_behind(prefix);
  return (end.empty() ? index.sums() : index.sums_before(end)) - index.sums_before(prefix);
}

TreeLevel children_of(const KeyIndex& index, BytesView prefix, BytesView from, std::size_t limit) {
  TreeLevel level;
  std::size_t bytes = 0;
  std::optional<std::string> jump(std::max(prefix, from));
  const auto take = [&](Record newest, const KeyIndex::Position&) {
    const BytesView key = newest.key();
    if (!key.starts_with(prefix)) return false;
    if (level.children.size() == limit || bytes >= level_bytes_max) {
      // As short as possible, because it goes into a URL.
      const auto differing = std::ranges::mismatch(key, level.children.back().name).in1;
      level.next = BytesView(key.begin(), differing + 1);
      return false;
    }
    const TreeNode& child = level.children.emplace_back(child_with(index, prefix, newest));
    bytes += child.name.size();
    if (child.is_prefix) jump = key_behind(child.name);
    return !child.is_prefix;
  };
  while (const std::optional<std::string> key = std::exchange(jump, std::nullopt)) {
    index.visit(KeyRange::from(*key), take);
  }
  return level;
}

TreeLevel largest_children(const KeyIndex& index, BytesView prefix, std::size_t limit) {
  TreeLevel level = children_of(index, prefix, {}, limit);
  if (level.next.has_value()) {
    level.children.clear();
    const std::int64_t first = index.sums_before(prefix).bytes();
    const std::int64_t total = sums_below(index, prefix).bytes();
    const auto halves = static_cast<std::int64_t>(2 * limit);
    std::size_t bytes = 0;
    for (std::int64_t half = 1; half < halves && bytes < level_bytes_max; half += 2) {
      const Record newest = index.newest_at(first + total * half / halves);
      const TreeNode* const last = level.children.empty() ? nullptr : &level.children.back();
      if (last != nullptr && (last->is_prefix ? newest.key().starts_with(last->name) : newest.key() == last->name)) {
        continue;
      }
      bytes += level.children.emplace_back(child_with(index, prefix, newest)).name.size();
    }
  }
  sort_by_bytes(level.children);
  return level;
}

std::size_t segments_of(BytesView prefix) {
  return prefix.empty() ? 0 : static_cast<std::size_t>(std::ranges::count(prefix.substr(1), '/'));
}

bool deserves_row(BytesView prefix, std::uint64_t part, std::uint64_t rest) {
  if (prefix.size() > row_prefix_bytes_max) return false;
  const std::size_t segments = segments_of(prefix);
  if (segments == row_segments_max) return part * 2 > rest;
  return segments == 0 || part * (segments == 1 ? 100 : 20) >= rest;
}

std::vector<TreeNode> largest_prefixes(const KeyIndex& index, std::size_t limit) {
  std::vector<TreeNode> rows;
  std::vector<TreeNode> whole = {{.sums = index.sums()}};
  for (std::size_t searched = 0; !whole.empty() && searched < children_searched;) {
    sort_by_bytes(whole);
    TreeNode& parent = rows.emplace_back(whole.front());
    whole.erase(whole.begin());
    const std::size_t segments = segments_of(parent.name);
    if (segments == row_segments_max) continue;
    const std::size_t sample = segments + 1 == row_segments_max ? 4 : 100;
    const TreeLevel level = largest_children(index, parent.name, sample);
    searched += level.next.has_value() ? 2 * sample : level.children.size();
    for (const TreeNode& child : level.children) {
      const auto bytes = [](const TreeNode& node) { return static_cast<std::uint64_t>(node.sums.bytes()); };
      if (!child.is_prefix || !deserves_row(child.name, bytes(child), bytes(parent))) continue;
      parent.sums = parent.sums - child.sums;
      whole.push_back(child);
    }
  }
  rows.append_range(whole);
  std::erase_if(rows, [](const TreeNode& row) { return row.sums.bytes() == 0; });
  sort_by_bytes(rows);
  rows.resize(std::min(rows.size(), limit));
  return rows;
}

}  // namespace metastore::mvcc
