// The answers to ranges, deletes and txns that are too large for one reply. All of them share one budget per step;
// unfinished ones take turns in later steps. An answer is sent in chunks, and only while the client reads them. So a
// stalled client holds at most its stream credit, and pins a revision of the store. This class knows neither clients
// nor Raft.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <span>
#include <utility>

#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/answer.h"
#include "core/mvcc/store.h"
#include "core/replica/effects.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

class LargeAnswers {
 public:
  LargeAnswers(const Limits& limits, mvcc::Holds& holds);

  /// Replies at once if the answer is small, or if this step's remaining budget suffices.
  void begin(const mvcc::Store& store, const Asker& asker, kv::Answer answer, Effects& effects);
  /// Continues the answers that can go on, and ends those that are past their deadline. Called at the end of each turn.
  /// While clients are proposing, it does little and rests at times, so that their next proposals wait less.
  void run(const mvcc::Store& store, Instant now, Instant proposed_at, Effects& effects);
  /// While paused, only small answers are sent.
  void pause(bool is_on) { is_paused_ = is_on; }
  bool is_paused() const { return is_paused_; }

  /// The values that the answer has waited for are in memory.
  void on_fetched(const mvcc::Store& store, RequestId id, Effects& effects);
  void drained(RequestId id, std::uint64_t bytes);
  /// Forgets the answer, if there is one with this id.
  void close(RequestId id);
  /// Ends the answer with deadline_exceeded. False if there is none with this id.
  bool cancel(RequestId id, Effects& effects);
  /// Ends all answers, because the store that they read is about to be replaced.
  void end_all(ErrorCode error, Effects& effects);

  /// The oldest revision that must stay pinned in the store.
  Revision pinned() const { return pins_.empty() ? mvcc::unpinned : pins_.begin()->first; }
  /// Ends the answers that pin an older revision.
  void end_before(Revision revision, Effects& effects);

  /// Requires: run() was the last call.
  Instant wake_at() const;
  std::size_t size() const { return answers_.size(); }
  /// How many of them answer proposals.
  std::size_t of_proposals() const { return of_proposals_; }
  void check_invariants() const;

 private:
  struct Sending {
    Asker asker;
    kv::Answer answer;
    std::uint64_t held_bytes = 0;
    std::uint64_t undrained_bytes = 0;
    bool is_ready = false;   ///< It is in `ready_`.
    bool has_begun = false;  ///< A part of the response was sent.
    bool is_small = false;   ///< It only waits for its values, and is then sent at once.

    mvcc::Holder holder() const {
      return {is_small ? mvcc::Holder::Kind::small_answer : mvcc::Holder::Kind::answer, asker.id.value()};
    }
    METASTORE_FIELDS(asker, answer, held_bytes, undrained_bytes, is_ready, has_begun, is_small);
  };
  using Found = absl::btree_map<RequestId, Sending>::iterator;

  /// Reads up to `keys` keys, as far as the budget allows. Returns false if the answer has ended.
  bool advance(Found found, const mvcc::Store& store, std::uint64_t keys, Effects& effects);
  /// Whether the values of the next part are in memory. If not, it holds all that its credit lets it send.
  bool has_values(const Sending& sending, const mvcc::Store& store, std::uint64_t keys, std::uint64_t bytes);
  /// Whether it times out while it waits for values.   Requires: it is measured.
  static bool is_timed(const Sending& sending);
  void hold(const Sending& sending, std::span<const mvcc::Record> records);
  void send(Found found, kv::Answer::Part part, Effects& effects);
  void end(Found found, std::optional<ErrorCode> error, Effects& effects);
  void forget(Found found);
  void count_held(Sending& sending, std::uint64_t bytes);
  bool can_go_on() const { return !ready_.empty() && !is_paused_; }
  /// What an answer may have under way.
  std::uint64_t credit_bytes() const;
  bool has_credit(const Sending& sending) const;
  void make_ready(Found found);

  const Limits limits_;
  mvcc::Holds& holds_;
  const std::uint64_t chunk_bytes_;  ///< The approximate size of a chunk.
  absl::btree_map<RequestId, Sending> answers_;
  std::deque<RequestId> ready_;  ///< In the order of their turns. Some may have ended meanwhile.
  absl::btree_set<std::pair<Revision, RequestId>> pins_;  ///< The revision that each answer pins.
  Deadlines<RequestId> deadlines_;                        ///< Of clients, and timeouts; see is_timed().
  std::size_t of_proposals_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::uint64_t undrained_bytes_ = 0;
  std::uint64_t keys_left_;   ///< In this step.
  std::uint64_t bytes_left_;  ///< In this step.
  bool is_paused_ = false;
  Instant rests_until_;
  METASTORE_FIELDS(answers_, ready_, pins_, deadlines_, of_proposals_, held_bytes_, undrained_bytes_, keys_left_,
                   bytes_left_, is_paused_, rests_until_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_
