// Decides which long answer goes on, and when. Lists, large revisions, blocked watchers, backups and hashes are
// cursors: each produces only when it is granted. Connections take turns by deficit round-robin, and so do the cursors
// of one connection. A grant needs credit: of the stream, of its connection, and of the memory for all answers. While
// that memory is short, a connection whose next answer has not begun is deferred (docs/internals/backpressure.md).
// Source: Shreedhar and Varghese, "Efficient fair queuing using deficit round-robin".
#ifndef METASTORE_CORE_BASE_SCHEDULER_H_
#define METASTORE_CORE_BASE_SCHEDULER_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/base/memory.h"
#include "core/base/tagged.h"
#include "core/base/wait_queue.h"
#include "core/base/work.h"

namespace metastore {

/// An answer up to this size needs no credit. Its open call is charged as much.
inline constexpr std::uint64_t small_answer_bytes = 2'048;

/// What a cursor produces for one grant. A larger record is produced whole, and counts against later grants.
inline std::uint64_t grant_bytes(const Limits& limits) {
  return std::min({limits.range_chunk_bytes, limits.range_bytes_a_step, limits.stream_credit_bytes});
}

/// The gateway returns the credit of a stream with small messages only from this amount on.
inline std::uint64_t credit_step_bytes(const Limits& limits) { return grant_bytes(limits) / 4; }

/// The state of one long answer. Its producer keeps it.
struct Cursor {
  std::uint64_t connection = 0;
  std::uint64_t undrained_bytes = 0;  ///< Sent, and not yet taken by the connection.
  std::uint64_t ticket = 0;           ///< Of its last place in the queue.
  std::uint64_t promised_bytes = 0;   ///< See Scheduler::promise().

  void on_drained(std::uint64_t bytes) { undrained_bytes = left_of(undrained_bytes, bytes); }
  METASTORE_FIELDS(connection, undrained_bytes, ticket, promised_bytes);
};

struct Grant {
  enum class Of : std::uint8_t { answer, watch, backup, hash, whole_read };
  Of of = Of::answer;
  RequestId id;
  bool is_first = false;          ///< Its answer has not begun, and may have more than one piece.
  std::uint64_t whole_bytes = 0;  ///< Of an answer that is built at once. It needs room for all of them.
  METASTORE_FIELDS(of, id, is_first, whole_bytes);
};

class Scheduler {
 public:
  /// Both outlive this.
  Scheduler(const Limits& limits, const Memory& memory) : limits_(limits), memory_(memory) {}

  std::uint64_t grant_bytes() const { return metastore::grant_bytes(limits_); }
  /// What a new answer may produce before it queues. It is 0 if older ones of its connection wait.
  std::uint64_t first_grant_bytes(std::uint64_t connection) const;
  /// The largest reply that may be made without a cursor.
  std::uint64_t reply_bytes_max(std::uint64_t connection) const;
  /// What the stream may have under way.
  std::uint64_t window_bytes() const {
    return std::clamp(level().window(), grant_bytes(), limits_.stream_credit_bytes);
  }
  /// For an answer that has not begun.
  bool has_credit(std::uint64_t connection) const { return !is_short() && may_take_turns(connection); }
  /// For an answer that has begun.
  bool has_credit(const Cursor& cursor) const {
    return cursor.undrained_bytes < window_bytes() && has_room() && may_take_turns(cursor.connection);
  }
  bool has_credit_for_events(const Cursor& cursor) const;
  /// Promises do not count here. Their fetches may wait for the values that a begun answer holds, so it must go on.
  bool has_room() const { return memory_.charged(Use::answers) + made_bytes_ < memory_.budget(Use::answers); }

  bool is_short_of_memory() const { return is_short() || !full_.empty(); }
  bool has_deferred() const { return !deferred_.empty(); }
  /// `has_lagging`: watchers lack events, and their streams can take them.
  Demand demand(bool has_lagging) const;

  void set_full(std::uint64_t connection, bool is_full);
  const absl::btree_set<std::uint64_t>& full() const { return full_; }

  /// Queues the cursor for one grant, unless its window is used up. Then it must ask again when it has drained.
  void ask(Cursor& cursor, Grant grant);
  void withdraw(const Cursor& cursor);
  const auto& queue() const { return queue_; }
  bool is_queued(const Cursor& cursor) const { return queue_.contains({cursor.connection, cursor.ticket}); }
  /// `shared_bytes` of the `bytes` were counted for another stream.
  void on_sent(Cursor& cursor, std::uint64_t bytes, std::uint64_t shared_bytes = 0) {
    cursor.undrained_bytes += bytes;
    made_bytes_ += bytes - shared_bytes;
  }
  /// A whole answer is made. Its bytes are the step's work too.
  void on_made(std::uint64_t connection, std::uint64_t bytes) {
    made_bytes_ += bytes;
    charge(connection, bytes);
  }
  /// An answer that has not begun waits for values of this size from the disk. They count at once. Otherwise all
  /// deferred answers would fetch their values for the room of one.
  void promise(Cursor& cursor, std::uint64_t bytes) {
    replace_part(promised_bytes_, std::exchange(cursor.promised_bytes, bytes), bytes);
  }
  std::uint64_t promised_bytes() const { return promised_bytes_; }
  /// Its values have come. Returns what it may produce now.
  std::uint64_t redeem(Cursor& cursor);
  /// Counts work, in bytes of answers, against this step and the connection's share.
  void charge(std::uint64_t connection, std::uint64_t work_bytes);
  /// Notes for the accounting which call has caused work.
  void report(Work work) {
    if (work.bytes >= Work::bytes_min) reports_.push_back(work);
  }
  /// Called at the end of each turn.
  std::vector<Work> take_reports() { return std::exchange(reports_, {}); }

  /// The next grant of this step. None ends the step.
  std::optional<Grant> next();
  bool has_more() const { return (!round_.empty() && has_room()) || (has_deferred() && !is_short()); }

  /// What has happened to the deferred connections.
  struct Deferrals {
    std::vector<std::uint64_t> added;
    bool has_admitted = false;  ///< One of them has got its turn.
  };
  /// Called after each step.
  Deferrals take_deferrals() { return std::exchange(deferrals_, {}); }
  /// The deferred connections take turns again. Returns their answers that have not begun.
  std::vector<RequestId> end_deferrals();

 private:
  PoolLevel level() const {
    return {memory_.budget(Use::answers), memory_.charged(Use::answers) + made_bytes_ + promised_bytes_};
  }
  /// The room that an answer needs to begin. New ones leave what a deferred one waits for.
  std::uint64_t room_to_begin(std::uint64_t whole_bytes = 0) const;
  bool is_short(std::uint64_t whole_bytes = 0) const { return level().room() < room_to_begin(whole_bytes); }
  bool may_take_turns(std::uint64_t connection) const {
    return !full_.contains(connection) && !deferred_.contains(connection);
  }
  void join_round(std::uint64_t connection);

  const Limits& limits_;
  const Memory& memory_;
  absl::btree_map<std::pair<std::uint64_t, std::uint64_t>, Grant> queue_;  ///< By connection and ticket.
  absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> drained_;       ///< Those of them whose clients wait.
  std::uint64_t last_ticket_ = 0;
  std::deque<std::uint64_t> round_;
  WaitQueue deferred_;
  /// By each connection that is in the round or deferred, since its last turn began.
  absl::btree_map<std::uint64_t, std::uint64_t> spent_;
  absl::btree_set<std::uint64_t> full_;
  std::uint64_t promised_bytes_ = 0;
  std::uint64_t deferred_bytes_ = 0;  ///< The largest whole answer that was deferred since one got its turn.
  // Of this step. The host reports what was made before the next one.
  std::uint64_t made_bytes_ = 0;
  std::uint64_t work_bytes_ = 0;
  bool has_granted_ = false;
  Deferrals deferrals_;
  std::vector<Work> reports_;
  // Empty whenever a replica can be saved: deferrals_ and reports_.
  METASTORE_FIELDS(queue_, last_ticket_, round_, spent_, full_, made_bytes_, work_bytes_, has_granted_, deferred_,
                   promised_bytes_, drained_, deferred_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_SCHEDULER_H_
