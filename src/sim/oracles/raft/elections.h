// raft/one-leader-one-log: checks elections, on what members send and write. There is one leader per term, and one vote
// per member and term, also across restarts. An index and a term identify one entry. No later term replaces a committed
// entry (leader completeness). Terms and commit indexes do not fall during a run of a member. Replies about leader
// transfers are true. Source: the safety properties of Raft (Ongaro's thesis, figure 3.2).
#ifndef METASTORE_SIM_ORACLES_RAFT_ELECTIONS_H_
#define METASTORE_SIM_ORACLES_RAFT_ELECTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// A member's reply to a request for a leader transfer.
enum class MoveAnswer : std::uint8_t {
  moved,
  not_leader,
  bad_target,
  gave_up,   ///< The member is still the leader; its target did not take over.
  too_late,  ///< The deadline of the request has passed.
};

/// The state of the replying member at the end of that turn.
struct MoveContext {
  MemberId followed;  ///< The leader that it follows.
  bool is_target_voter = false;
  Duration election_timeout;
};

class ElectionOracle {
 public:
  /// At the end of a turn of `member`.
  std::optional<Violation> on_turn(Instant now, MemberId member, Term term, LogIndex commit, bool is_leader);
  /// `member` sends a message that only the leader of `term` may send. Requires: on_turn() was called for this turn.
  std::optional<Violation> on_order(Instant now, MemberId member, Term term);
  /// `member` writes or sends its vote. A vote for itself need not be sent.
  std::optional<Violation> on_vote(Instant now, MemberId member, Term term, MemberId candidate);
  /// The candidate that got the member's vote in that term; 0 if none did.
  MemberId vote_of(MemberId member, Term term) const {
    const auto vote = votes_.find({member, term});
    return vote == votes_.end() ? MemberId() : vote->second;
  }
  /// A member writes an entry. Equal contents have equal hashes.
  std::optional<Violation> on_entry(Instant now, LogIndex index, Term term, std::uint64_t contents);
  /// A client asks `member` to transfer leadership to `target`. Request ids are unique in one run of a member. Times
  /// are by the member's clock.
  void on_move_asked(Instant now, MemberId member, RequestId id, MemberId target);
  /// The target of such a request, if it has no reply yet.
  std::optional<MemberId> move_of(MemberId member, RequestId id) const;
  /// Requires: on_turn() was called for this turn.
  std::optional<Violation> on_move_answered(Instant now, MemberId member, RequestId id, MoveAnswer answer,
                                            const MoveContext& context);
  /// The member's run is over.
  void on_crash(MemberId member) { lives_.erase(member); }
  /// No member can remember the votes that its disk has lost.
  void on_rollback(MemberId member, Term since) {
    std::erase_if(votes_, [&](const auto& vote) { return vote.first.first == member && vote.first.second >= since; });
  }
  /// A conversion translates the entries.
  void on_converted() { entries_.clear(); }
  /// The lost members may have had terms and entries that the forced one does not know.
  void on_forced() {
    entries_.clear();
    leaders_.clear();
    committed_.clear();
  }

  std::uint64_t leaders() const { return leaders_.size(); }
  std::uint64_t votes() const { return votes_.size(); }
  /// Messages that only leaders may send.
  std::uint64_t orders() const { return orders_; }
  /// How often an entry was written that some log had held before.
  std::uint64_t entries_met_again() const { return entries_met_again_; }
  /// Replies about leader transfers: successful ones, and others.
  std::uint64_t moves_done() const { return moves_done_; }
  std::uint64_t moves_refused() const { return moves_refused_; }

 private:
  LogIndex committed_before(Term term) const;
  void commit(Term term, LogIndex index);

  struct Move {
    MemberId target;
    Instant asked;
    Term asked_in;
    std::uint64_t number = 0;
  };
  struct Life {
    Term term;
    LogIndex commit;
    bool leads = false;
    bool has_led = false;                  ///< At the end of the previous turn.
    std::map<RequestId, Move> moves = {};  ///< Requests without a reply.
    std::uint64_t moves_asked = 0;
  };

  /// "" if the reply can be true.
  std::string objection_to(Instant now, MemberId member, const Life& life, const Move& move, MoveAnswer answer,
                           const MoveContext& context) const;

  std::map<MemberId, Life> lives_;
  std::map<Term, MemberId> leaders_;
  std::map<std::pair<MemberId, Term>, MemberId> votes_;
  std::map<std::pair<LogIndex, Term>, std::uint64_t> entries_;
  /// For each term, the newest index that was committed in it or earlier.
  std::map<Term, LogIndex> committed_;
  std::uint64_t orders_ = 0;
  std::uint64_t entries_met_again_ = 0;
  std::uint64_t moves_done_ = 0;
  std::uint64_t moves_refused_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_ELECTIONS_H_
