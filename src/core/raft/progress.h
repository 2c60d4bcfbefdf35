// Tracks one peer's log for the leader, and says what may be sent next (thesis 10.2.1, pipelining). The names are
// etcd's. It sends nothing itself. A probe has no entries and asks whether the logs agree before next_index. In mode
// `replicate`, entries are sent before earlier ones are acknowledged, up to a window in bytes. A peer that needs
// entries which have left memory gets a snapshot, and only heartbeats meanwhile.
#ifndef METASTORE_CORE_RAFT_PROGRESS_H_
#define METASTORE_CORE_RAFT_PROGRESS_H_

#include <cstdint>
#include <deque>

#include "core/base/fields.h"
#include "core/raft/types.h"

namespace metastore::raft {

/// Invariants: 1. match_index < next_index. 2. match_index never falls. 3. Entries are in flight only in mode
/// `replicate`.
class Progress {
 public:
  enum class Mode : std::uint8_t { probe, replicate, snapshot };

  Progress() = default;
  /// Starts in mode `replicate` at `next`, because the logs of a healthy cluster agree. A wrong guess costs one
  /// rejection.
  explicit Progress(LogIndex next) : next_index_(next) {}

  Mode mode() const { return mode_; }
  LogIndex match_index() const { return match_index_; }
  LogIndex next_index() const { return next_index_; }

  bool has_in_flight() const { return !inflights_.empty(); }
  /// Whether entries may be sent now. If none are in flight, one message of any size may be sent.
  bool can_send_entries(std::uint64_t window_bytes) const {
    return mode_ == Mode::replicate && (inflights_.empty() || inflight_bytes_ < window_bytes);
  }
  /// Entries from next_index to `last` have been sent.
  void on_sent(LogIndex last, std::uint64_t bytes);
  /// Up to `match` the peer's log is durable and equals the leader's.
  void on_accepted(LogIndex match);
  /// The peer's log differs at `rejected`. `hint` is the newest index at which it may agree.
  /// Returns false for a late rejection, which says nothing about next_index.
  bool on_rejected(LogIndex rejected, LogIndex hint);
  /// Entries up to `compacted` have left memory and cannot be sent any more.
  void on_compacted(LogIndex compacted);
  /// Forgets the entries in flight and probes at `next`, or behind match_index if that is higher.
  void probe_from(LogIndex next);
  /// The peer needs entries that have left memory. Ignores its rejections until it accepts an append again.
  void await_snapshot();

  void check_invariants() const;

 private:
  struct Inflight {
    LogIndex last;
    std::uint64_t bytes;
    METASTORE_FIELDS(last, bytes);
  };

  void forget_inflights();

  Mode mode_ = Mode::replicate;
  LogIndex match_index_;
  LogIndex next_index_;
  std::deque<Inflight> inflights_;
  std::uint64_t inflight_bytes_ = 0;
  METASTORE_FIELDS(mode_, match_index_, next_index_, inflights_, inflight_bytes_);
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_PROGRESS_H_
