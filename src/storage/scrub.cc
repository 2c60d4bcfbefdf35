#include "storage/scrub.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/host/port/remedy.h"
#include "core/replica/stored/state_rows.h"
#include "storage/recovery.h"

namespace metastore::storage {
namespace {

/// A pass rests for this part of its interval after each slice. By default it reads about 10 MiB a second.
constexpr std::int64_t rests_an_interval = 1'000'000;
constexpr std::uint64_t interval_ms_max = std::uint64_t{1} << 40;

Duration interval_of(const Limits& limits) {
  return Duration::milliseconds(static_cast<std::int64_t>(std::min(limits.scrub_interval_ms, interval_ms_max)));
}

}  // namespace

Scrub::Scrub(const ScrubPorts& ports, const Limits& limits, bool checks_values, std::uint64_t seed)
    : ports_(ports), limits_(limits), checks_values_(checks_values) {
  const Duration first = interval_of(limits) / 100 * static_cast<std::int64_t>(50 + seed % 50);
  if (checks_values) {
    submit();
  } else if (limits.scrub_interval_ms > 0) {
    ports_.loop.run_at(timer_, ports_.loop.now() + first);
  }
}

void Scrub::submit() {
  if (ports_.jobs.is_failure_reported) return;
  if (at_.stage == Stage::small_tables) is_finding_newer_ = false;
  if (at_.stage == Stage::log && (checks_values_ || !choose_segment())) return end_pass();
  ports_.jobs.worker.submit(*this);
}

bool Scrub::choose_segment() {
  const WalExtent& extent = ports_.log_store.extent();
  const std::vector<Segment>& segments = extent.segments;
  if (!at_.segment || at_.segment->sequence < segments.front().sequence) {
    at_.segment = segments[first_needed(segments, at_.checkpoint, limits_)];
    at_.crc.reset();
  } else if (!at_.is_segment_read) {
    return true;
  } else if (at_.end) {
    return false;
  } else {
    at_.segment = segments[at_.segment->sequence + 1 - segments.front().sequence];
  }
  at_.end = *at_.segment == segments.back() ? std::optional(extent.end) : std::nullopt;
  at_.offset = at_.records = 0;
  at_.is_segment_read = false;
  return true;
}

void Scrub::run() {
  if (ports_.jobs.worker_has_failed) return;
  read_bytes_ = 0;
  status_ = at_.stage == Stage::small_tables ? check_small_tables()
            : at_.stage == Stage::records    ? check_records()
                                             : check_frames();
  ports_.jobs.worker_has_failed = checks_values_ && !status_;
}

port::StorageStatus Scrub::check_small_tables() {
  for (const Table table : tables) {
    table_ = table;
    if (table == Table::records) continue;
    TRY(ports_.jobs.engine->read(table, *this));
  }
  at_.stage = Stage::records;
  return Done{};
}

port::StorageStatus Scrub::check_records() {
  table_ = Table::records;
  const port::StorageStatus status = ports_.jobs.engine->read(table_, *this);
  if (status && read_bytes_ < limits_.upkeep_slice_bytes) at_.stage = Stage::log;
  return status;
}

port::StorageStatus Scrub::row(BytesView key, BytesView value) {
  // The engine has checked the row.
  if (table_ == Table::state && key == row_keys::applied)
    at_.checkpoint = decode_applied_row(value).value_or(raft::Mark()).index;
  if (table_ == Table::state && key == row_keys::revisions)
    at_.revision = decode_revisions_row(value).value_or(RevisionsRow()).current;
  if (table_ != Table::records) return Done{};
  read_bytes_ += key.size() + value.size();
  at_.next_key.assign(key) += '\0';
  if (key >= NumberKey(mvcc::RevisionPair{at_.revision.next()}).view()) at_.stage = Stage::log;
  return Done{};
}

bool Scrub::wants_more() const {
  return table_ != Table::records || (at_.stage == Stage::records && read_bytes_ < limits_.upkeep_slice_bytes);
}

port::StorageStatus Scrub::check_frames() {
  const std::string path = path_in(wal_directory, file_name(*at_.segment));
  const auto damaged = [&](std::string_view reason) {
    return port::damage_error("the log is damaged in " + path + " at offset " + std::to_string(at_.offset) + ": " +
                              std::string(reason));
  };
  if (!ports_.files.exists(path)) return damaged("the file is gone");
  const auto file = TRY(ports_.files.open(path, port::OpenMode::read));
  if (at_.offset == 0) file->drop_cached_pages();
  const std::uint64_t size = TRY(file->size());
  const std::uint64_t end = at_.end.value_or(size);
  std::string bytes;
  for (std::uint64_t wanted = limits_.upkeep_slice_bytes + sizeof(LengthWord); bytes.size() < wanted;) {
    bytes.resize(std::min(wanted, end - std::min(end, at_.offset)));
    const std::size_t got = TRY(file->read_at(at_.offset, bytes));
    bytes.resize(got);
    if (bytes.size() < wanted) break;
    // The first frame may be larger than a slice.
    wanted = std::max(wanted, decode_length_word(bytes).value_or(0) + 2 * sizeof(LengthWord));
  }
  for (BytesView rest = bytes; at_.offset < end;) {
    // If these zeros stand for lost batches, the next segment does not continue this one.
    if (!at_.end && rest.starts_with(BytesView(LengthWord().data(), sizeof(LengthWord)))) break;
    const Result<Frame, Damage> frame = decode_frame(rest);
    // The next slice has the whole frame.
    if (!frame && rest.size() < bytes.size()) return Done{};
    if (!frame) return damaged(frame.error().reason);
    if (at_.crc && !follows(frame.value(), *at_.crc)) return damaged("a record's checksum does not match");
    if (!has_right_type(frame.value(), at_.records++)) return damaged("a record has the wrong type");
    at_.crc = frame.value().crc;
    at_.offset += frame.value().size;
    rest.remove_prefix(frame.value().size);
  }
  at_.is_segment_read = true;
  return Done{};
}

void Scrub::done() {
  if (!ports_.jobs.has_succeeded(checks_values_ ? status_ : Done{})) return;
  // The log may have removed the segment meanwhile.
  if (at_.segment && at_.segment->sequence < ports_.log_store.extent().segments.front().sequence) status_ = Done{};
  if (!status_) return end_pass();
  const Duration rest = checks_values_ ? Duration::microseconds(static_cast<std::int64_t>(limits_.upkeep_rest_us))
                                       : interval_of(limits_) / rests_an_interval;
  ports_.loop.run_at(timer_, ports_.loop.now() + rest);
}

void Scrub::end_pass() {
  at_ = {};
  if (limits_.scrub_interval_ms > 0) ports_.loop.run_at(timer_, ports_.loop.now() + interval_of(limits_));
  if (std::exchange(checks_values_, false)) return ports_.log.log({{LogLevel::info, "checked all values on disk", {}}});
  ++passes_;
  if (!status_) return report(status_.error());
  if (!is_finding_newer_) report(std::nullopt);
}

void Scrub::add_finding(const port::StorageError& error) {
  is_finding_newer_ = true;
  if (finding_ != error) report(error);
}

void Scrub::report(std::optional<port::StorageError> finding) {
  if (finding_.has_value() != finding.has_value()) ports_.jobs.inbox.post(ScrubEnded{finding.has_value()});
  finding_ = std::move(finding);
  if (!finding_) return ports_.log.log({{LogLevel::info, "the scrub found no damage", {}}});
  ports_.log.log({{LogLevel::error, "the scrub found that a restart may fail", {{"error", finding_->message()}}}});
  if (finding_->kind == port::StorageError::Kind::damage) ports_.loop.run_soon(ports_.damage_found);
}

}  // namespace metastore::storage
