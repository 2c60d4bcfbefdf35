// Turns a failed read of LMDB's map into an error. The kernel reports it as SIGBUS, which would end the process. On
// btrfs and ZFS, any damaged byte fails the read of its page. Source: mmap(2).
#ifndef METASTORE_STORAGE_LMDB_MAP_FAULTS_LMDB_H_
#define METASTORE_STORAGE_LMDB_MAP_FAULTS_LMDB_H_

#include <cerrno>
#include <csetjmp>

#include "core/base/bytes.h"

namespace metastore::storage {

/// Must be called before the functions below. Any other SIGBUS goes to the handler that was set before the first call.
void catch_map_faults();

/// Where this thread continues after a fault; null outside of read_map().
inline thread_local sigjmp_buf* volatile map_fault_exit = nullptr;

/// Returns the result of `read`, or EIO. Requires: `read` holds no lock and no object with a destructor. LMDB's
/// lookups hold neither.
template <typename Read>
int read_map(const Read& read) {
  sigjmp_buf exit;
  if (sigsetjmp(exit, 0) != 0) return EIO;
  map_fault_exit = &exit;
  const int code = read();
  map_fault_exit = nullptr;
  return code;
}

/// LMDB does not read an item that has pages of its own. Returns 0 if these pages can be read, or EIO.
int touch_pages(BytesView item);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_MAP_FAULTS_LMDB_H_
