#include "archive/replay.h"

#include <algorithm>

#include "backup/snapshot_file.h"
#include "backup/snapshot_writer.h"
#include "backup/stored_values.h"
#include "core/replica/stored/baseline.h"
#include "core/replica/stored/state_rows.h"
#include "storage/progress_meter.h"

namespace metastore::archive {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::size_t spilled_at_once_bytes = 1 << 20;

}  // namespace

Replay::Replay(History& history, const Workplace& workplace)
    : history_(history),
      workplace_(workplace),
      image_(Image::Source::checkpoint, {.small_value_bytes = workplace.small_value_bytes, .has_disk = true}) {}

StorageResult<bool> Replay::load(const Filed& base) {
  base_ = &base;
  stamp_ = base.head.last;
  StorageStatus status = load_rows(base);
  if (!status && status.error().kind == StorageError::Kind::damage) {
    history_.exclude(base, status.error());
    return false;
  }
  if (const std::optional<Stamp> noted = history_.stamp_at(stamp_.index); status && noted) status = check(*noted, base);
  if (!status) return status.error();
  return true;
}

StorageStatus Replay::load_rows(const Filed& base) {
  auto opened = base.open();
  if (!opened) return opened.error();
  FileReader& file = opened.value();
  storage::ProgressMeter progress(workplace_.progress, "reading the base", base.name.bytes);
  for (;;) {
    const std::uint64_t offset = file.offset();
    const StorageResult<BytesView> block = file.next();
    if (!block) return block.error();
    if (block.value().empty()) break;
    progress.advance(file.offset() - offset);
    for (Decoder in(block.value()); !in.at_end();) {
      const auto table = static_cast<Table>(in.u64());
      const BytesView key = in.bytes();
      const BytesView value = in.bytes();
      if (!in.ok()) return file.damaged("a row cannot be read");
      if (const auto status = image_.take(table, key, value); !status) return file.damaged(status.error().cause);
      if (table != Table::records || !state().store().values().find(*decode_revision(key))) continue;
      if (const StorageStatus status = spill(*decode_revision(key), whole_row_message(value)); !status) return status;
    }
  }
  if (const auto status = image_.finish(); !status) return file.damaged(status.error());
  if (image_.applied.index != stamp_.index) return file.damaged("its rows are of another entry than its head");
  // The replay does not follow changes of members, and a restore takes them from its flags.
  image_.members = {};
  return Done{};
}

const Entry* Replay::peek() {
  while (next_ == nullptr) {
    if (!reader_) {
      file_ = history_.file_after(stamp_.index);
      if (file_ == nullptr) return nullptr;
      auto opened = file_->open();
      if (!opened) {
        history_.exclude(*file_, opened.error());
        continue;
      }
      reader_.emplace(std::move(opened).value());
    }
    const StorageResult<const Entry*> entry = reader_->next();
    if (!entry) history_.exclude(*file_, entry.error());
    if (!entry || entry.value() == nullptr) {
      reader_.reset();
    } else if (entry.value()->stamp.index > stamp_.index) {
      next_ = entry.value();
    }
  }
  return next_;
}

StorageStatus Replay::apply() {
  const Entry& entry = *std::exchange(next_, nullptr);
  if (!entry.command.empty()) {
    if (!kv::decode_command(entry.command)) {
      return StorageError{"entry " + std::to_string(entry.stamp.index.value()) + " of " + file_->path() +
                          " has an unknown command; a newer version may have written it"};
    }
    const StorageResult<kv::Applied> applied = backup::apply_command(*image_.applier, this, entry.command);
    if (!applied) return applied.error();
    if (const auto& version = applied.value().cluster_version)
      apply_baseline(version->baseline, *image_.applier, image_.members, Instant());
  }
  stamp_ = entry.stamp;
  image_.applied = {stamp_.index, stamp_.term, {}};
  const StorageStatus status = check(stamp_, *file_);
  return status ? shed() : status;
}

StorageStatus Replay::check(const Stamp& expected, const Filed& file) const {
  if (state().hash() == expected.state_hash && state().store().current_revision() == expected.revision) return Done{};
  return StorageError{"the state after entry " + std::to_string(expected.index.value()) + " has another hash than " +
                          (&file == base_ ? "the archived entries say" : file.path() + " says") + ". Its base is " +
                          base_->path() + ". One of the members may have been corrupt",
                      "read their archives one by one"};
}

StorageStatus Replay::shed() {
  mvcc::Store& store = image_.applier->store();
  const auto ignore = [](auto&&...) {};
  store.take_changes(
      [&](mvcc::Record record) {
        if (record.is_large()) cached_.push_back(record.revision());
      },
      ignore);
  image_.applier->lessor().take_changes(ignore, ignore);
  if (!store.is_compacted()) store.compact_some(SIZE_MAX);
  mvcc::Values& values = store.values();
  for (; values.cached_bytes() > workplace_.cache_bytes; cached_.pop_front()) {
    const mvcc::Record record = values.find(cached_.front());
    if (!record) continue;
    if (const StorageStatus status = spill(record.revision(), record.encoded()); !status) return status;
    values.drop_oldest(mvcc::Holds());
  }
  return Done{};
}

StorageStatus Replay::spill(mvcc::RevisionPair revision, BytesView message) {
  offsets_.emplace_back(revision, written_bytes_ + unwritten_.size());
  unwritten_ += message;
  return unwritten_.size() < spilled_at_once_bytes ? Done{} : flush();
}

StorageStatus Replay::flush() {
  const BytesView part = unwritten_;
  const StorageStatus status = part.empty() ? Done{} : workplace_.scratch.write_at(written_bytes_, {&part, 1});
  written_bytes_ += part.size();
  unwritten_.clear();
  return status;
}

StorageStatus Replay::fetch(std::span<port::RecordRead> reads, Lane) {
  if (const StorageStatus status = flush(); !status) return status;
  for (port::RecordRead& read : reads) {
    const auto found =
        std::ranges::lower_bound(offsets_, read.record.revision, {}, &decltype(offsets_)::value_type::first);
    const auto got = workplace_.scratch.read_at(found->second, {read.message, read.record.digest.size});
    if (!got) return got.error();
    read.is_found = got.value() == read.record.digest.size;
  }
  return Done{};
}

StorageStatus Replay::write_snapshot(port::File& file) {
  image_.members = {};
  const StorageStatus status = backup::write_database(image_, this, {}, file, workplace_.progress);
  return status ? backup::append_hash(file, workplace_.progress) : status;
}

}  // namespace metastore::archive
