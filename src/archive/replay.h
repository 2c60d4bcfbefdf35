// Rebuilds the state from a base, and applies the entries that follow it with a member's applier. After each entry, the
// state must have the hash that the member had. Large values that exceed a budget move to a scratch file.
#ifndef METASTORE_ARCHIVE_REPLAY_H_
#define METASTORE_ARCHIVE_REPLAY_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "archive/catalog.h"
#include "core/host/port/engine.h"
#include "core/replica/stored/image.h"

namespace metastore::archive {

/// What all replays of one command share.
struct Workplace {
  port::File& scratch;  ///< Each replay overwrites it.
  port::Logger* progress = nullptr;
  std::uint64_t cache_bytes = 64 << 20;
  std::uint64_t small_value_bytes = Limits().small_value_bytes;
};

/// A damaged file is excluded from the history, and is no error. Errors: a hash differs, or the scratch file fails.
class Replay final : public port::RecordSource {
 public:
  Replay(History& history, const Workplace& workplace);

  /// Returns false if the base is damaged. Call it once.
  port::StorageResult<bool> load(const Filed& base);
  /// The next entry. Null at a gap and at the end.
  const Entry* peek();
  /// Requires: peek() has returned an entry.
  port::StorageStatus apply();

  const Stamp& stamp() const { return stamp_; }
  const kv::Applier& state() const { return *image_.applier; }
  /// Writes the state as an ordinary snapshot, and does not sync.
  port::StorageStatus write_snapshot(port::File& file);

  std::string name() const override { return "the scratch file"; }
  port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane lane) override;

 private:
  port::StorageStatus load_rows(const Filed& base);
  port::StorageStatus check(const Stamp& expected, const Filed& file) const;
  /// Does what a member's checkpoints, compactions and cache do.
  port::StorageStatus shed();
  port::StorageStatus spill(mvcc::RevisionPair revision, BytesView message);
  port::StorageStatus flush();

  History& history_;
  const Workplace workplace_;
  Image image_;
  Stamp stamp_;
  const Filed* base_ = nullptr;
  const Filed* file_ = nullptr;
  std::optional<EntryReader> reader_;
  const Entry* next_ = nullptr;
  std::deque<mvcc::RevisionPair> cached_;  ///< Large records in memory, oldest first. Some may be freed.
  std::deque<std::pair<mvcc::RevisionPair, std::uint64_t>> offsets_;
  std::string unwritten_;
  std::uint64_t written_bytes_ = 0;
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_REPLAY_H_
