// Recognizes a path that was meant for a shell, but came from an env file, a unit or a manifest. A directory with such
// a name would lie beside the intended volume, and vanish with the container.
#ifndef METASTORE_STORAGE_POSIX_PATH_SLIPS_POSIX_H_
#define METASTORE_STORAGE_POSIX_PATH_SLIPS_POSIX_H_

#include <string>

#include "core/host/port/files.h"

namespace metastore::storage {

/// Call it before creating `directory` or its parents. It accepts any name that exists, and creates nothing.
port::StorageStatus check_new_directory(const std::string& directory);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_POSIX_PATH_SLIPS_POSIX_H_
