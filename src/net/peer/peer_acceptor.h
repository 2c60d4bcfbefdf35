// Accepts the connections of other members on the peer port. Peers send messages on these connections, and this member
// only answers. Each hello is checked; a refused caller gets a sentence that says why. Any program can connect here, so
// nothing is trusted before the hello: such connections are few, hold little memory, end soon, and are logged at most
// once a minute. Of two runs of one member, the one that answers at the member's URL is admitted.
#ifndef METASTORE_NET_PEER_PEER_ACCEPTOR_H_
#define METASTORE_NET_PEER_PEER_ACCEPTOR_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/peer/peer_channel.h"
#include "net/peer/peer_codec.h"
#include "net/peer/peer_frame.h"

namespace metastore::net {

/// Limits the log lines about refusals. A refusal of a member is logged once, until that member is accepted again.
/// Refusals of other callers are logged at most once a minute, and each caller once.
class RefusalLog {
 public:
  /// Returns nothing if this refusal is not to be logged; otherwise how many were suppressed since the last line.
  std::optional<std::uint64_t> try_log(Instant now, MemberId from, bool is_member, RefusalReason reason);
  void forget(MemberId from);

 private:
  static constexpr std::size_t remembered_max = 64;

  std::set<std::pair<MemberId, RefusalReason>> logged_;
  Instant next_ = Instant::from_nanoseconds(0);
  std::uint64_t suppressed_ = 0;
};

/// Says that `member` does not run on the data directory that `judge` has registered for it.
std::string other_data_sentence(MemberId member, MemberId judge);

class PeerAcceptor final : public port::Acceptor, private port::Task {
 public:
  explicit PeerAcceptor(PeerContext& context);
  ~PeerAcceptor();
  PeerAcceptor(const PeerAcceptor&) = delete;
  PeerAcceptor& operator=(const PeerAcceptor&) = delete;

  void on_accepted(std::unique_ptr<port::Connection> connection) override;
  /// Sends the reversal on a connection that this member has opened, and then treats it as an accepted one. Only
  /// the incarnation of the peer that has asked may use it.
  void reverse(std::unique_ptr<port::Connection> connection, const Reversal& reversal, Incarnation asker);
  /// Connections that begin with a request of HTTP/1 are passed on to `pages`.
  void pass_http_to(port::Acceptor& pages) { pages_ = &pages; }
  /// Accepted connections of members that are no longer in `peers` are refused.
  void set_peers(const std::vector<Peer>& peers);
  /// Whether `peer` has a connection here that it has used within the last peer_silence_ms.
  bool is_admitted(MemberId peer) const;
  /// Compares the callers with the runs that the channels know, and destroys ended connections. That happens in a later
  /// turn, since they may be on the call stack.
  void review_soon() { context_.ports.loop.run_soon(*this); }

 private:
  class IncomingConnection;
  friend class IncomingConnection;

  /// Why the caller is refused; nothing if it is accepted.
  std::optional<Refusal> judge(const Hello& hello) const;
  /// A member without peers wants one roster of a caller's cluster, which may show that it has begun a second cluster.
  bool wants_roster(const Hello& hello) const { return peers_.empty() && hello.from.cluster != introduced_; }
  void admit(const Hello& hello);
  /// The caller has begun to use another connection for this lane. Messages on the former one would come out of order.
  void end_used(const Hello& hello);
  void on_introduced(Roster roster, TokenHash token);
  void on_refused(MemberId from, std::string_view address, const Refusal& refusal);
  void run() override;

  PeerContext& context_;
  port::Acceptor* pages_ = nullptr;
  std::map<MemberId, Peer> peers_;
  ClusterId introduced_;  ///< Of the last caller that has sent its roster.
  RefusalLog refusals_;
  std::vector<std::unique_ptr<IncomingConnection>> connections_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_ACCEPTOR_H_
