// Which process is a peer. Several may claim its id: after a restart or a move, or on a copy of its data directory. The
// one that responds at the peer's URL is the member (tests/model/move.m).
#ifndef METASTORE_NET_PEER_PEER_PROCESS_H_
#define METASTORE_NET_PEER_PEER_PROCESS_H_

#include "net/peer/peer_codec.h"

namespace metastore::net {

class PeerProcess {
 public:
  enum class Route : std::uint8_t { url, former_url, reversed };

  /// Takes the sender of a pong as the member. Returns false if it may run on a copy.
  bool accept(const PeerIdentity& sender, Route route, const Ping& pong) {
    if (route == Route::former_url && !pong.has_replicated) return false;
    if (route == Route::url) dialed_ = sender;
    accepted_ = sender;
    return true;
  }
  bool is_accepted(const PeerIdentity& caller) const { return caller == accepted_; }
  /// Whether a later process has run at the URL.
  bool is_superseded(const PeerIdentity& caller) const {
    return dialed_.run_id.is_known() && caller.run_id != dialed_.run_id && caller.incarnation <= dialed_.incarnation;
  }

 private:
  PeerIdentity dialed_;    ///< The last run that has responded at the URL.
  PeerIdentity accepted_;  ///< The last run that has got the messages.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_PROCESS_H_
