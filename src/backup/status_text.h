// Prints the status of a snapshot. The formats are those of etcdutl 3.7, byte for byte, because scripts parse them.
// Only JSON has further fields.
#ifndef METASTORE_BACKUP_STATUS_TEXT_H_
#define METASTORE_BACKUP_STATUS_TEXT_H_

#include <string>
#include <string_view>

#include "backup/snapshot_file.h"
#include "core/base/json_text.h"

namespace metastore::backup {

/// `format`: simple, json, table or fields.
std::string describe(const SnapshotStatus& status, std::string_view format);

/// Such as "one (8e9e05c52164694d at http://10.0.0.1:2380), two (...)", or "unknown". It is safe for a terminal.
std::string members_text(const Members& members);
void write_members(JsonText& json, std::string_view name, const Members& members);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_STATUS_TEXT_H_
