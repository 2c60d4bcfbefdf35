#include "archive/archiver.h"

#include <algorithm>
#include <utility>

namespace metastore::archive {

using port::StorageStatus;

namespace {

/// Entries are compressed in blocks of about this size.
constexpr std::size_t block_bytes = 1 << 20;
constexpr std::size_t stamp_bytes_max = 64;
/// A member compares the directory with what it has written after so many intervals.
constexpr std::int64_t intervals_a_comparison = 4;
/// The pause after a base that was of no use doubles, up to so many intervals.
constexpr std::int64_t base_pause_intervals_max = 32;

Shelf::Owner owner_of(const Replica& replica, bool is_forced) {
  const LogIndex last = replica.raft().last_index();
  const Config& config = replica.config();
  return {config.name, config.data_id,
          last,        replica.raft().mark_at(last).term,
          is_forced,   config.incarnation > Incarnation(1)};
}

}  // namespace

Archiver::Archiver(const Replica& replica, const Options& options, bool is_forced, const ArchiverPorts& ports)
    : replica_(replica),
      options_(options),
      ports_(ports),
      waiting_bytes_max_(std::min(options.waiting_bytes_max, replica.config().limits.memory_bytes_max / 16)),
      slice_bytes_(
          std::min(replica.config().limits.upkeep_slice_bytes, replica.config().limits.memory_bytes_max / 128)),
      begins_at_(is_forced ? replica.raft().last_index().next() : LogIndex()),
      timekeeper_(options, ports.loop, ports.replica, ports.logger),
      writing_(*this, Shelf(ports.directory, owner_of(replica, is_forced), options)),
      broken_since_(ports.loop.now()) {}

bool Archiver::may_begin() const {
  // Until its baseline, a converted state may differ from the peers' states, and from this member's earlier files.
  if (replica_.members().is_provisional()) return false;
  const Member* self = replica_.members().find(replica_.config().member);
  return self != nullptr && self->data_id == replica_.config().data_id && replica_.progress().applied >= begins_at_;
}

void Archiver::take(const std::vector<AppliedEntry>& entries) {
  const WallTime now = timekeeper_.now();
  if (!last_) {
    if (!may_begin()) return;
    begin_at({entries.back().point, now}, "the member has ended before it could write them");
    return timekeeper_.begin(*last_);
  }
  for (const AppliedEntry& entry : entries) {
    const bool fits = waiting_bytes_ == 0 || waiting_bytes_ + entry.command.size() <= waiting_bytes_max_ / 4 * 3;
    if (entry.follows && fits) {
      add({entry.point, now}, entry.command.view());
      continue;
    }
    LogIndex after = last_->index;
    std::string cause = "the member has got a snapshot instead of them";
    if (entry.follows) {
      after = pieces_.front().head.first.index;
      cause = figures_.is_failing ? "the archive has failed: " + failure_ : "the archive was too slow";
      pieces_.clear();
      waiting_bytes_ = 0;
    }
    report_gap(after, cause);
    begin_at({entry.point, now}, std::move(cause));
  }
  if (!writing_.is_busy && !figures_.is_failing && is_due(pieces_.front())) ports_.loop.run_soon(*this);
}

bool Archiver::claim(const Reply& reply) {
  if (!timekeeper_.claim(reply)) return false;
  ports_.loop.run_soon(*this);
  return true;
}

void Archiver::begin_at(const Stamp& stamp, std::string gap) {
  last_ = stamp;
  pieces_.push_back({.head = {FileKind::entries, stamp, stamp, std::move(gap)}, .began = ports_.loop.now()});
  ports_.loop.run_soon(*this);
}

void Archiver::add(const Stamp& stamp, BytesView command) {
  if (pieces_.empty() || is_note(pieces_.back().head.kind) || pieces_.back().bytes >= waiting_bytes_max_ / 4)
    pieces_.push_back({.head = {FileKind::entries, *last_, *last_}, .began = ports_.loop.now()});
  Piece& piece = pieces_.back();
  if (const std::size_t needed = stamp_bytes_max + command.size(); piece.bytes + needed > piece.room_until) {
    // The blocks of a quiet member stay small.
    const std::size_t room = std::min<std::size_t>(piece.bytes + 4'096, block_bytes) + needed;
    piece.blocks.emplace_back().reserve(room);
    piece.room_until = piece.bytes + room;
  }
  std::string& block = piece.blocks.back();
  const std::size_t before = block.size();
  Encoder out(block);
  encode_stamp(out, stamp, *last_);
  out.bytes(command);
  piece.bytes += block.size() - before;
  waiting_bytes_ += block.size() - before;
  last_ = piece.head.last = stamp;
}

void Archiver::report_gap(LogIndex after, const std::string& cause) {
  ++figures_.gaps;
  if (!broken_since_) broken_since_ = ports_.loop.now();
  if (std::exchange(has_warned_, true)) return;
  ports_.logger.log({{LogLevel::warn,
                      "the archive lacks entries; a new base follows",
                      {{"after-index", after.value()}, {"cause", cause}}}});
}

void Archiver::hurry() {
  is_hurried_ = true;
  if (last_) timekeeper_.read_last_time(*last_);
  ports_.loop.run_soon(*this);
}

Figures Archiver::figures() const {
  Figures figures = figures_;
  Instant since = broken_since_.value_or(ports_.loop.now());
  if (!pieces_.empty()) since = std::min(since, pieces_.front().began);
  if (writing_.piece) since = std::min(since, writing_.piece->began);
  figures.lag = ports_.loop.now() - since;
  figures.age = Duration::nanoseconds(timekeeper_.now().unix_nanoseconds - restorable_time_.unix_nanoseconds);
  return figures;
}

std::uint64_t Archiver::held_bytes() const {
  const std::uint64_t base_bytes = reading_.base ? 2 * slice_bytes_ : 0;
  return waiting_bytes_ + (writing_.piece ? writing_.piece->bytes : 0) + base_bytes;
}

void Archiver::run() {
  const Instant now = ports_.loop.now();
  if (last_) {
    // A mark also tells a reader that a base precedes it.
    const bool may_mark = !broken_since_ && !figures_.is_failing;
    for (FileHead& note : timekeeper_.run(*last_, may_mark)) pieces_.push_back({.head = std::move(note), .began = now});
  }
  write_next();
  read_next();
  const Instant next = now + options_.interval / 5;
  ports_.loop.run_at(*this, reads_at_ > now ? std::min(next, reads_at_) : next);
}

bool Archiver::is_due(const Piece& piece) const {
  return is_hurried_ || !piece.head.gap.empty() || piece.bytes == 0 || &piece != &pieces_.back() ||
         ports_.loop.now() >= piece.began + options_.interval;
}

void Archiver::write_next() {
  const Instant now = ports_.loop.now();
  if (writing_.is_busy || now < writes_at_) return;
  if (!writing_.piece && !pieces_.empty() && is_due(pieces_.front())) {
    writing_.piece = std::move(pieces_.front());
    pieces_.pop_front();
    waiting_bytes_ -= writing_.piece->bytes;
  }
  writing_.compares = now >= compares_at_;
  if (!writing_.piece && !slice_ && !figures_.is_failing && !writing_.compares) return;
  if (writing_.compares) compares_at_ = now + options_.interval * intervals_a_comparison;
  writing_.slice = std::exchange(slice_, std::nullopt);
  writing_.drops_base = !reading_.base;
  writing_.now = timekeeper_.now();
  // A member that is cut off must not claim the present time for its state.
  if (last_) writing_.base_time = last_->time;
  writing_.is_busy = true;
  ports_.worker.submit(writing_);
}

void Archiver::Writing::run() {
  has_piece_written = false;
  status = write();
  if (!status) shelf.close();
  stock = shelf.stock();
}

StorageStatus Archiver::Writing::write() {
  StorageStatus step = drops_base ? shelf.drop_base() : Done{};
  if (step) step = shelf.tidy(now, compares);
  if (step && piece) {
    step = shelf.put(piece->head, piece->blocks);
    has_piece_written = step.ok();
  }
  if (!step || !slice) return step;
  if (slice->point) step = shelf.begin_base({FileKind::base, {*slice->point, base_time}, {*slice->point, base_time}});
  if (step) step = shelf.add_to_base(slice->rows);
  return step && slice->is_last ? shelf.end_base() : step;
}

void Archiver::on_written() {
  writing_.is_busy = false;
  const bool has_base_ended = writing_.slice && writing_.slice->is_last;
  writing_.slice.reset();
  take_findings();
  // A write that fails may have pruned files first.
  const Stock& stock = writing_.stock;
  figures_.bytes = stock.bytes;
  figures_.oldest_unix_seconds = stock.oldest_unix_seconds;
  figures_.newest_unix_seconds = stock.newest_unix_seconds;
  figures_.is_name_in_use = stock.is_name_in_use;
  if (writing_.has_piece_written) {
    const FileHead head = std::exchange(writing_.piece, std::nullopt)->head;
    const LogIndex found = stock.found;
    if (!stock_ && found != LogIndex() && !stock.base)
      report_gap(found, found < head.first.index ? head.gap : "the files of the last run have a gap, or no base");
  }
  if (!writing_.status) return on_failed(writing_.status.error());
  if (std::exchange(figures_.is_failing, false)) ports_.logger.log({{LogLevel::info, "the archive works again", {}}});
  stock_ = stock;
  figures_.restorable = stock.restorable ? stock.restorable->last : LogIndex();
  if (stock.restorable)
    restorable_time_ = {Duration::seconds(static_cast<std::int64_t>(stock.restorable->unix_seconds)).nanoseconds()};
  const bool is_whole = stock.base && std::ranges::all_of(pieces_, [](const Piece& p) { return p.head.gap.empty(); });
  if (is_whole) {
    broken_since_.reset();
    has_warned_ = false;
  } else if (!broken_since_) {
    broken_since_ = ports_.loop.now();
  }
  if (has_base_ended) {
    ++figures_.bases;
    ports_.logger.log({{LogLevel::info, "archived a base", {{"archive-bytes", stock.bytes}}}});
    if (stock.bytes > options_.bytes_max)
      ports_.logger.log({{LogLevel::warn, "the newest base alone exceeds --archive-size; it is kept", {}}});
    end_base(is_whole);
  }
  run();
}

void Archiver::take_findings() {
  const Findings findings = writing_.shelf.take_findings();
  if (!findings.warnings.empty()) ports_.logger.log(findings.warnings);
  figures_.gaps += findings.gaps;
  // The newest entries may be gone. A file at the present entry shows the shelf whether it needs a base.
  if (findings.have_files_vanished && last_ && pieces_.empty()) begin_at(*last_, "");
}

void Archiver::on_failed(const port::StorageError& error) {
  // The remedy advises a restart, which an archive does not need.
  failure_ = error.cause;
  if (!std::exchange(figures_.is_failing, true))
    ports_.logger.log({{LogLevel::warn, "the archive fails; trying again and again", {{"error", failure_}}}});
  writes_at_ = ports_.loop.now() + options_.interval;
  slice_.reset();
  if (reading_.base) ports_.checkpointer.upkeep().release();
  run();
}

bool Archiver::is_base_due() const {
  if (!stock_ || figures_.is_failing || is_hurried_) return false;
  if (!stock_->base) return stock_->unbroken_from != LogIndex();
  // Bases add a quarter to the bytes. Pruning removes a base with its entries, so it needs several of them.
  const std::uint64_t base_bytes = stock_->base->bytes;
  const std::uint64_t distance = std::max(4 * base_bytes, options_.base_distance_bytes);
  if (stock_->bytes_since_base >= std::max(base_bytes, std::min(distance, stock_->budget_bytes / 4))) return true;
  const Duration age = Duration::nanoseconds(timekeeper_.now().unix_nanoseconds) -
                       Duration::seconds(static_cast<std::int64_t>(stock_->base->unix_seconds));
  // The age is negative if the base was written under a clock that was ahead.
  return std::max(age, Duration() - age) >= options_.retention / 4 && figures_.restorable > stock_->base->last;
}

void Archiver::read_next() {
  storage::Upkeep& upkeep = ports_.checkpointer.upkeep();
  const std::uint64_t freed_bytes = replica_.store().freed_bytes();
  if (upkeep.holds_erases() && replica_.pin_bounds().exceeded_in_engine(Yields::last, freed_bytes - freed_before_base_))
    upkeep.release();
  if (reading_.is_busy || slice_ || writing_.slice || ports_.loop.now() < reads_at_) return;
  if (reading_.base && !upkeep.holds_erases()) {
    if (!figures_.is_failing) {
      ports_.logger.log({{LogLevel::warn,
                          "gave up a base of the archive for a large compaction, a defragmentation or a snapshot",
                          {}}});
    }
    return end_base(false);
  }
  if (!reading_.base) {
    if (!is_base_due() || ports_.checkpointer.is_staging() || !upkeep.hold_erases(waiting_bytes_max_ / 4)) return;
    reading_.base.emplace();
    freed_before_base_ = freed_bytes;
  }
  reading_.is_busy = true;
  ports_.checkpointer.jobs().worker.submit(reading_);
}

void Archiver::Reading::run() {
  storage::EngineJobs& jobs = owner.ports_.checkpointer.jobs();
  if (jobs.worker_has_failed) return;
  slice = base->next(*jobs.engine, owner.slice_bytes_);
}

void Archiver::on_read() {
  if (ports_.checkpointer.jobs().is_failure_reported) return;
  reading_.is_busy = false;
  storage::Upkeep& upkeep = ports_.checkpointer.upkeep();
  if (!reading_.slice) {
    // The member serves on, and its entries still continue the last base (law 4).
    ports_.scrub.add_finding(reading_.slice.error());
    reading_.slice = BaseReader::Slice();
    upkeep.release();
    end_base(false);
    return run();
  }
  BaseReader::Slice slice = std::exchange(reading_.slice.value(), {});
  const Instant now = ports_.loop.now();
  reads_at_ = now + Duration::microseconds(static_cast<std::int64_t>(replica_.config().limits.upkeep_rest_us));
  const bool is_early = slice.point && (slice.point->index < stock_->unbroken_from ||
                                        (stock_->base && slice.point->index <= stock_->base->last));
  if (is_early) {
    // The next checkpoint will do.
    upkeep.release();
    reading_.base.reset();
    reads_at_ = now + options_.interval / 5;
  } else if (upkeep.holds_erases()) {
    if (slice.is_last) upkeep.release();
    if (slice.point || slice.is_last || !slice.rows.empty()) slice_ = std::move(slice);
  }
  run();
}

void Archiver::end_base(bool is_usable) {
  reading_.base.reset();
  base_pause_ = is_usable
                    ? Duration()
                    : std::clamp(base_pause_ * 2, options_.interval, options_.interval * base_pause_intervals_max);
  reads_at_ = ports_.loop.now() + base_pause_;
  compares_at_ = Instant();
}

}  // namespace metastore::archive
