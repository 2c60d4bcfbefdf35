// Checks whether an LMDB file can be trusted. LMDB's pages have no checksums: on a damaged file LMDB crashes with
// SIGBUS, SIGSEGV or an assertion, or returns wrong data. So before the member opens the file, a forked child reads
// every row and compares the result with the format row. If the child crashes, the result is a typed error. The check
// reads only the outlines of large records, and changes nothing.
#ifndef METASTORE_STORAGE_LMDB_ENGINE_CHECK_LMDB_H_
#define METASTORE_STORAGE_LMDB_ENGINE_CHECK_LMDB_H_

#include <string>

#include "core/host/port/files.h"

namespace metastore::storage {

/// A member that serves leaves most of the disk and the processors to its clients.
enum class CheckTime : std::uint8_t { at_boot, while_serving };

/// Reads the file in this process, which may crash.
port::StorageStatus check(const std::string& path, CheckTime time = CheckTime::at_boot);
/// The same in a forked child.
port::StorageStatus check_in_child(const std::string& path);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_ENGINE_CHECK_LMDB_H_
