// The keys as a tree of prefixes that end in a slash, with the sums of the key index: what fills the store. Each
// function takes time by the size of its result, not by the number of keys. No decision may depend on history bytes.
#ifndef METASTORE_CORE_MVCC_PREFIXES_H_
#define METASTORE_CORE_MVCC_PREFIXES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/mvcc/key_index.h"

namespace metastore::mvcc {

/// The first key behind all that begin with `prefix`. Empty if there is none.
std::string key_behind(BytesView prefix);

/// A key or a prefix. The name is a view into a record, and is valid until the store changes.
struct TreeNode {
  BytesView name;
  bool is_prefix = true;
  Sums sums;
};

struct TreeLevel {
  std::vector<TreeNode> children;
  std::optional<BytesView> next;  ///< Where the children continue, if there are more.
};

/// A level ends early once its names have so many bytes.
inline constexpr std::size_t level_bytes_max = 1 << 20;

Sums sums_below(const KeyIndex& index, BytesView prefix);
/// The first `limit` children of `prefix` from the key `from` on, in key order.
TreeLevel children_of(const KeyIndex& index, BytesView prefix, BytesView from, std::size_t limit);
/// All children, the largest first. If there are more than `limit`, `next` is set, and the children are those that hold
/// `limit` evenly spaced bytes. No child with more than 1/limit of the bytes can lie between two of these.
TreeLevel largest_children(const KeyIndex& index, BytesView prefix, std::size_t limit);

// Tables of the largest and the busiest prefixes have rows that do not overlap: a row has what no longer one has.

/// A row's prefix has no more segments and bytes.
inline constexpr std::size_t row_segments_max = 3;
inline constexpr std::size_t row_prefix_bytes_max = 128;

/// 2 for "/registry/pods/" and for "registry/pods/".
std::size_t segments_of(BytesView prefix);
/// Whether a prefix gets a row of its own. `rest` is what its parent has without the larger children that got one. So
/// a prefix that is spread over many children stays one row.
bool deserves_row(BytesView prefix, std::uint64_t part, std::uint64_t rest);
/// The rows of the whole store, the largest first.
std::vector<TreeNode> largest_prefixes(const KeyIndex& index, std::size_t limit);

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_PREFIXES_H_
