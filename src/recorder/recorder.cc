#include "recorder/recorder.h"

#include <algorithm>
#include <utility>

#include "storage/packed_size.h"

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
/// Erases fill the ring when there is one for so many bytes of the memory limit. They then take about a 64th of the
/// memory, and a start that frees their records again takes about three eighths.
constexpr std::uint64_t memory_bytes_an_erase = 256;
/// A small record counts as so many bytes, because erases leave the engine's pages partly empty.
constexpr std::uint64_t erase_weight_min = 320;

}  // namespace

Recorder::Recorder(const Replica& replica, std::uint64_t bytes_max, const RecorderPorts& ports)
    : replica_(replica),
      wanted_bytes_(bytes_max),
      bytes_max_(bytes_max),
      ports_(ports),
      ring_(ports.files, ports.data, bytes_max),
      writer_(replica.config().has_engine ? &replica.raft() : nullptr) {
  ASSERT(replica.config().erases_wait == replica.config().has_engine);
}

port::StorageStatus Recorder::start() {
  if (const auto status = ring_.open(replica_.config().data_id); !status) return status;
  number_ = ring_.last_number();
  former_log_end_ = replica_.raft().last_index();
  oldest_compaction_ = ring_.oldest_compaction();
  take_anchor(ports_.loop.now());
  return Done{};
}

void Recorder::end_turn(Effects& effects) {
  const std::span<const Input> inputs = std::exchange(inputs_, {});
  const Instant now = inputs.front().now;
  ++turns_;
  if (is_recording_) record(inputs, effects);
  if (!replica_.config().has_engine) return stop_if_full();
  keep_records(effects);
  if (!wants_anchor(now)) return;
  if (bytes_max_ == 0) {
    // An empty ring drops the block, and only looks at the disk.
    resumes_at_ = now + failure_pause;
    return submit({BlockKind::note}, {});
  }
  if (replica_.can_be_saved()) return take_anchor(now);
  if (is_recording_ && file_bytes_ > bytes_max_ / 2 + anchor_bytes_) {
    run();
    drop("the file is full, and no anchor can be taken yet; raise --trace-size", Duration());
  }
}

void Recorder::record(std::span<const Input> inputs, const Effects& effects) {
  if (writer_.size() == 0) ports_.loop.run_at(*this, inputs.front().now + block_age_max);
  writer_.add_turn(inputs, effects);
  counts_.events += inputs.size();
  const Duration passed = inputs.front().now - std::exchange(recorded_until_, inputs.front().now);
  if (!stretches_.empty()) {
    stretches_.back().length = stretches_.back().length + passed;
    counts_.replayable = counts_.replayable + passed;
  }
  for (const raft::LogWrite& log_write : effects.log_writes) {
    if (!replica_.config().has_engine) break;
    for (const raft::Entry& entry : log_write.append) file_bytes_ += entry.data.size() + entry_frame_bytes;
  }
  if (writer_.block_bytes() >= block_bytes_max) run();
}

void Recorder::keep_records(Effects& effects) {
  if (former_log_end_.has_value()) {
    former_compaction_ = replica_.store().compact_revision();
    if (replica_.status().applied_index >= *former_log_end_) former_log_end_.reset();
  }
  if (effects.checkpoint.has_value()) {
    const mvcc::Store& store = replica_.store();
    // The ring shrinks as the erases grow, and that lets old erases go. Its last two files need a quarter of the size.
    const Revision unneeded = erases_.weight() >= bytes_max_ / 4 * 3  ? store.freed_revision()
                              : erases_.weight() > bytes_max_ / 8 * 5 ? newest_compaction_
                                                                      : oldest_compaction_;
    // After a start, dbSize promises that Defragment gives back what earlier runs have compacted.
    // It gives back this run's records only under NOSPACE, so that a nightly job does not erase the trace.
    const bool is_full = replica_.applier().alarms().is_raised(kv::AlarmType::nospace);
    const bool gives_back = effects.defragment && (is_full || store.freed_bytes() >= storage::reclaimable_bytes_min);
    const Revision given_back = is_full ? store.freed_revision() : former_compaction_;
    const std::uint64_t erases_max = replica_.memory().limit_bytes() / memory_bytes_an_erase;
    erases_.weigh_each_by(std::max(erase_weight_min, bytes_max_ / std::max<std::uint64_t>(erases_max, 1)));
    erases_.exchange(*effects.checkpoint, store, gives_back ? std::max(unneeded, given_back) : unneeded, gives_back);
    if (effects.defragment) counts_.space.history_bytes = erases_.record_bytes();
    if (effects.defragment && erases_.weight() > 0) {
      ports_.log.log({{LogLevel::info,
                       "defragment keeps compacted records for the flight recorder",
                       {{"kept-bytes", counts_.space.history_bytes}, {"trace-size", wanted_bytes_}}}});
    }
    // A replay needs only its first anchor.
    const auto usable =
        std::ranges::find_if(stretches_, [&](const Stretch& one) { return one.compacted >= erases_.released(); });
    const std::uint64_t first = usable == stretches_.end() ? number_ + 1 : usable->number;
    lose(0, first,
         gives_back ? "Defragment has removed compacted records"
                    : "a compaction has freed more than the trace can hold; raise --trace-size");
  }
  for (const ImageStep& step : effects.image_steps) {
    // Not only when it is installed, because the next start may do that.
    if (step.kind == ImageStep::Kind::last_rows)
      ports_.engine_worker.submit(engine_links_.emplace_back(*this, number_));
    if (step.kind != ImageStep::Kind::install) continue;
    erases_.clear();
    for (Stretch& stretch : stretches_) stretch.compacted = mvcc::unpinned;
  }
}

void Recorder::lose(std::uint64_t begin, std::uint64_t end, std::string_view reason) {
  const auto lost =
      std::erase_if(stretches_, [&](const Stretch& one) { return one.number >= begin && one.number < end; });
  if (lost == 0) return;
  counts_.replayable = Duration();
  for (const Stretch& stretch : stretches_) counts_.replayable = counts_.replayable + stretch.length;
  if (!stretches_.empty()) return;
  counts_.drops += is_recording_;
  ports_.log.log({{LogLevel::warn, "the trace has nothing to replay", {{"reason", std::string(reason)}}}});
}

void Recorder::stop_if_full() {
  if (!is_recording_ || file_bytes_ + writer_.block_bytes() + anchor_bytes_ < bytes_max_) return;
  flush("full");
  is_recording_ = false;
  ports_.log.log({{LogLevel::warn,
                   "the flight recorder stops",
                   {{"reason", std::string("--engine=memory is recorded only until --trace-size is reached")}}}});
}

bool Recorder::wants_anchor(Instant now) const {
  if (!is_recording_) return writes_.empty() && now >= resumes_at_;
  const bool holds_too_much =
      erases_.weight() > bytes_max_ / 8 * 5 && newest_compaction_ < replica_.store().freed_revision();
  return file_bytes_ >= bytes_max_ / ring_files + anchor_bytes_ || holds_too_much || ring_needs_anchor_ ||
         newest_compaction_ < erases_.released();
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
  ++number_;
  stretches_.push_back({number_, head.compacted});
  recorded_until_ = now;
  ring_needs_anchor_ = false;
  newest_compaction_ = head.compacted;
  anchor_bytes_ = anchor.size();
  counts_.anchors_took = counts_.anchors_took + (ports_.loop.now() - began);
  write(std::move(anchor), std::move(head));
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

void Recorder::submit(Block block, std::optional<TraceHead> head) {
  unwritten_bytes_ += block.size();
  Write& job = writes_.emplace_back(*this, std::move(block));
  job.head = std::move(head);
  job.number = number_;
  job.erases_bytes = erases_.weight();
  if (has_worker_) ports_.worker.submit(job);
}

void Recorder::Write::run() {
  Ring& ring = owner.ring_;
  if (head.has_value()) written = ring.begin_file(number, *head);
  if (written) written = ring.append(block);
  kept_up = ring.keep_up(!block.payloads.empty(), erases_bytes);
  bytes_max = ring.bytes_max();
  ring_bytes = ring.own_bytes();
  needs_anchor = ring.needs_anchor();
  oldest_compaction = ring.oldest_compaction();
  oldest_number = ring.oldest_number().value_or(number + 1);
  has_run = true;
}

void Recorder::on_written() {
  const Write& job = writes_.front();
  if (!job.written) drop(job.written.error().message(), failure_pause);
  warn(job.kept_up);
  oldest_compaction_ = job.oldest_compaction;
  ring_needs_anchor_ = job.needs_anchor && job.number == number_;
  counts_.space.ring_bytes = job.ring_bytes;
  resize(job.bytes_max);
  if (!job.written && job.head) lose(job.number, job.number + 1, job.written.error().message());
  lose(0, job.oldest_number, "the ring has no room");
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
