// The bucket `key` of etcd's database, which has one row for each change, in the order of their revisions. That is the
// engine's order too, so a restore passes the rows on without a store.
#ifndef METASTORE_BACKUP_ETCD_CHANGES_H_
#define METASTORE_BACKUP_ETCD_CHANGES_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "backup/bolt_reader.h"
#include "backup/record_appender.h"
#include "backup/survivors.h"
#include "core/mvcc/record.h"

namespace metastore::backup {

/// Turns the rows into records, and refuses those that etcd cannot have written.
class ChangeDecoder {
 public:
  /// `compacted`: the database's own compaction.
  explicit ChangeDecoder(Revision compacted) : compacted_(compacted) {}

  /// It is valid until the next call, and as long as its row.
  struct Change {
    mvcc::RecordFields fields;
    BytesView message;  ///< As a store has it. Empty for the row with which etcdutl bumps the revision.
  };
  std::optional<Change> take(BytesView key, BytesView value);

  Revision compacted() const { return compacted_; }
  /// A compaction may have removed all changes of the newest revision.
  Revision revision() const { return std::max({Revision(1), last_.main, compacted_}); }

 private:
  Revision compacted_;
  mvcc::RevisionPair last_;
  Bytes tombstone_;
};

/// Changes that stay in their file. A first pass finds those to keep, and a second one hands them to the engine.
class FileChanges {
 public:
  /// `compacts_all`: only the current value of each key is kept. `file` must outlive this.
  FileChanges(const BoltReader& reader, Revision compacted, bool compacts_all);

  /// The first pass. See Survivors::add().
  std::optional<mvcc::RevisionPair> survey(const ChangeDecoder::Change& change);
  std::uint64_t live_keys() const { return survivors_.live_keys(); }
  /// The second pass. It fails if the file has changed since the first one.
  port::StorageStatus append_to(RecordAppender& records, port::Logger* progress) const;

 private:
  port::File& file_;
  const std::string name_;
  const Revision compacted_;
  Survivors survivors_;
  std::uint64_t count_ = 0;
  std::uint64_t hash_ = 0;  ///< Of all changes.
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_CHANGES_H_
