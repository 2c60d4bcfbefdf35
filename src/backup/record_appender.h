// Fills a new engine with records, in transactions of a bounded size. It does not sync.
#ifndef METASTORE_BACKUP_RECORD_APPENDER_H_
#define METASTORE_BACKUP_RECORD_APPENDER_H_

#include <cstddef>
#include <string_view>
#include <vector>

#include "core/host/port/engine.h"

namespace metastore::backup {

class RecordAppender {
 public:
  /// For the progress.
  static constexpr std::string_view work = "writing the data directory";

  explicit RecordAppender(port::Engine& engine) : engine_(engine) {}

  /// Requires: revisions rise.
  port::StorageStatus add(mvcc::RevisionPair revision, bool is_tombstone, BytesView message);
  /// Writes what is left.
  port::StorageStatus flush();

 private:
  port::Engine& engine_;
  RowWriter rows_;
  std::vector<Bytes> messages_;
  std::size_t messages_bytes_ = 0;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_RECORD_APPENDER_H_
