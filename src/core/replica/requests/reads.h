// The stages of a read. Linearizable reads are gathered during a turn and confirmed together by one ReadIndex round.
// They are ready once the confirmed index is applied (Ongaro's thesis, 6.4). Ready reads are served in order, within
// the budget of a step. This class knows neither Raft nor the store; the replica moves reads from stage to stage.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_READS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_READS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/auth/caller.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/request.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

struct Read {
  Waiting::Key key = 0;
  kv::Request request;
  auth::Caller caller = {};
  bool is_barrier = false;    ///< Nothing is read: a held call waits for this (see Admissions).
  Bytes leaders_answer = {};  ///< To a time to live. Only the keys are read here (see LeaderCalls).
  bool is_fast = false;       ///< A keep-alive that need not wait until the committed entries are applied.
  METASTORE_FIELDS(key, request, caller, is_barrier, leaders_answer, is_fast);
};

class Reads {
 public:
  /// Contexts follow `id_base`, so that answers to another run of this member are ignored (law 6).
  explicit Reads(std::uint64_t id_base) : last_context_(id_base) {}

  void gather(Read read) { gathered_.push_back(std::move(read)); }
  bool has_gathered() const { return !gathered_.empty(); }
  /// Makes a round of the gathered reads. Returns its context, which identifies the round.
  std::uint64_t begin_round();
  /// The reads of the round may be served once `index` is applied. An unknown context is ignored.
  void confirm(std::uint64_t context, LogIndex index);
  /// The leader is lost and will not confirm the open rounds, so their reads are gathered again.
  void regather();
  /// For status pages: the contexts up to which all rounds are begun, confirmed, and taken out.
  std::uint64_t begun() const { return last_context_; }
  std::uint64_t confirmed() const;
  std::uint64_t taken() const { return rounds_.empty() ? last_context_ : rounds_.front().context - 1; }
  /// Takes out the confirmed reads that may be served once `applied` is applied.
  std::vector<Read> take_ready(LogIndex applied);
  /// Offers `take` each confirmed read that still waits for entries, and drops those for which it returns true.
  template <typename Take>
  void take_early(Take&& take) {
    for (Round& round : rounds_) {
      if (round.index.has_value()) std::erase_if(round.reads, take);
    }
  }

  /// Calls `visit(const Read&)` for each read that waits for the leader's confirmation.
  template <typename Visit>
  void visit_unconfirmed(Visit&& visit) const {
    for (const Read& read : gathered_) visit(read);
    for (const Round& round : rounds_) {
      if (round.index.has_value()) continue;
      for (const Read& read : round.reads) visit(read);
    }
  }

  void serve_later(Read read) { ready_.push_back(std::move(read)); }
  bool has_ready() const { return !ready_.empty(); }
  const std::deque<Read>& ready() const { return ready_; }
  /// Takes out the next ready read. Requires: has_ready().
  Read take_next();

  /// A ready read waits for values, until it is resumed.
  void suspend(Read read);
  void resume(Waiting::Key key);
  void resume_all();

  /// Drops reads that have timed out. Ready reads are not searched; they are dropped when their turn comes.
  void forget_late(const Waiting& waiting);

 private:
  struct Round {
    std::uint64_t context = 0;
    std::optional<LogIndex> index;
    std::vector<Read> reads;
    METASTORE_FIELDS(context, index, reads);
  };

  std::uint64_t last_context_;
  std::vector<Read> gathered_;
  std::deque<Round> rounds_;  ///< In the order of their contexts.
  std::deque<Read> ready_;
  std::map<Waiting::Key, Read> suspended_;
  METASTORE_FIELDS(last_context_, gathered_, rounds_, ready_, suspended_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_READS_H_
