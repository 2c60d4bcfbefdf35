// The Authenticate RPC. The replica never sees the password: it names the stored hash, and learns whether the password
// matches. A simple token is then issued by a log entry. If users or roles have changed since the check, the check is
// repeated, so that a changed password never gets a token.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LOGINS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LOGINS_H_

#include <map>
#include <string>

#include "core/base/fields.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class Logins {
 public:
  Logins(ReplicaState& state, Calls& calls, ProposalRouter& proposals)
      : state_(state), calls_(calls), proposals_(proposals) {}

  /// Requires: the request `key` still waits, and was confirmed as a linearizable read.
  void begin(Waiting::Key key, BytesView user, Effects& effects);
  void on_checked(Instant now, const PasswordChecked& checked, Effects& effects);
  bool awaits(Waiting::Key key) const { return users_.contains(key); }
  /// The entry that issues the token was the last to be applied. Requires: awaits(key).
  void on_applied(Waiting::Key key, const Result<Bytes>& reply, Effects& effects);
  void forget_late();
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  void check(Waiting::Key key, Effects& effects);
  /// The response has the applied index in place of the token, which is made outside.
  /// The passwords of a member that differs may be wrong, so its token must work at no other member.
  void accept_only_here(Instant now, const PasswordChecked& checked, Effects& effects);
  void accept(Waiting::Key key, Effects& effects);
  void refuse(Waiting::Key key, ErrorCode error, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  std::map<Waiting::Key, std::string> users_;
  METASTORE_FIELDS(users_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LOGINS_H_
