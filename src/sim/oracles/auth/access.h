// auth/exact-permissions: each request is permitted or denied as the model says. The model follows the log, and each
// entry must end as it says at exactly that index. The answer to a call must be the model's at some moment while the
// call was open: in the order of the log, or, for calls that a member serves by itself, by what that member had
// applied. Tokens hold until they are revoked, expire or are lost, and no longer. No input holds a password.
#ifndef METASTORE_SIM_ORACLES_AUTH_ACCESS_H_
#define METASTORE_SIM_ORACLES_AUTH_ACCESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/applier.h"
#include "core/replica/replica.h"
#include "sim/oracles/auth/watch_access.h"
#include "sim/oracles/models/access_model.h"
#include "sim/world/counts.h"

namespace metastore::sim {

/// Every simulated password begins with this.
inline constexpr std::string_view password_mark = "password:";

class AccessOracle {
 public:
  explicit AccessOracle(Duration token_ttl) : token_ttl_(token_ttl) {}

  void on_boot(std::uint64_t machine) { machines_[machine] = {.lost_up_to = applied_}; }
  /// Before the replica steps the input.
  void on_input(std::uint64_t machine, const Input& input, const Replica& replica);
  /// `now` is by the member's clock.
  void on_effects(std::uint64_t machine, Instant now, const Effects& effects, const Replica& replica);

  /// The first thing that was wrong; empty if nothing was.
  const std::string& complaint() const { return complaint_; }
  bool was_denied(LogIndex entry) const { return denied_entries_.contains(entry); }
  void count(Counts& counts) const;

 private:
  struct Call {
    kv::Method method;
    auth::Caller caller;
    std::optional<Wish> wish = {};           ///< None until a stream has its request, and for root's certificate.
    std::vector<Principal> principals = {};  ///< Empty if its token is bad for certain.
    std::set<Ruling> rulings = {};
  };
  struct TokenUse {
    Instant earliest;  ///< The member has not issued the token before this.
    Instant latest;    ///< Only open calls may have used it since then.
  };
  struct View {
    LogIndex lost_up_to;  ///< Tokens of these entries may be lost by a restart or a snapshot.
    std::map<LogIndex, LogIndex> skipped =
        {};  ///< Snapshots may have skipped the entries after each key, up to its value.
    LogIndex applied = {};
    std::map<RequestId, Call> calls = {};
    std::map<std::uint64_t, TokenUse> tokens = {};  ///< By the index of their entries.
    WatchAccess watches = {};
    std::set<RequestId> watch_streams = {};
    bool is_stopping = false;
  };

  const AccessModel& model_at(LogIndex index) const { return std::prev(models_.upper_bound(index))->second.model; }
  void follow(const raft::Entry& entry);
  void begin(View& view, Call& call, Instant now, BytesView message, const Replica& replica);
  static void consider(Call& call, const AccessModel& model, const lease::Lessor& leases);
  /// `answer`: none if the call succeeded.
  void end(View& view, RequestId id, Instant now, Ruling answer);
  /// The member has permitted a watch, at the earliest when it had applied `applied`.
  void follow_watch(View& view, RequestId id, Instant now, LogIndex applied);
  void check_watch_end(View& view, const StreamEnd& ended, const Replica& replica);
  /// Whether the password has changed since the login, or a member may not know that it has not.
  bool may_be_outdated(const Principal& principal) const;
  bool may_be_bad(const View& view, const auth::Caller& caller, Instant now) const;
  void complain(std::string what);

  const Duration token_ttl_;
  LogIndex applied_;  ///< By any member.
  AccessSteps models_ = {{LogIndex(), {}}};
  kv::Applier applier_;  ///< Shows the outcome of each single entry, and the keys of leases after it.
  std::set<LogIndex> denied_entries_;
  std::map<std::uint64_t, View> machines_;
  std::map<Ruling, std::uint64_t> answers_;
  std::uint64_t watches_ended_ = 0;
  std::string complaint_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_AUTH_ACCESS_H_
