// The members that the peer link knows, with their newest URLs.
//
// A member may move (decisions: Members that move). Pings and pongs report the log index of the newest peer URLs that
// their sender knows. A side with a newer member table responds with its URLs. So a member that was down during a move
// finds the leader, without which its own log cannot advance.
#ifndef METASTORE_NET_PEER_PEER_DIRECTORY_H_
#define METASTORE_NET_PEER_PEER_DIRECTORY_H_

#include "net/peer/peer_codec.h"

namespace metastore::net {

/// What the link tells peers of its replica. The replica's list of peers may also have entries from other sources than
/// its member table, and those are not passed on.
class MemberTable {
 public:
  virtual LogIndex applied_index() const = 0;
  virtual bool has_member(MemberId id) const = 0;
  virtual bool has_voter(MemberId id) const = 0;
  virtual std::uint64_t memory_limit_bytes() const = 0;

 protected:
  ~MemberTable() = default;
};

class PeerDirectory {
 public:
  PeerDirectory(MemberId self, std::vector<std::string> flag_urls) : self_(self), flag_urls_(std::move(flag_urls)) {}

  // The three sources. Those of peers return whether they are taken. members() follows at the next merge().
  void set_peers(std::vector<Peer> peers, const MemberTable* table);
  bool learn(const Roster& roster);
  bool learn(const CommittedUrls& urls);
  void merge();

  /// This member is among them.
  const std::vector<Peer>& members() const { return members_; }
  const std::vector<Peer>& replica_peers() const { return replica_peers_; }
  bool has_news_for(LogIndex known_there) const { return known_there < applied_.index; }
  /// `known_there`: the urls_index that the receiver has reported.
  void attach(std::optional<LogIndex> known_there, Ping& ping) const;

  /// This run has received an append or a reply to one. So the cluster has accepted it as the member, and it stays the
  /// member when its URLs change.
  void on_replicated() { has_replicated_ = true; }
  /// Those of its flags, or those of an update that it has applied.
  const std::vector<std::string>& own_urls() const;
  /// Whether its URLs have changed since on_replicated(), so that peers probably cannot dial it.
  bool is_moving() const { return is_moving_; }
  void on_refused_as_second_run() { is_second_run_ = true; }
  bool is_second_run() const { return is_second_run_; }

 private:
  const std::vector<std::string>& listed_urls() const;

  const MemberId self_;
  const std::vector<std::string> flag_urls_;
  std::vector<Peer> replica_peers_;
  std::vector<Peer> roster_peers_;  ///< They count until the replica knows them.
  std::vector<Peer> members_;
  CommittedUrls applied_;
  CommittedUrls learned_;  ///< From a peer. They count while their index is the higher one.
  bool has_replicated_ = false;
  bool is_moving_ = false;
  bool is_second_run_ = false;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_DIRECTORY_H_
