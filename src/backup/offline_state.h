// The replicated state as a command holds it, whether it comes from a snapshot, a data directory or an archive. Large
// values stay in a file, and a call that needs one waits for the read. So a command needs memory only for the keys.
#ifndef METASTORE_BACKUP_OFFLINE_STATE_H_
#define METASTORE_BACKUP_OFFLINE_STATE_H_

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "core/host/port/engine.h"
#include "core/mvcc/hash_scan.h"
#include "core/replica/stored/image.h"

namespace metastore::backup {

struct OfflineState : StoredState {
  const mvcc::Store& store() const { return applier->store(); }
  /// The message of a record. A missing one is read into `buffer`.
  port::StorageResult<BytesView> message_of(mvcc::Record record, std::string& buffer) const;
  /// Applies a command as a member does, also to the member table and the cluster version. It does not set `applied`.
  port::StorageResult<kv::Applied> apply(BytesView command);
  /// The same as mvcc::hash_kv().
  port::StorageResult<mvcc::HashOfKeys> hash_keys(Revision revision);

  std::unique_ptr<port::RecordSource> values = {};  ///< Reads the missing values. May be null if there are none.
  std::unique_ptr<port::File> file = {};            ///< The file of `values`, unless it has another owner.
};

/// Knows where the messages of large records lie in a file.
class FileValues final : public port::RecordSource {
 public:
  FileValues(port::File& file, std::string file_name) : file_(file), name_(std::move(file_name)) {}

  /// Notes a message that the file has already. Requires, here and below: revisions rise.
  void add(mvcc::RevisionPair revision, std::uint64_t offset) { offsets_.emplace_back(revision, offset); }
  /// Adds a message to a scratch file, which it overwrites from the start.
  port::StorageStatus append(mvcc::RevisionPair revision, BytesView message);

  std::string name() const override { return name_; }
  port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane lane) override;

 private:
  port::StorageStatus flush();

  port::File& file_;
  const std::string name_;
  std::deque<std::pair<mvcc::RevisionPair, std::uint64_t>> offsets_;
  std::string unwritten_;
  std::uint64_t written_bytes_ = 0;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_OFFLINE_STATE_H_
