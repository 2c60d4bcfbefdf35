#include "core/replica/maintenance/backups.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/shared/pin_bounds.h"

namespace metastore {
namespace {

/// The part of the file in one message, as in etcd.
constexpr std::size_t blob_bytes_max = 32'768;

}  // namespace

void Backups::begin(Instant now, const StreamRequest& request, Effects& effects) {
  // The call has one request.
  if (backups_.contains(request.id)) return;
  const Result<kv::Request> decoded = kv::decode(kv::Method::snapshot, request.message, state_.config.limits);
  if (!decoded) return calls_.end_stream(request.id, decoded.error(), effects);
  if (const auto denial = state_.denial(now, calls_.streams.caller(request.id), decoded.value().body())) {
    return calls_.end_stream(request.id, *denial, effects);
  }
  const auto open = std::ranges::count_if(backups_, [this](const auto& call) { return is_open(call.first); });
  if (std::cmp_greater_equal(open, state_.config.limits.backups_max)) {
    return calls_.refuse_at(&Limits::backups_max, request.id, effects);
  }
  backups_.emplace(request.id, Backup{.cursor = {calls_.streams.caller(request.id).connection}});
}

void Backups::on_read(Instant now, const BackupRead& slice) {
  Backup& backup = backups_.at(slice.id);
  ASSERT(backup.is_reading);
  backup.is_reading = false;
  backup.unsent = slice;
  // A busy member leaves most of the processor to its other clients.
  if (std::exchange(backup.applied, state_.applied_index) == state_.applied_index) return;
  backup.rests_until = now + Duration::microseconds(static_cast<std::int64_t>(state_.config.limits.upkeep_rest_us));
}

void Backups::on_failed(const BackupFailed& failed, Effects& effects) {
  backups_.at(failed.id).is_reading = false;
  if (!is_open(failed.id)) return;
  calls_.end_stream(failed.id, ErrorCode::unreadable_database, effects);
  effects.stream_ends.back().detail = failed.cause;
}

void Backups::on_drained(Instant now, const StreamDrained& drained) {
  if (const auto found = backups_.find(drained.id); found != backups_.end()) {
    found->second.cursor.on_drained(drained.bytes);
    found->second.moved_at = now;
  }
}

void Backups::on_freed(std::uint64_t bytes) {
  for (auto& [id, backup] : backups_) backup.kept_bytes += backup.has_begun ? bytes : 0;
}

std::optional<ErrorCode> Backups::failure(Instant now, const Backup& backup, Effects& effects) const {
  // The leader's snapshot is about to replace the rows.
  if (checkpoints_.is_paused()) return ErrorCode::leader_changed;
  const auto stall_ms = static_cast<std::int64_t>(state_.config.limits.client_stall_ms);
  const Yields yields = now > backup.moved_at + Duration::milliseconds(stall_ms) ? Yields::first : Yields::last;
  const auto cause = PinBounds(state_).exceeded_in_engine(yields, backup.kept_bytes);
  if (!cause) return std::nullopt;
  effects.log_lines.push_back(cause->line());
  return ErrorCode::compacted;
}

std::optional<std::uint64_t> Backups::first_kept_erase() const {
  std::optional<std::uint64_t> first;
  for (const auto& [id, backup] : backups_) {
    if (backup.has_begun && state_.config.has_engine) first = std::min(backup.first_erase, first.value_or(UINT64_MAX));
  }
  return first;
}

void Backups::run(Instant now, Effects& effects) {
  if (backups_.empty()) return;
  for (auto next = backups_.begin(); next != backups_.end();) {
    auto& [id, backup] = *next;
    if (backup.has_begun && is_open(id)) {
      if (backup.cursor.undrained_bytes == 0) backup.moved_at = now;
      const std::optional<ErrorCode> error = failure(now, backup, effects);
      error ? calls_.end_stream(id, error, effects) : advance(now, id, backup, effects);
    }
    if (is_open(id) || backup.is_reading) {
      ++next;
    } else {
      effects.backup_steps.push_back({BackupStep::Kind::drop, id});
      calls_.scheduler.withdraw(backup.cursor);
      next = backups_.erase(next);
    }
  }
  begin_waiting(now, effects);
  checkpoints_.keep_erases(first_kept_erase());
}

void Backups::begin_waiting(Instant now, Effects& effects) {
  if (std::ranges::all_of(backups_, [](const auto& call) { return call.second.has_begun; })) return;
  if (!checkpoints_.is_current() && !checkpoints_.take_now(now, effects)) return;
  for (auto& [id, backup] : backups_) {
    if (std::exchange(backup.has_begun, true)) continue;
    backup.applied = state_.applied_index;
    backup.first_erase = checkpoints_.next_erase();
    if (!state_.config.has_engine) {
      backup.copying.emplace(state_.raft.mark_at(state_.applied_index), *state_.applier, state_.members,
                             state_.cluster_version);
    }
    effects.log_lines.push_back({LogLevel::info,
                                 "sending database snapshot to client",
                                 {{"revision", state_.store().current_revision().value()}}});
    advance(now, id, backup, effects);
    if (!backup.is_reading || state_.applier->is_half_applied()) continue;
    const mvcc::Store& store = state_.store();
    effects.backup_steps.back().expected = {store.current_revision(), store.compact_revision(), store.encoded_bytes()};
  }
}

void Backups::copy(RequestId id, Backup& backup, Effects& effects) {
  const Limits& limits = state_.config.limits;
  std::uint64_t keys = limits.snapshot_keys_a_step;
  if (auto rows = backup.copying->read(state_.store(), limits.snapshot_part_bytes, keys)) {
    effects.backup_steps.push_back({BackupStep::Kind::rows, id, *std::move(rows)});
  }
  if (backup.copying->is_finished()) backup.copying.reset();
}

void Backups::advance(Instant now, RequestId id, Backup& backup, Effects& effects) {
  if (backup.copying.has_value()) return copy(id, backup, effects);
  if (backup.has_unsent()) return calls_.scheduler.ask(backup.cursor, {Grant::Of::backup, id});
  if (backup.is_reading || now < backup.rests_until) return;
  backup.is_reading = true;
  effects.backup_steps.push_back({BackupStep::Kind::read, id});
}

void Backups::produce(RequestId id, Effects& effects) {
  if (!is_open(id)) return;
  Backup& backup = backups_.at(id);
  Bytes& pages = backup.unsent.pages;
  const auto send = [&](const Bytes& blob) {
    Bytes before = kv::build_message([&](auto& out) {
      out.varint(proto::SnapshotResponse::remaining_bytes, backup.unsent.remaining_bytes + pages.size());
      out.open(proto::SnapshotResponse::blob, blob.size());
    });
    Bytes after =
        kv::build_message([&](auto& out) { out.text(proto::SnapshotResponse::version, state_.cluster_version); });
    const std::uint64_t bytes = before.size() + blob.size() + after.size();
    calls_.scheduler.on_sent(backup.cursor, bytes);
    calls_.scheduler.charge(backup.cursor.connection, bytes);
    effects.chunks.push_back({id, bytes, {std::move(before), blob, std::move(after)}, true});
  };
  if (pages.empty()) {
    send(backup.unsent.digest);
    effects.log_lines.push_back({LogLevel::info, "successfully sent database snapshot to client", {}});
    return calls_.end_stream(id, std::nullopt, effects);
  }
  const Bytes blob = pages.slice(0, std::min(pages.size(), blob_bytes_max));
  pages = pages.slice(blob.size(), pages.size() - blob.size());
  send(blob);
  if (backup.has_unsent()) calls_.scheduler.ask(backup.cursor, {Grant::Of::backup, id});
}

bool Backups::may_free() const {
  return checkpoints_.may_free() &&
         std::ranges::none_of(backups_, [](const auto& call) { return call.second.copying.has_value(); });
}

Instant Backups::wake_at(Instant now) const {
  Instant earliest = Instant::never();
  for (const auto& [id, backup] : backups_) {
    if (backup.is_reading) continue;
    if (!is_open(id)) return now;
    if (backup.has_begun && !backup.has_unsent()) earliest = std::min(earliest, std::max(now, backup.rests_until));
  }
  return earliest;
}

}  // namespace metastore
