// A cluster of Raft members in memory, for tests, with simulated disks, network and time. The test decides which
// messages are delivered or lost, which writes finish, which members crash, and when. After every step an oracle checks
// the safety of Raft, from what the members write and send.
#ifndef METASTORE_CORE_RAFT_CLUSTER_TEST_H_
#define METASTORE_CORE_RAFT_CLUSTER_TEST_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/raft/raft.h"

namespace metastore::raft {

/// The disk of a member, as the member would find it after a restart.
struct Disk {
  HardState hard_state;
  Mark mark;
  std::vector<Entry> entries;  ///< From the mark on.

  LogIndex last_index() const { return mark.index.plus(entries.size()); }
  /// Null up to the mark, and behind the last entry.
  const Entry* entry(LogIndex index) const;
  /// Whether the disk has this entry, or a mark at or after its index.
  bool holds(const Entry& entry) const;
  void apply(const LogWrite& write);
};

struct Node {
  Config config;
  Disk durable;
  Disk written;                           ///< `durable` plus the writes under way.
  std::deque<LogWrite> writes;            ///< Writes that are not durable yet.
  std::unique_ptr<Raft> raft;             ///< Null while the member is down.
  std::map<MemberId, Mark> images;        ///< Snapshots that are being sent, by peer.
  std::optional<SnapshotOffer> offered;   ///< The snapshot that is being received.
  std::optional<LogWriteId> installs_at;  ///< Once this write is durable, the snapshot is installed.
  Term term;                              ///< The last one seen, to check that it never falls.
  LogIndex commit;
};

/// The role and state of a member, in one line.
std::string status_text(const Node& node);
/// A member's log in one line, as the term of each entry. [ ] encloses the entries that the member knows to be
/// committed, ( ) those that are not durable yet. `7|` is a mark at index 7.
std::string log_text(const Node& node);

/// Checks the safety of Raft over the whole history of the cluster (thesis figure 3.2).
class Oracle {
 public:
  /// Log matching: an index and a term identify one entry and its predecessor. No leader replaces its own entries.
  void on_write(const Node& node, const LogWrite& write);
  /// No message claims state that is not durable. A member votes once a term.
  void on_send(const Node& node, const Envelope& envelope);
  /// Election safety, leader completeness and state machine safety. Terms and commit indexes never fall.
  void on_step(Node& node, const std::map<MemberId, Node>& nodes);
  /// The newest index that any member has known to be committed.
  LogIndex committed() const { return LogIndex(committed_.size()); }
  std::size_t terms_led() const { return leaders_.size(); }

 private:
  void on_committed(const Node& node, LogIndex index, const std::map<MemberId, Node>& nodes);

  std::map<std::pair<LogIndex, Term>, std::pair<Bytes, Term>>
      entries_;  ///< The content, and the term of the entry before.
  std::map<Term, MemberId> leaders_;
  std::map<std::pair<MemberId, Term>, MemberId> votes_;
  std::vector<Entry> committed_;
  std::vector<Term> committed_in_;  ///< The term in which a member first committed it.
};

class Cluster {
 public:
  /// Members 1 to `count` have empty disks. Members 1 to `voters` are the first configuration. All members use
  /// `config`, with their own id and seed.
  Cluster(std::uint64_t count, std::uint64_t voters, std::uint64_t seed, const Config& config);

  Instant now;
  std::map<MemberId, Node> nodes;
  std::vector<Envelope> network;  ///< Messages that are neither delivered nor lost yet.
  std::vector<std::pair<MemberId, LogLine>> log_lines;
  std::vector<std::pair<MemberId, ReadReady>> reads_ready;
  std::vector<std::pair<MemberId, std::uint64_t>> reads_failed;
  std::vector<std::pair<MemberId, LogWrite>> writes_begun;  ///< For transcripts.

  Node& node(MemberId id) { return nodes.at(id); }
  bool is_up(MemberId id) const { return nodes.at(id).raft != nullptr; }
  const Oracle& oracle() const { return oracle_; }

  void wake(MemberId id);
  /// A message to a member that is down is lost.
  void deliver(const Envelope& envelope);
  /// The oldest `count` writes under way become durable.
  void write(MemberId id, std::size_t count);
  bool propose(MemberId id, std::string_view data);
  bool propose(MemberId id, EntryType type, Bytes data);
  bool read(MemberId id, std::uint64_t context);
  bool transfer(MemberId from, MemberId to);
  void unreachable(MemberId id, MemberId peer);
  /// Ends the transfer of the snapshot that `from` opened for `to`. It succeeds if `is_whole`, and if `to` has accepted
  /// it.
  void end_image(MemberId from, MemberId to, bool is_whole);
  /// The oldest `surviving` writes under way still reach the disk.
  void crash(MemberId id, std::size_t surviving);
  void restart(MemberId id);
  /// Gives a member that is down another disk.
  void replace_disk(MemberId id, Disk disk);
  /// Whether all members of the configuration, without `except`, follow one leader and have its log, committed and
  /// durable.
  bool is_settled(const std::set<MemberId>& except = {}) const;
  void check_invariants() const;

 private:
  void end_step(Node& node, Output& out);
  void open_image(Node& node, MemberId peer);

  ConfState conf_;
  Oracle oracle_;
  std::uint64_t images_ = 0;
  std::map<std::uint64_t, LogIndex> read_floor_;  ///< The lowest index at which each read may be served, by context.
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_CLUSTER_TEST_H_
