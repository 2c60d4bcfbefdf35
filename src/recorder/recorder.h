// The flight recorder on the loop: it encodes each turn, decides when to take an anchor, and hands blocks to the ring
// on a worker. It never waits for the disk. If the disk is slow or fails, it drops the rest of the file, logs that, and
// begins again at a later anchor. If the disk runs short, it shrinks and at last stops, so that the member can go on.
// A member without an engine has no records for a second anchor. It is recorded from its start until the size is
// reached.
//
// A Defragment call purges the ring, because it is etcd's way to get deleted values off the disk. A new file begins,
// and the files with data from before the last compaction leave, with their bases and links (ring.h).
#ifndef METASTORE_RECORDER_RECORDER_H_
#define METASTORE_RECORDER_RECORDER_H_

#include <deque>

#include "recorder/bases.h"
#include "recorder/block_writer.h"

namespace metastore::recorder {

/// Must outlive the last jobs of both workers: destroy them first.
class Recorder final : public port::Recorder, private port::Task {
 public:
  /// Requires: the replica's configuration has erases_wait, or no engine. A `retention` of 0 has no limit.
  Recorder(const Replica& replica, std::uint64_t bytes_max, Duration retention, const RecorderPorts& ports);
  ~Recorder() override;

  /// Opens the ring and takes the first anchor. Call it before the first turn.
  port::StorageStatus start();
  void begin_turn(std::span<const Input> inputs) override { inputs_ = inputs; }
  void end_turn(Effects& effects) override;
  /// Hands everything to the worker, with a note why.
  void flush(std::string_view note);
  /// Writes everything now, even in the middle of a turn. Requires: the worker was destroyed.
  void finish(std::string_view note, bool is_state_readable);
  const port::RecorderCounts& counts() const override { return counts_; }
  std::uint64_t held_bytes() const override { return unwritten_bytes_ + writer_.block_bytes() + bases_.held_bytes(); }

 private:
  struct Write final : port::Job {
    Write(Recorder& owner_, Block block_) : owner(owner_), block(std::move(block_)) {}
    void run() override;
    void done() override { owner.on_written(); }
    Recorder& owner;
    const Block block;
    std::optional<TraceHead> head;  ///< The block is the anchor of the file `number`.
    std::uint64_t number = 0;
    std::optional<LogIndex> purged;  ///< The job purges the entries up to this one.
    Ring::Wanted wanted;
    bool has_run = false;
    port::StorageStatus written = Done{};
    port::StorageStatus kept_up = Done{};
    std::uint64_t oldest_number = 0;
    std::uint64_t bytes_max = 0;
    std::uint64_t ring_bytes = 0;
    bool needs_anchor = false;
    LogIndex purged_until;
  };
  /// Keeps the engine's file for the anchors up to `number`, before a snapshot replaces it.
  struct EngineLink final : port::Job {
    EngineLink(Recorder& owner_, std::uint64_t number_) : owner(owner_), number(number_) {}
    void run() override;
    void done() override;
    Recorder& owner;
    const std::uint64_t number;
    port::StorageStatus status = Done{};
  };

  /// Takes due anchors and applies the retention, because an idle member may have no turns.
  struct Expiry final : port::Task {
    explicit Expiry(Recorder& owner_) : owner(owner_) {}
    void run() override { owner.expire(); }
    Recorder& owner;
  };

  /// Ends the block.
  void run() override;
  void record(std::span<const Input> inputs, const Effects& effects);
  void follow_snapshots(const Effects& effects);
  void link_engine();
  void purge(Instant now);
  /// Whether the newest file holds a purged segment, and a new anchor would not.
  bool can_release_purged() const;
  void count_reach();
  void expire();
  void stop_if_full();
  bool wants_anchor(Instant now) const;
  void take_anchor(Instant now);
  void write(Block block, std::optional<TraceHead> head = {});
  void submit(Block block, std::optional<TraceHead> head, std::optional<LogIndex> purged = {});
  /// Lets the ring look at the disk and at the retention.
  void poll_ring() { submit({}, {}); }
  void on_written();
  void resize(std::uint64_t bytes_max);
  /// Ends the recording of a member without an engine.
  void stop(std::string reason);
  void drop(std::string reason, Duration pause);
  void warn(const port::StorageStatus& status);

  const Replica& replica_;
  const std::uint64_t wanted_bytes_;
  const Duration retention_;
  std::uint64_t bytes_max_;  ///< As the disk allows. 0: stopped.
  const RecorderPorts ports_;
  Ring ring_;  ///< After start(), only the worker uses it.
  BlockWriter writer_;
  Reach reach_{retention_};
  Bases bases_{replica_, ports_, ring_, reach_, bytes_max_};
  Expiry expiry_{*this};
  std::deque<Write> writes_;
  std::deque<EngineLink> engine_links_;
  Instant recorded_until_;
  std::span<const Input> inputs_;  ///< Empty between turns.
  std::uint64_t turns_ = 0;
  std::uint64_t number_ = 0;      ///< Of the newest file.
  std::uint64_t file_bytes_ = 0;  ///< Its turns and their log entries.
  std::uint64_t anchor_bytes_ = 0;
  std::uint64_t unwritten_bytes_ = 0;
  Instant anchored_at_;
  LogIndex first_entry_;                ///< Of the newest file.
  std::uint64_t last_engine_link_ = 0;  ///< The newest file for which an engine's file was linked.
  Revision compacted_ = mvcc::never_compacted;
  LogIndex compacted_at_;           ///< That compaction is in no later entry. 0 if there is none.
  LogIndex purged_until_;           ///< See Ring.
  bool is_compacting_ = false;      ///< The last checkpoint had erases.
  bool is_reachable_ = true;        ///< A replay can get to the newest turn.
  bool is_store_replaced_ = false;  ///< Since the last anchor.
  bool is_recording_ = false;
  bool ring_needs_anchor_ = false;
  bool has_shrunk_ = false;  ///< That was logged.
  bool has_worker_ = true;
  Instant resumes_at_;
  std::string last_warning_;
  port::RecorderCounts counts_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RECORDER_H_
