// The consensus of one member as a pure step function: Raft with pre-vote and check-quorum (Ongaro's thesis, chapters
// 3, 4, 6 and 9.6). The words are etcd's. Entries are opaque bytes, except configuration changes.
// It never uses a clock, a disk or a socket: each call brings the time, and Output has everything that is to be done.
//
//   compacted <= applied <= commit <= last        persisted <= last
//
// Invariants: 1. The term and the commit index never fall. 2. A member votes once a term. 3. A message that claims a
// term, a vote or a log position is sent only after on_log_written has confirmed it. Pre-votes are an exception. So are
// a leader's appends: once its term and vote are durable, it sends entries while it writes them (thesis 10.2.1;
// decisions: Sending before the own write).
#ifndef METASTORE_CORE_RAFT_RAFT_H_
#define METASTORE_CORE_RAFT_RAFT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/log_line.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/raft/types.h"

namespace metastore::raft {

struct Config {
  MemberId id;
  std::uint64_t seed = 0;  ///< For the random numbers of election deadlines.
  Duration heartbeat_interval = Duration::milliseconds(100);
  Duration election_timeout = Duration::milliseconds(1000);  ///< T: a deadline is drawn from [T, 1.2 T).
  bool pre_vote = true;
  Limits limits;
  /// The first pre-vote comes after two to four heartbeat intervals. Unlike a vote, it cannot disturb a leader.
  bool advances_first_election = false;
  bool reads_log = false;  ///< The caller executes Output::log_reads.
};

/// The log as it was found at startup. Entries follow `compacted` without a gap.
struct Recovered {
  HardState hard_state;
  Mark compacted;  ///< Empty if the log begins at its first entry.
  std::vector<Entry> entries;
  std::uint64_t unmarked = 0;  ///< The number of entries from the durable log's newest mark to `compacted`.
};

/// A leader's view of another member, for metrics and for decisions about membership.
struct PeerStatus {
  MemberId id;
  LogIndex match_index;         ///< Up to here its log is durable and equals the leader's.
  LogIndex next_index;          ///< The next entry to send.
  Instant heard;                ///< When it last answered in this term; if never, when the leader began to track it.
  bool is_snapshotted = false;  ///< It gets a snapshot, because it needs entries that have left memory.
  bool is_probed = false;       ///< The leader searches for the end of their common log.
  bool is_caught_up = false;    ///< It lacks few committed entries, or only those of the last election timeout.
  bool operator==(const PeerStatus&) const = default;
};

/// What the replica knows of a peer as a successor. The default is neutral.
struct Rating {
  std::uint8_t handicap = 0;  ///< The lower, the better.
  bool keeps_up = false;      ///< Its log lags only by entries in flight.
  Instant expires_at = {};
  METASTORE_FIELDS(handicap, keeps_up, expires_at);
};

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };

/// A ReadIndex result: the reads with this `context` may be served once `index` is applied.
struct ReadReady {
  std::uint64_t context = 0;
  LogIndex index;
  bool operator==(const ReadReady&) const = default;
  METASTORE_FIELDS(context, index);
};

/// The effects of a call. Raft appends to these lists and never clears them.
struct Output {
  std::vector<LogWrite> log_writes;
  std::vector<Envelope> messages;
  std::vector<ReadReady> reads_ready;
  std::vector<std::uint64_t> reads_failed;  ///< Contexts of reads that a change of leader ended.
  std::vector<MemberId> snapshots_wanted;   ///< Peers that cannot catch up from this log. See on_snapshot_opened().
  std::vector<Envelope> snapshots_offered;  ///< SnapshotOffers of the leader that this member needs.
  /// Peers of snapshots_wanted whose last snapshot was in vain, and the index after which they needed entries.
  std::vector<std::pair<MemberId, LogIndex>> snapshots_wasted;
  std::vector<LogRead> log_reads;  ///< Answered by on_log_read().
  std::vector<LogLine> log_lines;
  std::vector<Resignation> resignations;
  // No decision depends on log_lines and resignations.
  METASTORE_FIELDS(log_writes, messages, reads_ready, reads_failed, snapshots_wanted, snapshots_offered,
                   snapshots_wasted, log_reads);
};

std::string describe(Role role);

struct State;

class Raft {
 public:
  Raft(const Config& config, Recovered recovered, Instant now);
  ~Raft();
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  /// Runs elections, heartbeats and check-quorum. Call it at or after wake_at(); an earlier call does nothing.
  void on_woken(Instant now, Output& out);
  /// `M` is one of the alternatives of Message. Ignores SnapshotReply, which the replica handles. Requires: `from` is
  /// another member.
  template <typename M>
  void on_message(Instant now, MemberId from, const M& message, Output& out);
  /// All log writes up to `id` are durable here.
  void on_log_written(Instant now, LogWriteId id, Output& out);
  /// `entries` is empty if the durable log cannot provide them. The peer then needs another snapshot.
  void on_log_read(Instant now, const LogRead& read, std::vector<Entry> entries, Output& out);

  /// Appends an entry of this leader's term. Returns its index.
  /// Errors: no_leader if !accepts_proposals(); too_many_requests for a configuration change if !accepts_changes().
  Result<LogIndex> propose(Instant now, EntryType type, Bytes data, Output& out);
  /// Whether this member leads and is not handing over.
  bool accepts_proposals() const;
  /// Whether it also accepts a configuration change: the last change and an entry of this leader's term are committed.
  bool accepts_changes() const;
  /// Starts a linearizable read (thesis 6.4). A follower asks its leader. The result appears in reads_ready or
  /// reads_failed. Requires: no context repeats, not after a restart either (law 6).
  /// Errors: no_leader if none is known.
  Status<> read_index(Instant now, std::uint64_t context, Output& out);
  /// Writes all entries appended since the last flush as one LogWrite, and sends the messages that are due. The replica
  /// calls it once at the end of a turn, so that a batch of proposals is one write and one message a peer.
  void flush(Instant now, Output& out);

  /// Writes the hard state again, which shows whether the disk works. Does nothing if another write will show that.
  void test_disk(Instant now, Output& out);

  /// The store has everything up to `index`, and a durable checkpoint has everything up to `checkpointed`. Entries up
  /// to `checkpointed` may leave memory (limits.log_entries_kept), and a later mark may replace them in the durable log
  /// (limits.mark_entries, limits.mark_bytes).
  void on_applied(LogIndex index, LogIndex checkpointed, std::uint64_t kept_bytes_max = UINT64_MAX);

  /// Starts a leader transfer (thesis 3.10): the leader accepts no proposals, waits until `to` has its whole log, and
  /// tells it to campaign. If there is no new leader after an election timeout, this member continues to lead and
  /// transferee() is 0 again. Returns false if this member does not lead, or `to` is not another voter.
  bool transfer_leadership(Instant now, MemberId to, Resignation cause, Output& out);
  /// Ends this leadership at once. `successor` is told to campaign, although it may lack entries. This member lets the
  /// others campaign first, because it would win with its longer log. Requires: it leads.
  void step_down(Instant now, MemberId successor, Resignation cause, Output& out);
  /// From now on, this member does not campaign. If it leads, it steps down at once.
  void abstain(Instant now, Output& out);
  /// The best of `candidates` to lead next, or 0 if there is none. See choose_successor() in handover.h.
  MemberId choose_successor(Instant now, const std::vector<MemberId>& candidates) const;
  void rate(Instant now, MemberId peer, const Rating& rating);
  /// The target of the leader transfer that is under way, or 0.
  MemberId transferee() const;
  /// Until then, this leader needs its connection to the member that it has removed last.
  Instant informs_removed_until() const;
  /// The connection to `peer` was refused or reset. If `peer` is its leader, a follower forgets it, and asks for
  /// pre-votes after one to two heartbeat intervals. A leader assumes that the entries in flight to `peer` are lost.
  void on_peer_unreachable(Instant now, MemberId peer, Output& out);
  /// The entries in flight to `peer` may be lost. A leader then probes it again.
  void on_entries_lost(MemberId peer);

  /// A snapshot of the store at `index` is ready for a peer of snapshots_wanted. The entries after it are kept
  /// for that peer (limits.pinned_bytes_max). Returns whether the peer still needs the snapshot.
  bool on_snapshot_opened(MemberId peer, LogIndex index);
  /// With `ok` the peer has the whole snapshot. Without it the transfer failed, or there was no snapshot to send; if
  /// the peer still rejects appends, it appears in snapshots_wanted again.
  void on_snapshot_sent(Instant now, MemberId peer, bool ok);
  /// A snapshot is staged here. Replaces the log by `mark`, in a write of its own. Once that write is durable, the
  /// caller installs the snapshot and calls on_snapshot_installed(). Until then this member votes but does not
  /// campaign, and the caller must not apply entries behind the mark. Returns the write. Returns nothing if the log
  /// already has the entries up to `mark`; the snapshot is then not needed.
  std::optional<LogWriteId> install_snapshot(Instant now, const Mark& mark, Output& out);
  void on_snapshot_installed();

  Instant wake_at() const;
  Role role() const;
  Term term() const;
  MemberId leader() const;           ///< 0 if none is known.
  std::uint64_t campaigns() const;   ///< How often this member has tried to be elected.
  LogIndex compacted_index() const;  ///< The newest entry that has left memory.
  /// The entries after this index can be sent to peers. Those up to compacted_index() are read from disk.
  LogIndex floor_index() const;
  /// The size of the applied entries in memory.
  std::uint64_t applied_bytes() const;
  std::uint64_t unapplied_bytes() const;
  LogIndex commit_index() const;
  LogIndex last_index() const;
  LogIndex persisted_index() const;
  /// Whether a leader has told this follower of committed entries that have not arrived yet.
  bool lacks_committed_entries() const;
  /// The newest log write, unless it is durable.
  std::optional<LogWriteId> unfinished_write() const;
  /// Since when a write waits for a disk that has finished none. Never if the disk is idle.
  Instant disk_busy_since() const;
  HardState hard_state() const;
  const ConfState& conf_state() const;
  /// The index of the newest configuration change in the log.
  LogIndex conf_index() const;
  /// Requires: compacted_index() < index <= last_index().
  const Entry& entry(LogIndex index) const;

  /// Requires: compacted_index() <= index <= last_index().
  Mark mark_at(LogIndex index) const;

  /// The other members of the configuration, by id. Empty unless this member leads.
  std::vector<PeerStatus> peers() const;

  /// Asserts all invariants that hold between two calls. Bounds: O(members + entries in memory).
  void check_invariants() const;

 private:
  std::unique_ptr<State> state_;
  METASTORE_FIELDS(state_);
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_RAFT_H_
