// Prints the status of a snapshot. The formats are those of etcdutl 3.7, byte for byte, because scripts parse them.
#ifndef METASTORE_BACKUP_STATUS_TEXT_H_
#define METASTORE_BACKUP_STATUS_TEXT_H_

#include <string>
#include <string_view>

#include "backup/snapshot_file.h"

namespace metastore::backup {

/// `format`: simple, json, table or fields.
std::string describe(const SnapshotStatus& status, std::string_view format);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_STATUS_TEXT_H_
