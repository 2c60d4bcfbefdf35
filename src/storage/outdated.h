// The mark of a data directory that has gone back in time: its member has acknowledged entries that it lacks. The mark
// is an empty file. It keeps the member stopped, because the next leader cannot prove the loss again.
#ifndef METASTORE_STORAGE_OUTDATED_H_
#define METASTORE_STORAGE_OUTDATED_H_

#include <string_view>

#include "core/host/port/files.h"

namespace metastore::storage {

inline constexpr std::string_view outdated_path = "member/outdated";

/// Why such a member stops, and what to do.
port::StorageError outdated_error();
/// Both are durable when they return.
port::StorageStatus mark_outdated(port::Files& files);
port::StorageStatus clear_outdated(port::Files& files);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_OUTDATED_H_
