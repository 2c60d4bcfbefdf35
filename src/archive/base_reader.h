// Reads the engine's rows as a base, slice by slice, while checkpoints go on. The first call copies the small tables
// and fixes the revision. No record may be erased until the last call.
#ifndef METASTORE_ARCHIVE_BASE_READER_H_
#define METASTORE_ARCHIVE_BASE_READER_H_

#include <cstddef>
#include <optional>
#include <string>

#include "backup/retained_rows.h"
#include "core/replica/boundary/applied_entry.h"

namespace metastore::archive {

class BaseReader {
 public:
  struct Slice {
    std::optional<AppliedPoint> point;  ///< In the first slice. It has no hashes.
    std::string rows;                   ///< Table, key and value of each. May be empty.
    bool is_last = false;
  };

  /// Reads about `bytes` of rows. Requires: the last slice has not been returned.
  port::StorageResult<Slice> next(port::Engine& engine, std::size_t bytes);

 private:
  port::StorageResult<Slice> begin(port::Engine& engine);

  std::optional<backup::RetainedRows> records_;  ///< None before the first call.
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_BASE_READER_H_
