// Asks the kernel for the leaves that a reader is about to need. Otherwise each leaf is a page fault that waits for the
// disk alone. The kernel's own read-ahead cannot help, because leaves lie scattered among values and reused pages. So
// their numbers come from the branches of the tree. This is only advice: it reports no error, and the reader finds any
// damage itself.
#ifndef METASTORE_STORAGE_LMDB_READ_AHEAD_LMDB_H_
#define METASTORE_STORAGE_LMDB_READ_AHEAD_LMDB_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/lmdb/environment_lmdb.h"

namespace metastore::storage {

/// Notices that this thread waits for the disk, so that a reader of cached pages pays for no advice.
class FaultProbe {
 public:
  /// Call it after each row. A measurement is a system call, so measurements become rarer with each one.
  bool has_waited();

 private:
  std::uint64_t rows_ = 0;
  long faults_ = -1;
};

/// Both keys are included.
struct ItemSpan {
  std::string first;
  std::string last;
};

struct Leaves {
  std::vector<std::uint64_t> pages;
  std::string next_key;  ///< Of the first leaf that was left out. Empty if there is none.
};

/// The first `pages_max` leaves of `table` that may have keys of `spans`.   Requires: the spans rise.
Leaves find_leaves(const Environment& environment, const Transaction& transaction, std::string_view table,
                   std::span<const ItemSpan> spans, std::size_t pages_max);
/// Starts to read the pages, and does not wait for them.
void read_ahead(const Environment& environment, std::vector<std::uint64_t> pages);
void read_ahead(int descriptor, std::uint64_t offset, std::uint64_t bytes);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_READ_AHEAD_LMDB_H_
