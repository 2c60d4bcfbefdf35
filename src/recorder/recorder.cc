#include "recorder/recorder.h"

#include <algorithm>
#include <utility>

namespace metastore::recorder {
namespace {

/// A block ends at this size, or at block_age_max. With smaller blocks, the worker would take a CPU from one turn in a
/// hundred, which shows in the p99.
constexpr std::uint64_t block_bytes_max = 1 << 20;
constexpr std::uint64_t unwritten_bytes_max = 16 << 20;
/// What an entry takes in the log, besides its data.
constexpr std::uint64_t entry_frame_bytes = 40;
/// After a failed write, and after a slow one.
constexpr Duration failure_pause = Duration::seconds(10);
constexpr Duration overflow_pause = Duration::seconds(1);
/// A file of a small store ends at about this size, so that a replay can begin close to any time.
constexpr std::uint64_t small_file_bytes = 128 << 20;

}  // namespace

Recorder::Recorder(const Replica& replica, std::uint64_t bytes_max, Duration retention, const RecorderPorts& ports)
    : replica_(replica),
      wanted_bytes_(bytes_max),
      retention_(retention > Duration() ? std::min(retention, Duration::max()) : Duration::max()),
      bytes_max_(bytes_max),
      ports_(ports),
      ring_(ports.files, ports.data, bytes_max),
      writer_(replica.config().has_engine ? &replica.raft() : nullptr) {
  ASSERT(replica.config().erases_wait == replica.config().has_engine);
}

Recorder::~Recorder() {
  ports_.loop.cancel(*this);
  ports_.loop.cancel(expiry_);
}

port::StorageStatus Recorder::start() {
  TRY(ring_.open(replica_.config().data_id));
  const Instant now = ports_.loop.now();
  for (const Ring::Held& file : ring_.files()) {
    using enum Reach::Records;
    number_ = file.number;
    // It is not known what the engine has erased since the last base, so the next base tries to serve them all.
    // Another build's files get none, because they may need gigabytes of records.
    const bool needs_none = file.head.revision == Revision(1) || file.head.build != build_id();
    const Reach::Records records = needs_none || ring_.has_base(number_) ? saved
                                   : number_ < ring_.last_with_base()    ? erased
                                                                         : in_engine;
    const std::int64_t age = ports_.loop.wall_now().unix_nanoseconds - file.head.wall_now.unix_nanoseconds;
    reach_.add({number_, file.head, now - std::max(Duration::nanoseconds(age), Duration()), records, true});
  }
  last_engine_link_ = ring_.last_engine_link();
  take_anchor(now);
  ports_.loop.run_soon(expiry_);
  return Done{};
}

void Recorder::end_turn(Effects& effects) {
  const std::span<const Input> inputs = std::exchange(inputs_, {});
  const Instant now = inputs.front().now;
  ++turns_;
  if (is_recording_) record(inputs, effects);
  count_reach();
  if (const Revision compacted = replica_.store().compact_revision(); std::exchange(compacted_, compacted) != compacted)
    compacted_at_ = replica_.raft().last_index();
  if (!replica_.config().has_engine) return effects.defragment ? purge(now) : stop_if_full();
  if (effects.checkpoint) is_compacting_ = effects.checkpoint->erases_bytes > 0;
  bases_.take(effects);
  if (std::exchange(effects.defragment, false)) {
    purge(now);
    bases_.defragment();
  }
  follow_snapshots(effects);
  if (!wants_anchor(now)) return;
  if (bytes_max_ == 0) {
    resumes_at_ = now + failure_pause;
    return poll_ring();
  }
  if (replica_.can_be_saved()) return take_anchor(now);
  if (is_recording_ && file_bytes_ > bytes_max_ / 2 + anchor_bytes_) {
    run();
    drop(bytes_max_ < wanted_bytes_ ? "the file is full, and no anchor can be taken yet; free space on its disk"
                                    : "the file is full, and no anchor can be taken yet; raise --trace-size",
         Duration());
  }
}

void Recorder::record(std::span<const Input> inputs, const Effects& effects) {
  if (writer_.size() == 0) ports_.loop.run_at(*this, inputs.front().now + block_age_max);
  writer_.add_turn(inputs, effects);
  counts_.events += inputs.size();
  for (const raft::LogWrite& log_write : effects.log_writes) {
    if (!replica_.config().has_engine) break;
    for (const raft::Entry& entry : log_write.append) file_bytes_ += entry.data.size() + entry_frame_bytes;
  }
  reach_.on_turn(number_, file_bytes_, inputs.front().now - std::exchange(recorded_until_, inputs.front().now));
  if (writer_.block_bytes() >= block_bytes_max) run();
}

void Recorder::count_reach() {
  counts_.replayable = reach_.replayable();
  if (std::exchange(is_reachable_, reach_.contains(number_)) && !is_reachable_) counts_.drops += is_recording_;
}

void Recorder::follow_snapshots(const Effects& effects) {
  for (const ImageStep& step : effects.image_steps) {
    // Not only when it is installed, because the next start may do that.
    if (step.kind == ImageStep::Kind::last_rows) link_engine();
    if (step.kind != ImageStep::Kind::install) continue;
    bases_.on_replaced();
    reach_.on_saved({});
    is_store_replaced_ = true;
  }
}

void Recorder::link_engine() {
  // A link would keep the free pages that the defragmentation is about to remove.
  if (bases_.is_defragmenting() && compacted_at_ != LogIndex()) return reach_.on_erased(Revision(INT64_MAX));
  last_engine_link_ = number_;
  ports_.checkpointer->jobs().worker.submit(engine_links_.emplace_back(*this, number_));
}

void Recorder::purge(Instant now) {
  // The free pages of a linked engine's file may have records of any age.
  const std::uint64_t last =
      compacted_at_ == LogIndex() ? 0 : std::max(reach_.last_before(compacted_), last_engine_link_);
  const bool has_engine = replica_.config().has_engine;
  // The new file comes first, so that a reader that follows the ring never finds it empty.
  if (has_engine && is_recording_ && replica_.can_be_saved()) take_anchor(now);
  if (last == number_) {
    run();
    has_engine ? drop("a Defragment call has purged the trace", Duration())
               : stop("a Defragment call has purged the trace, and --engine=memory is recorded only from its start");
  }
  reach_.on_removed_before(last + 1);
  count_reach();
  submit({}, {}, compacted_at_);
}

bool Recorder::can_release_purged() const {
  return first_entry_ <= purged_until_ && replica_.raft().compacted_index() >= purged_until_;
}

void Recorder::expire() {
  const Instant now = ports_.loop.now();
  if (replica_.config().has_engine && bytes_max_ > 0 && wants_anchor(now) && replica_.can_be_saved()) take_anchor(now);
  if (retention_ == Duration::max()) return;
  const Instant expires_at = reach_.expires_at();
  if (now >= expires_at && writes_.empty()) poll_ring();
  ports_.loop.run_at(expiry_,
                     std::min(now + retention_ / ring_files, now < expires_at ? expires_at : now + block_age_max));
}

void Recorder::stop_if_full() {
  if (!is_recording_ || file_bytes_ + writer_.block_bytes() + anchor_bytes_ < bytes_max_) return;
  flush("full");
  stop("--engine=memory is recorded only until --trace-size is reached");
}

void Recorder::stop(std::string reason) {
  is_recording_ = false;
  ports_.log.log({{LogLevel::warn, "the flight recorder stops", {{"reason", std::move(reason)}}}});
}

bool Recorder::wants_anchor(Instant now) const {
  if (!is_recording_) return writes_.empty() && now >= resumes_at_;
  const mvcc::Store& store = replica_.store();
  std::uint64_t full_bytes = std::min(bytes_max_ / ring_files, small_file_bytes + 8 * store.encoded_bytes());
  // A base is smallest right after a compaction, so a file may end early there.
  if (is_compacting_) full_bytes /= 2;
  // A store from a snapshot needs its own base, because its values are not in the log.
  return file_bytes_ >= full_bytes + anchor_bytes_ || now >= anchored_at_ + retention_ / ring_files ||
         ring_needs_anchor_ || is_store_replaced_ || !reach_.contains(number_) || can_release_purged();
}

void Recorder::take_anchor(Instant now) {
  ASSERT(replica_.can_be_saved());
  run();
  const Instant began = ports_.loop.now();
  TraceHead head = head_of(replica_);
  head.turns = turns_;
  head.continues = std::exchange(is_recording_, true);
  head.now = now;
  head.wall_now = {ports_.loop.wall_now().unix_nanoseconds - (began - now).nanoseconds()};
  Block anchor = writer_.anchor(replica_);
  if (head.continues) reach_.on_turn(number_, file_bytes_, now - recorded_until_);
  // An empty store needs no records.
  const auto records = head.revision > Revision(1) ? Reach::Records::in_engine : Reach::Records::saved;
  reach_.add({++number_, head, now, records, std::exchange(is_store_replaced_, false)});
  anchored_at_ = recorded_until_ = now;
  first_entry_ = head.first_entry;
  ring_needs_anchor_ = false;
  anchor_bytes_ = anchor.size();
  counts_.anchors_took = counts_.anchors_took + (ports_.loop.now() - began);
  write(std::move(anchor), std::move(head));
  if (!is_recording_) reach_.on_cut(number_, false);
  file_bytes_ = 0;
}

void Recorder::run() {
  if (writer_.size() > 0) write(writer_.take_turns());
}

void Recorder::flush(std::string_view note) {
  run();
  write({BlockKind::note, std::string(note)});
}

void Recorder::finish(std::string_view note, bool is_state_readable) {
  has_worker_ = false;
  if (!inputs_.empty()) writer_.add_unfinished_turn(inputs_, is_state_readable ? state_digest(replica_) : 0);
  flush(note);
  while (!writes_.empty()) {
    if (!writes_.front().has_run) writes_.front().run();
    on_written();
  }
}

void Recorder::write(Block block, std::optional<TraceHead> head) {
  if (!is_recording_) return;
  if (has_worker_ &&
      unwritten_bytes_ > std::min(unwritten_bytes_max, replica_.memory().share(Use::recorder)) + anchor_bytes_)
    return drop("the disk is too slow", overflow_pause);
  file_bytes_ += block.size();
  counts_.bytes += block.size();
  submit(std::move(block), std::move(head));
}

void Recorder::submit(Block block, std::optional<TraceHead> head, std::optional<LogIndex> purged) {
  unwritten_bytes_ += block.size();
  Write& job = writes_.emplace_back(*this, std::move(block));
  job.head = std::move(head);
  job.number = number_;
  job.purged = purged;
  job.wanted = {reach_.first_loadable(), reach_.first_retained(ports_.loop.now()), reach_.last_loadable()};
  if (has_worker_) ports_.worker.submit(job);
}

void Recorder::Write::run() {
  Ring& ring = owner.ring_;
  if (head.has_value()) written = ring.begin_file(number, *head);
  if (written && block.size() > 0) written = ring.append(block);
  kept_up = purged ? ring.purge(*purged, wanted) : ring.keep_up(!block.payloads.empty(), wanted);
  bytes_max = ring.bytes_max();
  ring_bytes = ring.own_bytes();
  needs_anchor = ring.needs_anchor();
  purged_until = ring.purged_until();
  oldest_number = ring.files().empty() ? number + 1 : ring.files().front().number;
  has_run = true;
}

void Recorder::on_written() {
  const Write& job = writes_.front();
  if (!job.written) drop(job.written.error().message(), failure_pause);
  if (!job.purged) {
    warn(job.kept_up);
  } else if (!job.kept_up) {
    ports_.log.log({{LogLevel::error, "failed to purge the trace", {{"error", job.kept_up.error().message()}}}});
  }
  purged_until_ = job.purged_until;
  ring_needs_anchor_ = job.needs_anchor && job.number == number_;
  resize(job.bytes_max);
  const bool had_any = reach_.first_loadable() != UINT64_MAX;
  if (!job.written) reach_.on_cut(job.number, !job.head);
  reach_.on_removed_before(job.oldest_number);
  if (had_any && reach_.first_loadable() == UINT64_MAX) {
    const std::string reason = !job.written                              ? job.written.error().message()
                               : job.wanted.first_retained == UINT64_MAX ? "--trace-retention has passed"
                                                                         : "the ring has no room";
    ports_.log.log({{LogLevel::warn, "the trace has nothing to replay", {{"reason", reason}}}});
  }
  count_reach();
  if (is_recording_ && (!is_reachable_ || can_release_purged())) ports_.loop.run_soon(expiry_);
  bases_.on_ring(job.ring_bytes, bytes_max_);
  if (job.purged && replica_.config().has_engine) bases_.on_purged();
  unwritten_bytes_ -= job.block.size();
  writes_.pop_front();
}

void Recorder::resize(std::uint64_t bytes_max) {
  bytes_max_ = bytes_max;
  if (bytes_max == 0) return drop("the disk is nearly full; the trace is removed", failure_pause);
  if (bytes_max == wanted_bytes_ || std::exchange(has_shrunk_, true)) return;
  ports_.log.log({{LogLevel::warn,
                   "the flight recorder keeps less than --trace-size, because the disk is small or full",
                   {{"bytes", bytes_max}}}});
}

void Recorder::EngineLink::run() {
  port::Files& data = owner.ports_.data;
  const std::string link = storage::path_in(storage::engine_directory, numbered_name(number, engine_link_suffix));
  if (!data.exists(link)) status = data.link(storage::engine_file, link);
}

void Recorder::EngineLink::done() {
  owner.warn(status);
  owner.engine_links_.pop_front();
}

void Recorder::drop(std::string reason, Duration pause) {
  resumes_at_ = ports_.loop.now() + pause;
  if (!std::exchange(is_recording_, false)) return;
  ++counts_.drops;
  ports_.log.log(
      {{LogLevel::warn, "the flight recorder drops turns until its next anchor", {{"reason", std::move(reason)}}}});
}

void Recorder::warn(const port::StorageStatus& status) {
  if (status || std::exchange(last_warning_, status.error().message()) == status.error().message()) return;
  ports_.log.log({{LogLevel::warn, "the trace may be incomplete", {{"error", last_warning_}}}});
}

}  // namespace metastore::recorder
