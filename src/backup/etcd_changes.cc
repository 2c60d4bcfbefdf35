#include "backup/etcd_changes.h"

#include "backup/etcd_schema.h"
#include "core/mvcc/hash.h"
#include "storage/each_row.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageStatus;

namespace {

/// The message has the main revision.
std::uint64_t extend_hash(std::uint64_t hash, const ChangeDecoder::Change& change) {
  return mvcc::seeded_hash(change.message, hash + static_cast<std::uint64_t>(change.fields.mod.sub));
}

}  // namespace

std::optional<ChangeDecoder::Change> ChangeDecoder::take(BytesView key, BytesView value) {
  const std::optional<ChangeKey> row = decode_change(key);
  if (!row) return std::nullopt;
  const mvcc::RevisionPair at = row->revision;
  // The history after the compaction has no gaps.
  const bool follows =
      at == mvcc::RevisionPair{revision().next()} || (at.main == last_.main && at.sub == last_.sub + 1);
  const bool is_repeated = at == std::exchange(last_, at);
  if (at.main > compacted_ && (!follows || value.empty())) return std::nullopt;
  if (value.empty()) return Change{.fields = {.mod = at}};

  mvcc::RecordFields fields;
  if (is_repeated || at.main <= Revision(1) || !mvcc::parse(value, fields)) return std::nullopt;
  if (fields.version < 0 || fields.version > revision_max) return std::nullopt;
  if (row->is_tombstone) {
    // etcd's tombstone holds only the key.
    fields = {.key = fields.key, .mod = at, .tombstone = true};
    tombstone_ = mvcc::encode(fields);
    return Change{fields, tombstone_.view()};
  }
  if (fields.version == 0 || fields.mod.main != at.main) return std::nullopt;
  fields.mod = at;
  return Change{fields, value};
}

FileChanges::FileChanges(const BoltReader& reader, Revision compacted, bool compacts_all)
    : file_(reader.file()),
      name_(reader.name()),
      compacted_(compacted),
      survivors_(compacts_all ? Revision(revision_max).next() : compacted) {}

std::optional<mvcc::RevisionPair> FileChanges::survey(const ChangeDecoder::Change& change) {
  ++count_;
  hash_ = extend_hash(hash_, change);
  return survivors_.add(change.fields.key, change.fields.mod, change.fields.tombstone);
}

StorageStatus FileChanges::append_to(RecordAppender& records, port::Logger* progress) const {
  BoltReader reader = TRY(BoltReader::open(file_, name_, nullptr));
  const StorageError changed{name_ + " has changed while it was read"};
  storage::ProgressMeter meter(progress, RecordAppender::work, count_);
  ChangeDecoder decoder(compacted_);
  std::uint64_t hash = 0;
  storage::EachRow append([&](BytesView key, BytesView value) -> StorageStatus {
    const std::optional<ChangeDecoder::Change> change = decoder.take(key, value);
    if (!change) return changed;
    if (change->message.empty()) return Done{};
    hash = extend_hash(hash, *change);
    meter.advance(1);
    if (!survivors_.contains(change->fields.mod)) return Done{};
    return records.add(change->fields.mod, change->fields.tombstone, change->message);
  });
  TRY(reader.read(buckets::key, append));
  return hash == hash_ ? StorageStatus(Done{}) : changed;
}

}  // namespace metastore::backup
