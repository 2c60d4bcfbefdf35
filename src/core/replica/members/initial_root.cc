#include "core/replica/members/initial_root.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/base64.h"
#include "core/kv/auth_messages.h"
#include "core/kv/command.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/root_set_up.h"

namespace metastore {

bool InitialRoot::is_pending() const {
  return !state_.config.root_password_hash.empty() && is_new_cluster(*state_.applier, state_.members);
}

void InitialRoot::run(Instant now, Effects& effects) {
  if (!is_pending() || !state_.has_leader()) return;
  std::string awaited;
  for (const auto& [id, member] : state_.members.all()) {
    if (member.version.ends_with(awaits_root_mark)) continue;
    awaited += (awaited.empty() ? "" : ", ") + (member.name.empty() ? member.peer_urls.front() : member.name) +
               (member.version.empty() ? " (not started)" : " (lacks the flag)");
  }
  if (logs_at_ == Instant::never()) logs_at_ = now + state_.config.election_timeout;
  if (!awaited.empty() && now >= logs_at_) {
    logs_at_ = now + Duration::seconds(10);
    effects.log_lines.push_back({LogLevel::warn,
                                 "serving no clients until all members run with --initial-root-password-file",
                                 {{"awaited", awaited}}});
  }
  const raft::Raft& raft = state_.raft;
  if (!awaited.empty() || !raft.accepts_proposals() || state_.applied_index < raft.last_index()) return;
  if (std::exchange(proposed_in_, raft.term()) != raft.term()) propose(now);
}

void InitialRoot::propose(Instant now) {
  using enum kv::Method;
  const auto append = [&](kv::Method method, const Bytes& request) {
    state_.propose_as_leader(
        now, kv::encode_command(state_.next_proposal_id(), method, request.view(), auth::Caller::user(auth::root)));
  };
  // All these requests have their names in the same fields.
  const auto names = [](BytesView first, BytesView second = {}) {
    return kv::build_message([&](auto& out) {
      out.text(proto::AuthUserGrantRoleRequest::user, first);
      out.text(proto::AuthUserGrantRoleRequest::role, second);
    });
  };
  const std::string encoded = encode_base64(state_.config.root_password_hash);
  append(role_add, names(set_up_role));
  append(user_add, kv::encode_without_password({.method = user_add, .user = auth::root, .hash = encoded}));
  append(role_add, names(auth::root));
  append(user_grant_role, names(auth::root, auth::root));
  append(auth_enable, {});
  append(role_delete, names(set_up_role));
}

}  // namespace metastore
