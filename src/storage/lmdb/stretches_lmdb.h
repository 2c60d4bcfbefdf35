// Divides the records of the engine's file by their revisions, so that several threads can check them. It only saves
// time, so it reports no damage: the check finds that afterwards.
#ifndef METASTORE_STORAGE_LMDB_STRETCHES_LMDB_H_
#define METASTORE_STORAGE_LMDB_STRETCHES_LMDB_H_

#include <string>
#include <vector>

namespace metastore::storage {

struct Stretches {
  /// Each stretch lies between two neighbours. The first and the last bound are empty, and exclude nothing.
  std::vector<std::string> bounds = {"", ""};
  /// The file consists mostly of large values, and the leaves lie among them. The kernel would read all of that ahead,
  /// and one thread alone would wait for each page.
  bool are_scattered = false;
};

/// LMDB may crash on a damaged file.
Stretches stretches_of(const std::string& path);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_STRETCHES_LMDB_H_
