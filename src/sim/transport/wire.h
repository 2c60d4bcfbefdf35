// Converts the simulator's requests to the protobuf messages that clients send, and the replies back. The oracles
// of the history see only the simulator's own types.
#ifndef METASTORE_SIM_TRANSPORT_WIRE_H_
#define METASTORE_SIM_TRANSPORT_WIRE_H_

#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/kv/method.h"
#include "sim/history/operation.h"
#include "sim/history/watch_session.h"
#include "sim/plan/action.h"

namespace metastore::sim {

kv::Method method_of(const Request& request);
std::string encode_request(const Request& request);
/// Decodes `message` as the response to `request`. Returns none if it is not one.
std::optional<Response> decode_response(const Request& request, BytesView message);
/// The same for all messages of a RangeStream, one behind the other.
std::optional<Response> decode_range_stream(BytesView messages);
/// A request about keys or one lease. None for other methods, for damaged bytes, and for a transaction with an empty
/// operation or an unknown kind of comparison.
std::optional<Request> decode_request(kv::Method method, BytesView message);

/// Requests of an operator.
std::string encode_member_add(const std::string& peer_url, bool is_learner);
std::string encode_member_remove(MemberId id);
std::string encode_member_promote(MemberId id);
std::string encode_move_leader(MemberId target);
std::string encode_member_update(MemberId id, const std::string& peer_url);

std::string encode_auth_call(const CallAuth& call);
/// The token in an AuthenticateResponse.
std::string decode_token(BytesView message);

/// Messages on a watch stream.
std::string encode_watch(const WatchSession& session);
std::string encode_watch_cancel(std::int64_t watch_id);
std::string encode_progress_request();
std::optional<WatchMessage> decode_watch_message(BytesView message, WatchedRecords& records);

/// Calls of the Lock and Election services. `own` is the caller's key, with the value that it wants to write.
kv::Method method_of(CallLockService::Kind kind);
std::string encode_lock_call(const CallLockService& call, const KeyValue& own);
struct LockMessage {
  std::int64_t revision = 0;
  std::optional<KeyValue> holder = {};  ///< As far as the response describes one.
};
LockMessage decode_lock_message(CallLockService::Kind kind, BytesView message);

/// A LeaseKeepAliveResponse.
struct KeepAliveMessage {
  std::int64_t revision = 0;
  std::int64_t lease = 0;
  std::int64_t ttl_seconds = 0;
  Term term;  ///< Of the leader that has renewed the lease.
};
std::string encode_keep_alive(std::int64_t lease);
std::optional<KeepAliveMessage> decode_keep_alive(BytesView message);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_WIRE_H_
