#include "archive/timekeeper.h"

#include <algorithm>
#include <utility>

namespace metastore::archive {
namespace {

/// A stop takes a second at most, and the mark must be written too.
constexpr Duration last_read_timeout = Duration::milliseconds(500);
/// RangeRequest: key=1 bytes "archive", count_only=9 bool.
constexpr std::string_view read_message = "\x0a\007archive\x48\x01";

FileHead note_of(FileKind kind, const AppliedPoint& point, WallTime first, WallTime last) {
  return {kind, {point, first}, {point, last}};
}

}  // namespace

Timekeeper::Timekeeper(const Options& options, port::Loop& loop, port::Inbox& replica, port::Logger& logger)
    : options_(options), loop_(loop), replica_(replica), logger_(logger), id_(first_read_id) {}

WallTime Timekeeper::now() const {
  // Times are printed in microseconds, and a printed time must name its entry.
  return {std::max<std::int64_t>(loop_.wall_now().unix_nanoseconds, 0) / 1'000 * 1'000};
}

std::vector<FileHead> Timekeeper::run(const Stamp& last, bool may_mark) {
  std::vector<FileHead> notes;
  const WallTime expected{looked_time_.unix_nanoseconds + (loop_.now() - looked_at_).nanoseconds()};
  looked_at_ = loop_.now();
  looked_time_ = now();
  const Duration step = Duration::nanoseconds(looked_time_.unix_nanoseconds - expected.unix_nanoseconds);
  if (std::max(step, Duration() - step) > options_.interval) {
    notes.push_back(note_of(FileKind::step, last, expected, looked_time_));
    logger_.log({{LogLevel::warn,
                  "the clock has stepped; the archive restores the times within that step only by revision",
                  {{"step-milliseconds", step.milliseconds()}}}});
  }
  if (read_ && read_->has_succeeded) end_read(last, may_mark, notes);
  // A member may be killed, or stay without a quorum, before a read succeeds again.
  if (last.revision > late_revision_ && loop_.now() >= notes_lapse_at_) note_lapse(last, notes);
  if (!read_ && loop_.now() >= reads_at_) begin_read(last, Instant::never());
  return notes;
}

void Timekeeper::read_last_time(const Stamp& last) {
  if (read_ && !read_->has_succeeded) replica_.post(RequestCanceled{id_});
  begin_read(last, loop_.now() + last_read_timeout);
  reads_at_ = Instant::never();
  marks_at_ = Instant();
}

void Timekeeper::begin_read(const Stamp& last, Instant deadline) {
  read_ = {{last, now()}, loop_.now()};
  id_ = id_.next();
  replica_.post(
      ClientRequest{id_, kv::Method::range, Bytes::copy_of(read_message), deadline, {}, auth::Caller::member()});
}

bool Timekeeper::claim(const Reply& reply) {
  if (!is_own_read(reply.id)) return false;
  if (reply.id == id_) read_->has_succeeded = holds_alternative<Bytes>(reply.result);
  return true;
}

void Timekeeper::note_lapse(const Stamp& last, std::vector<FileHead>& notes) {
  const bool has_lapsed = !confirmed_.began || loop_.now() - *confirmed_.began > options_.interval;
  if (!has_lapsed || last.revision <= confirmed_.at.revision) return;
  notes.push_back(note_of(FileKind::late, last, confirmed_.at.time, now()));
  late_revision_ = last.revision;
  notes_lapse_at_ = loop_.now() + options_.interval;
}

void Timekeeper::end_read(const Stamp& last, bool may_mark, std::vector<FileHead>& notes) {
  const Read read = *std::exchange(read_, std::nullopt);
  reads_at_ = std::max(reads_at_, loop_.now() + options_.interval / 5);
  if (*read.has_succeeded) {
    note_lapse(last, notes);
    confirmed_ = {{last, now()}, read.began};
    unmarked_ = read.from;
  }
  // After a failure, no better mark may come.
  const bool is_due = !*read.has_succeeded || loop_.now() >= marks_at_;
  if (!may_mark || !is_due || !unmarked_ || unmarked_->index != last.index) return;
  notes.push_back(note_of(FileKind::mark, last, unmarked_->time, unmarked_->time));
  unmarked_.reset();
  marks_at_ = loop_.now() + options_.mark_interval();
}

}  // namespace metastore::archive
