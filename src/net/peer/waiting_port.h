// The peer port of a process that has not started a member yet. It answers inquiries and hellos with a
// welcome of incarnation 0, which no member has. To the member that has dialed it, that welcome is the request to take
// a member's place. It must never let a message of Raft pass.
#ifndef METASTORE_NET_PEER_WAITING_PORT_H_
#define METASTORE_NET_PEER_WAITING_PORT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/peer/peer_codec.h"

namespace metastore::net {

class WaitingPort final : public port::Acceptor {
 public:
  /// A member of this cluster at this process's URL.
  using Place = std::pair<ClusterId, MemberId>;
  /// A call of a member. It ends with a roster, or with the verdict on a request.
  struct Call {
    Hello hello;
    TokenHash token = {};
    std::optional<Roster> roster = {};
    DataId data_id = {};  ///< That of the request.
    std::optional<RejoinVerdict> verdict = {};
  };

  /// `told` runs soon after a call has ended. It and the loop outlive the port.
  WaitingPort(port::Loop& loop, const Limits& limits, port::Task& told);
  ~WaitingPort();
  WaitingPort(const WaitingPort&) = delete;
  WaitingPort& operator=(const WaitingPort&) = delete;

  void on_accepted(std::unique_ptr<port::Connection> connection) override;
  /// The answer to inquiries. Its data id is that of the requests too.
  void answer_as(const PeerIdentity& identity) { self_ = identity; }
  /// Asks for these places from now on. Callers of any other member are asked for their roster, because a name may lead
  /// here by mistake.
  void ask_for(std::set<Place> places) { places_ = std::move(places); }
  std::vector<Call> take_calls() { return std::exchange(calls_, {}); }

 private:
  class Caller;

  port::Loop& loop_;
  const Duration patience_;
  port::Task& told_;
  PeerIdentity self_;
  std::set<Place> places_;
  std::vector<Call> calls_;
  std::vector<std::unique_ptr<Caller>> callers_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_WAITING_PORT_H_
