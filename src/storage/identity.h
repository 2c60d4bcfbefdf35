// The identity of a data directory, in the small text file member/identity: an id drawn once (decisions: Data id) and
// the incarnation. The incarnation increases at each start and is durable before the Replica is constructed (law 6).
#ifndef METASTORE_STORAGE_IDENTITY_H_
#define METASTORE_STORAGE_IDENTITY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/ids.h"
#include "core/host/port/files.h"
#include "storage/paths.h"

namespace metastore::storage {

struct Identity {
  DataId data_id;
  Incarnation incarnation;  ///< 0 until the log exists. After that, a missing log is an error.
  bool operator==(const Identity&) const = default;
};

std::string encode_identity(const Identity& identity);
/// Returns none unless `text` is exactly what encode_identity writes.
std::optional<Identity> decode_identity(std::string_view text);

/// Returns none if the file does not exist. Errors: it is damaged, or has a format that this program does not know.
port::StorageResult<std::optional<Identity>> read_identity(port::Files& files);
/// Replaces the file atomically. The identity is durable when it returns.
port::StorageStatus write_identity(port::Files& files, const Identity& identity);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_IDENTITY_H_
