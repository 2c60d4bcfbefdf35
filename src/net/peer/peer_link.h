// Sends messages to the other members and receives theirs. It opens two connections to each peer (peer_channel) and
// accepts theirs (peer_acceptor). Received messages go to the inbox; no decision is made here. Pure: it runs on sockets
// and in the simulator.
#ifndef METASTORE_NET_PEER_PEER_LINK_H_
#define METASTORE_NET_PEER_PEER_LINK_H_

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/replica/boundary/peer_messages.h"
#include "net/peer/peer_acceptor.h"
#include "net/peer/peer_channel.h"
#include "net/peer/peer_codec.h"
#include "net/peer/peer_inquiry.h"

namespace metastore::net {

/// What a caller that is unknown here says about itself.
struct Introduction {
  Roster roster;
  TokenHash token = {};  ///< Of its flags.
};

class PeerLink final : public port::PeerExecutor, private port::Task {
 public:
  /// `seed` is for the random backoff.
  PeerLink(const PeerIdentity& self, const Limits& limits, std::uint64_t seed, const PeerPorts& ports,
           PeerFlags flags = {});
  ~PeerLink();
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  /// Takes the connections of every listener on a peer URL. All callers are refused before the first set_peers().
  PeerAcceptor& acceptor() { return acceptor_; }
  void send(std::vector<Envelope> messages) override;
  void set_peers(std::vector<Peer> peers) override;
  void set_reports(const HealthReports& reports) override { context_.health.set_reports(reports); }

  /// Whether messages of every size reach `peer` now, as far as this member can know.
  bool is_connected(MemberId peer) const { return answering(peer) && channel(peer, Lane::bulk)->is_connected(); }
  /// `task` runs soon after either of the next two may have changed. It outlives the link.
  void on_contradiction(port::Task& task) { contradicted_ = &task; }
  /// That of the last caller that was unknown here.
  const std::optional<Introduction>& introduction() const { return introduction_; }
  /// Whether `peer` has answered the last call by refusing this member's data directory.
  bool is_refused_by(MemberId peer) const;
  std::uint64_t held_bytes() const;
  /// See PeerChannel::answering().
  const PeerIdentity* answering(MemberId peer) const;
  const PeerIdentity& self() const { return context_.self; }
  const PeerCounts& counts() const { return context_.counts; }
  /// For metrics: what is queued for each peer and lane.
  std::vector<PeerQueue> queues() const;

  // For the parts of the link.
  using Channels = std::map<std::pair<MemberId, Lane>, std::unique_ptr<PeerChannel>>;
  const Channels& channels() const { return channels_; }
  /// Null if `peer` is unknown or removed.
  PeerChannel* channel(MemberId peer, Lane lane) const;
  /// Makes a ping or pong. `known_there`: the urls_index that the receiver has reported.
  Ping ping(MemberId to, std::uint64_t number, std::optional<LogIndex> known_there);
  void on_ping(MemberId from, const Ping& received);
  void on_called_by(MemberId peer);
  void on_unknown_caller(std::optional<Introduction> introduction);
  void on_contradicted();

 private:
  /// An unknown member has connected. It may have been added while this member was down, and may lead by now. So the
  /// known peers are asked who belongs to the cluster. They may have left for good by now, so the caller sends its
  /// roster too. Also runs when a roster has arrived.
  void run() override;
  void learn(const Roster& roster);
  void connect();

  /// Ends the backoff of the channels to peers that have called.
  struct CallBack final : port::Task {
    explicit CallBack(PeerLink& owner) : link(owner) {}
    void run() override;
    PeerLink& link;
  };

  struct Reconnect final : port::Task {
    explicit Reconnect(PeerLink& owner) : link(owner) {}
    void run() override { link.connect(); }
    PeerLink& link;
  };

  CallBack call_back_{*this};
  Reconnect reconnect_{*this};
  PeerContext context_;
  PeerAcceptor acceptor_{context_};
  Prng prng_;
  port::Task* contradicted_ = nullptr;
  std::set<MemberId> callers_;
  std::map<MemberId, std::uint64_t> memory_limits_;  ///< As the replica knows them.
  std::optional<Introduction> new_introduction_;
  std::optional<Introduction> introduction_;
  std::unique_ptr<PeerInquiry> inquiry_;
  Instant asks_again_at_ = Instant::from_nanoseconds(0);
  Channels channels_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_LINK_H_
