// Where the log has the large values that a replay has applied. The engine erases compacted records, and a base has
// only those of its anchors. So the log is the only source of a value that came and went between two bases.
#ifndef METASTORE_RECORDER_LOGGED_VALUES_H_
#define METASTORE_RECORDER_LOGGED_VALUES_H_

#include <absl/container/btree_map.h>

#include "core/replica/replica.h"
#include "recorder/log_entries.h"

namespace metastore::recorder {

class LoggedValues {
 public:
  /// Requires: the replica keeps its trail.
  void on_turn(const Replica& replica);
  /// The record's message. The caller checks its digest. None if it is older than the replay, or the log has lost it.
  std::optional<Bytes> message_of(mvcc::Record record, LogEntries& log) const;

 private:
  struct Place {
    LogIndex index;
    Term term;
    std::uint32_t offset = 0;
    std::uint32_t size = 0;
  };

  void add(const Trail::Command& command, const mvcc::Values& values);

  absl::btree_map<mvcc::RevisionPair, Place> places_;
  std::map<mvcc::RevisionPair, Bytes> copies_;  ///< Of puts with ignore_value, whose entries lack the value.
  std::uint64_t freed_records_ = 0;             ///< Of the store, when they were last forgotten here.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_LOGGED_VALUES_H_
