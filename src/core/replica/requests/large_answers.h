// The answers to ranges, deletes and txns that are too large for one reply. Each is a cursor, and is sent in chunks.
// So a stalled client holds at most its window, and pins a revision of the store. This class knows neither clients nor
// Raft.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <span>
#include <utility>

#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/scheduler.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/answer.h"
#include "core/mvcc/store.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

class LargeAnswers {
 public:
  LargeAnswers(const Limits& limits, mvcc::Holds& holds, const Memory& memory, Scheduler& scheduler)
      : limits_(limits), holds_(holds), memory_(memory), scheduler_(scheduler) {}

  /// Replies at once if the answer is small, or if its first grant suffices.
  void begin(const mvcc::Store& store, const Asker& asker, kv::Answer answer, Effects& effects);
  /// The answer has got a grant.
  void produce(const mvcc::Store& store, RequestId id, Effects& effects) {
    advance(answers_.find(id), store, scheduler_.grant_bytes(), effects);
  }
  /// Ends the answers that are past their deadline.
  void expire(Instant now, Effects& effects);
  /// The values that the answer has waited for are in memory.
  void on_fetched(const mvcc::Store& store, RequestId id, Effects& effects);
  void drained(RequestId id, std::uint64_t bytes);
  /// Forgets the answer, if there is one with this id.
  void close(RequestId id);
  /// Ends the answer with deadline_exceeded. False if there is none with this id.
  bool cancel(RequestId id, Effects& effects);
  /// Ends an answer that has waited too long for its first grant, unless its request was a write.
  void refuse_for_memory(RequestId id, Effects& effects);
  /// Ends all answers, because the store that they read is about to be replaced.
  void end_all(ErrorCode error, Effects& effects);

  /// The oldest revision that must stay pinned in the store.
  Revision pinned() const { return pins_.empty() ? mvcc::unpinned : pins_.begin()->first; }
  /// Ends the answers that pin an older revision.
  void end_before(Revision revision, Effects& effects);

  Instant wake_at() const { return deadlines_.empty() ? Instant::never() : deadlines_.begin()->first; }
  std::uint64_t held_bytes() const { return held_bytes_; }
  std::size_t size() const { return answers_.size(); }
  bool contains(RequestId id) const { return answers_.contains(id); }
  /// Requires: contains(id).
  const kv::Answer& answer(RequestId id) const { return answers_.find(id)->second.answer; }
  /// How many of them answer proposals.
  std::size_t of_proposals() const { return of_proposals_; }
  void check_invariants() const;

 private:
  struct Sending {
    Asker asker;
    kv::Answer answer;
    Cursor cursor;
    std::uint64_t held_bytes = 0;
    bool has_begun = false;  ///< A part of the response was sent.
    bool is_small = false;   ///< It only waits for its values, and is then sent at once.

    mvcc::Holder holder() const {
      return {is_small ? mvcc::Holder::Kind::small_answer : mvcc::Holder::Kind::answer, asker.id.value()};
    }
    METASTORE_FIELDS(asker, answer, cursor, held_bytes, has_begun, is_small);
  };
  using Found = absl::btree_map<RequestId, Sending>::iterator;

  void advance(Found found, const mvcc::Store& store, std::uint64_t granted_bytes, Effects& effects);
  /// Whether the values of the next part are in memory. If not, it holds all that its credit lets it send.
  bool has_values(Sending& sending, const mvcc::Store& store, std::uint64_t keys, std::uint64_t bytes);
  /// Whether it times out while it waits for values.   Requires: it is measured.
  static bool is_timed(const Sending& sending);
  void hold(const Sending& sending, const mvcc::Store& store, std::span<const mvcc::Record> records);
  void send(Found found, kv::Answer::Part part, Effects& effects);
  void end(Found found, std::optional<ErrorCode> error, Effects& effects);
  void refuse_at(Limit limit, Found found, Effects& effects);
  void forget(Found found);
  void count_held(Sending& sending, std::uint64_t bytes);
  void make_ready(Found found);

  const Limits limits_;
  mvcc::Holds& holds_;
  const Memory& memory_;
  Scheduler& scheduler_;
  absl::btree_map<RequestId, Sending> answers_;
  absl::btree_set<std::pair<Revision, RequestId>> pins_;  ///< The revision that each answer pins.
  Deadlines<RequestId> deadlines_;                        ///< Of clients, and timeouts; see is_timed().
  std::size_t of_proposals_ = 0;
  std::uint64_t held_bytes_ = 0;
  METASTORE_FIELDS(answers_, pins_, deadlines_, of_proposals_, held_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LARGE_ANSWERS_H_
