// Validates each request of a client or another member, and passes it to the part that serves it. Most requests get
// their response at the end of the turn.
#ifndef METASTORE_CORE_REPLICA_ROUTER_H_
#define METASTORE_CORE_REPLICA_ROUTER_H_

#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/requests/trail.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

struct Parts;

class Router {
 public:
  Router(ReplicaState& state, Calls& calls, Parts& parts, std::optional<Trail>& trail)
      : state_(state), calls_(calls), parts_(parts), trail_(trail) {}

  void on_request(Instant now, const ClientRequest& client, Effects& effects);
  void open_stream(Instant now, const StreamOpened& stream, Effects& effects);
  void on_stream_request(Instant now, const StreamRequest& message, Effects& effects);
  void end_requests(const StreamRequestsEnded& end, Effects& effects);
  /// Ends the streams that would not end by themselves, and refuses new ones.
  void stop(Effects& effects);
  void end_endless_streams(Effects& effects);
  bool is_stopping() const { return is_stopping_; }

  /// Continues the held calls that have been admitted.
  void resume(Instant now, Effects& effects);
  bool can_resume() const { return !admitted_.empty(); }
  void take_confirmed_reads();
  void refuse_late(Instant now, Effects& effects);

 private:
  /// Holds the call until this member has caught up (see Admissions). Returns false if it was refused instead.
  bool hold(Instant now, RequestId id, Instant deadline, Effects& effects);
  /// Refuses the call if this member has no memory for it. Returns true then.
  bool turns_away(RequestId id, Effects& effects);
  void admit(Instant now, RequestId id, Effects& effects);
  void dispatch(Instant now, const ClientRequest& client, Effects& effects);
  void propose(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects);
  void submit(Instant now, Proposal&& proposal, bool is_large_txn, Effects& effects);
  /// Whether the txn compares so many keys that it must wait for its turn.
  bool is_large(const kv::TxnRequest* txn) const;
  void change_members(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects);
  void request_watch(Instant now, const StreamRequest& message, Effects& effects);
  void watch_health(const StreamRequest& message, Effects& effects);
  ErrorCode explain_timeout(const Waiting::Expired& expired) const;

  ReplicaState& state_;
  Calls& calls_;
  Parts& parts_;
  std::optional<Trail>& trail_;
  std::vector<Waiting::Key> admitted_;
  bool is_stopping_ = false;
  METASTORE_FIELDS(admitted_, is_stopping_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_ROUTER_H_
