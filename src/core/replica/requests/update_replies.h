// Holds back the response to `member update` until a quorum has stored the commit of its entry. Otherwise a crash at
// the response could leave a majority that knows only the former URL, and cannot elect a leader (tests/model/move.m).
//
// A follower stores the commit index with the next entries. So the response waits until one more entry is applied,
// which the leader has appended after that commit. That entry changes nothing.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_UPDATE_REPLIES_H_
#define METASTORE_CORE_REPLICA_REQUESTS_UPDATE_REPLIES_H_

#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/requests/proposal_router.h"

namespace metastore {

class UpdateReplies {
 public:
  UpdateReplies(ReplicaState& state, Calls& calls, ProposalRouter& proposals)
      : state_(state), calls_(calls), proposals_(proposals) {}

  void add(Waiting::Key key, Bytes message) { replies_.push_back({key, std::move(message)}); }
  void run(Instant now, Effects& effects);
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  struct Reply {
    Waiting::Key key;
    Bytes message;
    std::optional<Waiting::Key> proposed = {};  ///< The entry that changes nothing, while it is under way.
    Term term = {};                             ///< This member's term, when it proposed that entry.
    LogIndex last_index = {};                   ///< The end of its log at that time.
    METASTORE_FIELDS(key, message, proposed, term, last_index);
  };

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  std::vector<Reply> replies_;
  METASTORE_FIELDS(replies_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_UPDATE_REPLIES_H_
