// The state of one member's consensus. Only files of this folder use it: raft.cc dispatches to election.cc,
// replication.cc, handover.cc and snapshot.cc, which hold the rules; invariants.cc checks the state.
#ifndef METASTORE_CORE_RAFT_STATE_H_
#define METASTORE_CORE_RAFT_STATE_H_

#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/fields.h"
#include "core/base/prng.h"
#include "core/raft/log.h"
#include "core/raft/membership.h"
#include "core/raft/outbox.h"
#include "core/raft/progress.h"
#include "core/raft/quorum.h"
#include "core/raft/raft.h"
#include "core/raft/read_index.h"

namespace metastore::raft {

/// A leader's view of another member.
struct Peer {
  Progress progress;
  Instant heard;                   ///< When it last answered in this term.
  Instant moved_at = {};           ///< The entries in flight have waited for an acknowledgement since then.
  LogIndex commit_sent;            ///< The newest commit index that was sent to it.
  std::uint64_t round_sent = 0;    ///< The newest ReadIndex round that was sent to it.
  std::uint64_t round_echoed = 0;  ///< The newest ReadIndex round that it has answered.
  bool is_owed = true;             ///< A heartbeat or a probe is due, even without new entries.
  /// Entries after this index are kept for the peer; 0 if none need to be. While a snapshot is being sent, this is
  /// the snapshot's index. Afterwards it is the peer's match index.
  LogIndex snapshot_index = {};
  /// The peer has received a snapshot. If it has not acknowledged its index by then, the snapshot counts as lost.
  Instant snapshot_lost_at = Instant::never();
  LogIndex reading = {};  ///< The first entry of the LogRead that is under way for it, or 0.
  // It catches up in laps (thesis 4.2.1). A lap ends when it has what was committed at the lap's beginning.
  LogIndex lap_end = {};
  std::optional<Instant> lap_began_at = {};
  std::optional<Instant> complete_at = {};  ///< It has all that was committed then.
  METASTORE_FIELDS(progress, heard, moved_at, commit_sent, round_sent, round_echoed, is_owed, snapshot_index,
                   snapshot_lost_at, reading, lap_end, lap_began_at, complete_at);
};

/// A leader transfer that is under way (thesis 3.10).
struct Handover {
  MemberId to;
  Instant ends_at;       ///< When this member gives up and continues to lead.
  bool is_told = false;  ///< TimeoutNow was sent. It is sent again with each heartbeat.
  METASTORE_FIELDS(to, ends_at, is_told);
};

/// A member whose removal this leader has appended, and not yet committed.
struct Departure {
  MemberId member;
  LogIndex next_index;  ///< The first entry that was not sent to it.
  METASTORE_FIELDS(member, next_index);
};

/// The state that exists only while this member leads.
struct Leadership {
  LogIndex first_index;  ///< The first entry of the term. Entries before it are not committed by counting.
  Instant heartbeat_at;
  std::map<MemberId, Peer> peers;
  ReadRounds reads;
  std::optional<Handover> handover;
  LogIndex raced_index;                     ///< Compares this member's disk with the others (see compare_disks).
  Instant raced_at;                         ///< When that entry was sent to all disks.
  Instant overtaken_at = Instant::never();  ///< When the others committed that entry without this member.
  std::optional<Departure> departure;
  Instant informs_removed_until;
  METASTORE_FIELDS(first_index, heartbeat_at, peers, reads, handover, raced_index, raced_at, overtaken_at, departure,
                   informs_removed_until);
};

struct State {
  State(const Config& config_, Recovered recovered, Instant now_);

  const Config config;
  Prng deadlines;
  Instant now;  ///< The time of the current call.

  Role role = Role::follower;
  Term term;
  MemberId vote;
  LogIndex commit;
  MemberId leader;
  LogIndex agreed;         ///< In a follower: up to here the log is known to equal the leader's.
  LogIndex leader_commit;  ///< The leader's commit index. It may be ahead of the entries received.
  Log log;
  Membership membership;

  Outbox outbox;
  LogWriteId vote_write;                      ///< This write makes the term, the vote and an installed mark durable.
  HardState written_hard_state;               ///< The newest one that was written.
  LogIndex marked;                            ///< The index of the newest mark.
  std::uint64_t marked_bytes = 0;             ///< Log::compacted_bytes() at that mark.
  bool owes_release = false;                  ///< Spilled entries have kept segments that the mark covers.
  std::uint64_t kept_bytes_max = UINT64_MAX;  ///< As of the last Raft::on_applied().

  Instant election_deadline;
  Instant voted_at;           ///< When its vote became durable.
  Duration vote_took;         ///< The write of that vote; 0 once a leader is known.
  bool is_outranked = false;  ///< In a candidate: a rival of this term will try again first.
  Instant leader_heard;       ///< In a follower: when `leader` last sent a message.
  /// In a follower: until then, it need not answer a message that only raises the commit index.
  Instant quiet_until;
  std::uint64_t round_answered = 0;    ///< The ReadIndex round in its last answer to a heartbeat.
  std::map<MemberId, bool> votes;      ///< In a candidate: the votes so far.
  std::map<MemberId, bool> pre_votes;  ///< For the next term. Empty unless this member asks for them.
  std::optional<Leadership> leadership;
  std::map<MemberId, Rating> ratings;
  ForwardedReads forwarded_reads;
  bool is_installing = false;   ///< The log begins at the mark of a snapshot that is not yet in the store.
  bool abstains = false;        ///< See Raft::abstain().
  std::uint64_t campaigns = 0;  ///< Attempts to be elected.

  /// Requires: role == Role::leader.
  Leadership& leading() { return *leadership; }
  const ConfState& conf() const { return membership.current(); }
  bool is_only_voter() const;
  /// If this member was the only voter when it appended the change that adds a second one, the change is committed once
  /// it is durable here. The member may have stepped down, or stopped, before it noted that. The new voter may not
  /// start before the change is committed, and without the new voter no leader is elected.
  void commit_added_voter();
  /// The new term and vote become durable with the next write.
  void set_term_and_vote(Term new_term, MemberId new_vote);
  // Only log lines depend on campaigns.
  METASTORE_FIELDS(deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox,
                   vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until,
                   round_answered, votes, leadership, forwarded_reads, is_installing, voted_at, vote_took, is_outranked,
                   pre_votes, owes_release, kept_bytes_max, ratings, abstains);
};

/// Sends `message` once `write` is durable here.
void send(State& state, MemberId to, Message message, LogWriteId write, Output& out);

/// A log field from one of our own types. A member's id becomes text, as etcd prints it.
struct Field : LogField {
  Field(std::string_view key_, Term term) : LogField{key_, term.value()} {}
  Field(std::string_view key_, LogIndex index) : LogField{key_, index.value()} {}
  Field(std::string_view key_, MemberId id) : LogField{key_, describe(id)} {}
  Field(std::string_view key_, std::string text) : LogField{key_, std::move(text)} {}
};

void log_line(Output& out, LogLevel level, std::string_view fact, std::initializer_list<Field> fields);

/// Asserts the invariants 1 to 3 of raft.h and those of each part.
void check_invariants(const State& state);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_STATE_H_
