// Erases compacted records from an engine before its store is loaded. They stay there while the flight recorder needs
// them, and a start frees them again, which takes memory. This takes a bounded amount. After a crash in here, the
// engine loads as the same store.
#ifndef METASTORE_STORAGE_COMPACTED_RECORDS_H_
#define METASTORE_STORAGE_COMPACTED_RECORDS_H_

#include <cstdint>

#include "core/host/port/engine.h"

namespace metastore::storage {

/// Erases what a compaction at `compacted` releases (mvcc/store.h, invariant 3). Returns the number of records.
/// Bounds: about `memory_bytes` for keys. If they need more, each half of them gets a pass of its own.
port::StorageResult<std::uint64_t> erase_compacted(port::Engine& engine, Revision compacted,
                                                   std::uint64_t memory_bytes);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_COMPACTED_RECORDS_H_
