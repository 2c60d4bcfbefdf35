#include "backup/record_appender.h"

#include <string>
#include <utility>

#include "core/replica/stored/state_rows.h"

namespace metastore::backup {

port::StorageStatus RecordAppender::add(mvcc::RevisionPair revision, bool is_tombstone, BytesView message) {
  // With the engine's pages, the rows take four times as much memory.
  constexpr std::size_t transaction_bytes = 2 << 20;
  if (const std::string outline = outline_row(revision, message); !outline.empty()) {
    rows_.put(Table::records, NumberKey(revision).view(), outline);
    messages_bytes_ += messages_.emplace_back(Bytes::copy_of(message)).size();
  } else {
    put_record(rows_, revision, is_tombstone, message);
  }
  return rows_.size() + messages_bytes_ < transaction_bytes ? Done{} : flush();
}

port::StorageStatus RecordAppender::flush() {
  if (rows_.size() == 0) return Done{};
  messages_bytes_ = 0;
  return engine_.write_unsynced({.rows = rows_.take(), .messages = std::exchange(messages_, {})});
}

}  // namespace metastore::backup
