// Holds messages back until the log write that they depend on is durable (thesis 3.8; decisions: Sending before the own
// write). It also numbers the log writes. A candidate sends its own vote through here too, so that the vote counts only
// once it is durable.
#ifndef METASTORE_CORE_RAFT_OUTBOX_H_
#define METASTORE_CORE_RAFT_OUTBOX_H_

#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/raft/raft.h"

namespace metastore::raft {

/// Invariants: 1. durable() <= last_write(). 2. Held messages wait for a write after durable().
class Outbox {
 public:
  LogWriteId durable() const { return durable_; }
  LogWriteId last_write() const { return last_write_; }
  /// The write that will contain the changes of the current call.
  LogWriteId next_write() const { return last_write_.next(); }

  /// Emits `envelope` as soon as `write` is durable. Drops it if `held_max` messages are waiting already, as a network
  /// may do.
  void send(Envelope envelope, LogWriteId write, std::uint64_t held_max, Output& out);
  /// Returns next_write() as the number of a write that is emitted now.
  LogWriteId begin_write(Instant now);
  /// All writes up to `id` are durable. Returns the messages that waited for them, in the order they were sent.
  std::vector<Envelope> on_written(Instant now, LogWriteId id);
  /// The time at which the disk counts as stalled if no write finishes before: `timeout` after its last progress.
  Instant stalled_at(Duration timeout) const { return is_idle() ? Instant::never() : progress_at_ + timeout; }

  /// When the disk last finished a write, or began one while it was idle.
  Instant progress_at() const { return progress_at_; }

  void check_invariants() const;

 private:
  struct Held {
    LogWriteId write;
    Envelope envelope;
    METASTORE_FIELDS(write, envelope);
  };
  bool is_idle() const { return durable_ == last_write_; }

  LogWriteId last_write_;
  LogWriteId durable_;
  Instant progress_at_;
  std::vector<Held> held_;
  METASTORE_FIELDS(last_write_, durable_, progress_at_, held_);
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_OUTBOX_H_
