// Asks the kernel for the leaves and values that a reader is about to need. Otherwise each page is a fault that waits
// for the disk alone. The kernel's own read-ahead cannot help, because they lie scattered among each other and reused
// pages. So their numbers come from the tree. This is only advice: it reports no error, and the reader finds any damage
// itself.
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

/// All keys from `first` on.
ItemSpan span_from(BytesView first);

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

/// An erase reads its record first. This asks for the records of the first `erases`, until they have about `bytes`.
void read_erased_ahead(const Opened& file, BytesView erases, std::uint64_t bytes);

/// Reads values ahead of a scan of all records. The scan may span several transactions. Replace this object when the
/// records change, because their pages move.
class ValuesAhead {
 public:
  /// The reader is at this record.   Requires: Environment::find_pages(), and the transaction only reads.
  void follow(const Opened& file, const Transaction& transaction, BytesView key);

 private:
  // Keys of records. The stretches [begin_, middle_) and [middle_, end_) have been requested.
  std::string begin_;
  std::string middle_;
  std::string end_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_READ_AHEAD_LMDB_H_
