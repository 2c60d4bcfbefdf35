#include "archive/replay.h"

#include <algorithm>

#include "core/replica/stored/state_rows.h"
#include "storage/progress_meter.h"

namespace metastore::archive {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

StorageResult<bool> Replay::load(const Filed& base) {
  base_ = &base;
  stamp_ = base.head.last;
  StorageStatus status = load_rows(base);
  if (!status && status.error().kind == StorageError::Kind::damage) {
    history_.exclude(base, status.error());
    return false;
  }
  if (const std::optional<Stamp> noted = history_.stamp_at(stamp_.index); status && noted) status = check(*noted, base);
  TRY(status);
  return true;
}

StorageStatus Replay::load_rows(const Filed& base) {
  FileReader file = TRY(base.open());
  storage::ProgressMeter progress(workplace_.progress, "reading the base", base.name.bytes);
  Image image(Image::Source::checkpoint, {.small_value_bytes = workplace_.small_value_bytes, .has_disk = true});
  auto scratch = std::make_unique<backup::FileValues>(workplace_.scratch, "the scratch file");
  for (;;) {
    const std::uint64_t offset = file.offset();
    const BytesView block = TRY(file.next());
    if (block.empty()) break;
    progress.advance(file.offset() - offset);
    for (Decoder in(block); !in.at_end();) {
      const auto table = static_cast<Table>(in.u64());
      const BytesView key = in.bytes();
      const BytesView value = in.bytes();
      if (!in.ok()) return file.damaged("a row cannot be read");
      if (const auto status = image.take(table, key, value); !status) return file.damaged(status.error().cause);
      if (table != Table::records || !image.applier->store().values().find(*decode_revision(key))) continue;
      TRY(scratch->append(*decode_revision(key), whole_row_message(value)));
    }
  }
  if (const auto status = image.finish(); !status) return file.damaged(status.error());
  if (image.applied.index != stamp_.index) return file.damaged("its rows are of another entry than its head");
  // The replay does not follow changes of members, and a restore takes them from its flags.
  base_members_ = std::exchange(image.members, {});
  scratch_ = scratch.get();
  state_ = {std::move(image), std::move(scratch)};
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
    TRY(state_.apply(entry.command));
    // A baseline brings the ids of removed members.
    state_.members = {};
  }
  stamp_ = entry.stamp;
  state_.applied = {stamp_.index, stamp_.term, {}};
  const StorageStatus status = check(stamp_, *file_);
  return status ? shed() : status;
}

StorageStatus Replay::check(const Stamp& expected, const Filed& file) const {
  if (state_.applier->hash() == expected.state_hash && state().store().current_revision() == expected.revision)
    return Done{};
  return StorageError{"the state after entry " + std::to_string(expected.index.value()) + " has another hash than " +
                          (&file == base_ ? "the archived entries say" : file.path() + " says") + ". Its base is " +
                          base_->path() + ". One of the members may have been corrupt",
                      "read their archives one by one"};
}

StorageStatus Replay::shed() {
  mvcc::Store& store = state_.applier->store();
  const auto ignore = [](auto&&...) {};
  store.take_changes(
      [&](mvcc::Record record) {
        if (record.is_large()) cached_.push_back(record.revision());
      },
      ignore);
  state_.applier->lessor().take_changes(ignore, ignore);
  if (!store.is_compacted()) store.compact_some(SIZE_MAX);
  mvcc::Values& values = store.values();
  for (; values.cached_bytes() > workplace_.cache_bytes; cached_.pop_front()) {
    const mvcc::Record record = values.find(cached_.front());
    if (!record) continue;
    TRY(scratch_->append(record.revision(), record.encoded()));
    values.drop_oldest();
  }
  return Done{};
}

}  // namespace metastore::archive
