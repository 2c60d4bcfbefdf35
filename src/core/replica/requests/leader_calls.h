// Requests that only the leader can serve: a lease's remaining time, and keep-alives. A follower forwards them for its
// clients. The leader serves them like client requests and sends the replies back. They change nothing but the end of a
// lease, so a follower may send them again. If a lease has too many keys for a message between members, the follower
// asks for its time alone, and reads the keys from its own state.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LEADER_CALLS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LEADER_CALLS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/variant.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/requests/calls.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class LeaderCalls {
 public:
  struct Call {
    Waiting::Key key = 0;
    kv::Method method = kv::Method::lease_time_to_live;
    Bytes message;
    auth::Caller caller;
    Instant asked_at = {};
    bool leaves_keys_out = false;
    METASTORE_FIELDS(key, method, message, caller, asked_at, leaves_keys_out);
  };

  LeaderCalls(ReplicaState& state, Calls& calls) : state_(state), calls_(calls), last_call_(state.config.id_base()) {}

  /// As a follower: queues the call. It is sent at the end of the turn, or as soon as a leader is known.
  void ask(Call call) { unsent_.push_back(std::move(call)); }
  void send(Instant now, Effects& effects);
  void on_reply(Instant now, const LeaderReply& reply, Effects& effects);

  /// Adds the keys of the lease to `Read::leaders_answer`.
  Bytes with_keys(const Read& read) const;

  /// As the leader: turns the call into a client request for the replica to serve. None if this member does not lead in
  /// the call's term, or if the message is a copy of an earlier one.
  std::optional<ClientRequest> accept(MemberId from, const LeaderCall& call);
  /// Whether the request was made by accept().
  static bool is_from_peer(RequestId id) { return id.value() >> 63 != 0; }
  /// A lease's keys beyond this are left to the member that has asked, where they wait for room.
  std::uint64_t reply_bytes_max() const {
    return std::min(grant_bytes(state_.config.limits), state_.config.limits.peer_frame_bytes_max / 2);
  }
  /// Takes the replies to such requests out of `effects` and sends them to the members that asked.
  void reply_to_peers(Effects& effects);

  void forget_late();
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  void respond(const Call& call, const Bytes& response, Effects& effects);
  void reply(RequestId id, const Variant<Bytes, ErrorCode>& result, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  std::vector<Call> unsent_;
  std::map<std::uint64_t, Call> sent_;  ///< By id, which is the order of sending.
  /// By their former ids. On a slow link, each response arrives after its call was repeated, or its leader lost.
  std::map<std::uint64_t, Call> repeated_;
  std::uint64_t last_call_;
  std::pair<MemberId, Term> asked_;  ///< The leader that received the last calls.
  struct PeerCall {
    MemberId from;
    Term term;
    std::uint64_t id = 0;
    METASTORE_FIELDS(from, term, id);
  };
  std::map<RequestId, PeerCall> peer_calls_;  ///< Calls that were accepted and not answered yet.
  std::uint64_t last_peer_call_ = 0;
  std::map<std::uint64_t, std::uint64_t> newest_of_;  ///< As the leader: the newest call id, by kv::sender_of().
  METASTORE_FIELDS(unsent_, sent_, repeated_, last_call_, asked_, peer_calls_, last_peer_call_, newest_of_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LEADER_CALLS_H_
