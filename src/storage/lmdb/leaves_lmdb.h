// Brings the leaves of the engine's tables into the page cache, before a start reads them. Among large values, they lie
// scattered over the whole file. The kernel would read all of that ahead, and one thread alone would wait for each
// page. This only saves time, so it reports no damage: the check finds that afterwards.
#ifndef METASTORE_STORAGE_LMDB_LEAVES_LMDB_H_
#define METASTORE_STORAGE_LMDB_LEAVES_LMDB_H_

#include <cstddef>
#include <string>

namespace metastore::storage {

/// Does nothing unless the file is large, and consists mostly of large values. LMDB may crash on a damaged file.
void read_leaves_ahead(const std::string& path, std::size_t readers);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_LEAVES_LMDB_H_
