// Prints a log as text: a line with each segment's name, then one line per record. It reads logs of etcd and of
// MetaStore, and changes nothing. It checks frames and checksums, but not whether the records make sense to Raft.
#ifndef METASTORE_STORAGE_WAL_DUMP_H_
#define METASTORE_STORAGE_WAL_DUMP_H_

#include <string>
#include <utility>

#include "core/host/port/files.h"
#include "storage/wal_reader.h"

namespace metastore::storage {

class WalDump {
 public:
  /// Opens the log in the root of `files`, or in its member/wal if that is a data directory. Errors: there is no log.
  static port::StorageResult<WalDump> open(port::Files& files);

  /// Appends the next record's line to `out`. Returns false after the last record. Errors: the log is damaged.
  port::StorageResult<bool> next(std::string& out, bool as_json = false);

 private:
  explicit WalDump(WalReader reader) : reader_(std::move(reader)) {}

  WalReader reader_;
  bool ended_ = false;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WAL_DUMP_H_
