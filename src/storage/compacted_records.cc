#include "storage/compacted_records.h"

#include <absl/container/btree_map.h>

#include <string>

#include "core/mvcc/hash.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::storage {
namespace {

/// One pass over the records of the keys whose hashes end in certain bits. A record is erased before the tombstone
/// that follows it, so a crash brings no key back.
class ErasingPass final : private port::RowVisitor {
 public:
  ErasingPass(Revision compacted, std::uint64_t memory_bytes, std::uint64_t mask, std::uint64_t bits)
      : compacted_(compacted), memory_bytes_(memory_bytes), mask_(mask), bits_(bits) {}

  /// Ends early if it is full.
  port::StorageStatus run(port::Engine& engine) {
    for (bool is_cut = true; is_cut && !is_full();) {
      TRY(engine.read(Table::records, *this));
      is_cut = erases_.size() >= slice_bytes;
      const Bytes erases = erases_.take();
      for (BytesView rest = erases.view(); !rest.empty();) {
        const std::size_t used = TRY(engine.erase_some(rest, erased_bytes_max));
        rest.remove_prefix(used);
      }
    }
    return Done{};
  }
  bool is_full() const { return bytes_ > memory_bytes_ && newest_.size() > 1; }
  std::uint64_t erased() const { return erased_; }

 private:
  /// So many bytes of erases are collected, and then executed.
  static constexpr std::size_t slice_bytes = 256 << 10;
  /// Of the records in one transaction. The engine keeps the pages that it changes in memory.
  static constexpr std::uint64_t erased_bytes_max = 4 << 20;
  /// What a key takes in `newest_`, besides its own bytes.
  static constexpr std::uint64_t key_overhead_bytes = 112;

  port::StorageStatus row(BytesView key, BytesView value) override {
    next_key_.assign(key) += '\0';
    const auto revision = decode_revision(key);
    mvcc::RecordFields fields;
    // The load reports invalid rows.
    if (!revision || !parse_record_row(value, fields)) return Done{};
    is_over_ = revision->main > compacted_;
    if (is_over_ || (mvcc::hash_of(fields.key) & mask_) != bits_) return Done{};
    if (const auto former = newest_.find(fields.key); former != newest_.end()) {
      erase(former->second);
      newest_.erase(former);
      bytes_ -= fields.key.size() + key_overhead_bytes;
    }
    if (revision->main == compacted_) return Done{};
    if (fields.version == 0) {
      erase(*revision);
    } else {
      newest_.emplace(fields.key, *revision);
      bytes_ += fields.key.size() + key_overhead_bytes;
    }
    return Done{};
  }
  BytesView first_key() const override { return next_key_; }
  bool wants_more() const override { return !is_over_ && !is_full() && erases_.size() < slice_bytes; }
  bool wants_outlines() const override { return true; }

  void erase(mvcc::RevisionPair revision) {
    erases_.erase(Table::records, NumberKey(revision).view());
    ++erased_;
  }

  const Revision compacted_;
  const std::uint64_t memory_bytes_;
  const std::uint64_t mask_;
  const std::uint64_t bits_;
  absl::btree_map<std::string, mvcc::RevisionPair, std::less<>> newest_;
  std::uint64_t bytes_ = 0;
  std::string next_key_;
  bool is_over_ = false;
  RowWriter erases_;
  std::uint64_t erased_ = 0;
};

}  // namespace

port::StorageResult<std::uint64_t> erase_compacted(port::Engine& engine, Revision compacted,
                                                   std::uint64_t memory_bytes) {
  std::uint64_t erased = 0;
  for (std::vector<std::pair<std::uint64_t, std::uint64_t>> parts = {{0, 0}}; !parts.empty();) {
    const auto [mask, bits] = parts.back();
    parts.pop_back();
    // Keys with equal hashes cannot be divided.
    ErasingPass pass(compacted, mask == UINT64_MAX ? UINT64_MAX : memory_bytes, mask, bits);
    TRY(pass.run(engine));
    erased += pass.erased();
    if (pass.is_full()) parts.insert(parts.end(), {{2 * mask + 1, bits}, {2 * mask + 1, bits + mask + 1}});
  }
  return erased;
}

}  // namespace metastore::storage
