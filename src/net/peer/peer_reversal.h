// Reverses a connection between two members of which only one can dial the other (decisions: Reversed connections).
// The member that cannot dial asks for it in a pong. The other one opens a connection and sends a Reversal. Then the
// first one sends its hello there, and everything goes on as on a connection that it has dialed.
//
// A Reversal presents the caller's URLs, which must be the registered ones. After `member update`, a running member
// presents its new URLs instead of its flags. But it may have been cut off, while another process took over at the new
// URL. So it first needs confirmation that it is still the member: from the peer that asks, or from a majority of the
// other voters if that peer has restarted (tests/model/move.m).
#ifndef METASTORE_NET_PEER_PEER_REVERSAL_H_
#define METASTORE_NET_PEER_PEER_REVERSAL_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/peer/peer_context.h"
#include "net/peer/peer_process.h"

namespace metastore::net {

/// Whether a connection without TLS may be opened to a member with these URLs.
bool allows_plain(const std::vector<std::string>& urls);

/// Why the caller must not get the messages for `registered`; nothing if it may.
std::optional<Refusal> judge_reversal(const Reversal& reversal, const Peer& registered, const PeerProcess& process,
                                      bool is_encrypted);

/// In the member that cannot be dialed: opens the connections for one lane of one peer, and gives them to the acceptor.
class ReversalDialer final : private port::Connector {
 public:
  ReversalDialer(PeerContext& context, MemberId peer, Lane lane) : context_(context), peer_(peer), lane_(lane) {}

  /// Called with each pong of the peer, which runs at `address`.
  void on_pong(const Ping& pong, const PeerAddress& address, Incarnation asker);
  /// Called after the pongs of all peers.
  void dial_if_confirmed();

 private:
  void dial(std::uint64_t urls_hash);
  void on_connected(std::unique_ptr<port::Connection> connection) override;
  /// The peer asks again.
  void on_connect_failed(const port::ConnectError&) override { attempt_.reset(); }

  PeerContext& context_;
  const MemberId peer_;
  const Lane lane_;
  std::unique_ptr<port::ConnectAttempt> attempt_;
  std::optional<Instant> dialed_at_;  ///< None while the peer wants nothing.
  PeerAddress address_;
  Incarnation asker_;
  std::uint64_t urls_hash_ = 0;               ///< What the attempt will present.
  std::map<MemberId, std::uint64_t> probes_;  ///< Of the other voters, while it waits for their confirmation.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_REVERSAL_H_
