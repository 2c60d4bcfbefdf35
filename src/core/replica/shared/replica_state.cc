#include "core/replica/shared/replica_state.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/kv/authorization.h"
#include "core/replica/stored/root_set_up.h"

namespace metastore {
namespace {

raft::Config raft_config(const Config& config) {
  return {.id = config.member,
          .seed = config.seed,
          .heartbeat_interval = config.heartbeat_interval,
          .election_timeout = config.election_timeout,
          .pre_vote = config.pre_vote,
          .limits = config.limits,
          .advances_first_election = config.advances_first_election,
          .reads_log = config.has_engine};
}

/// Raises the log's commit index to the checkpoint's entry, since a checkpoint holds only committed entries (law 2).
raft::Recovered recovered_log(Recovered& recovered) {
  if (recovered.image) {
    LogIndex& commit = recovered.log.hard_state.commit;
    commit = std::max(commit, recovered.image->applied.index);
  }
  return std::move(recovered.log);
}

std::string_view version_mark(const ReplicaState& state) {
  if (state.config.root_password_hash.empty()) return {};
  return is_new_cluster(*state.applier, state.members) ? awaits_root_mark : past_root_mark;
}

}  // namespace

ReplicaState::ReplicaState(const Config& config_, Recovered recovered, Instant now)
    : config(config_),
      raft(raft_config(config), recovered_log(recovered), now),
      applier(recovered.image ? std::move(recovered.image->applier)
                              : std::make_unique<kv::Applier>(config.residence())),
      holds(std::min(32 * config.limits.fetch_bytes, Memory(config.limits).reserve())),
      last_proposal_id(config.id_base()) {
  if (recovered.image) {
    members = std::move(recovered.image->members);
    cluster_version = std::move(recovered.image->cluster_version);
    applied_index = recovered.image->applied.index;
    raft.on_applied(applied_index, applied_index);
  }
  lessor().set_note_interval(config.lease_note_interval());
  if (recovered.is_outvoted) {
    standing = Standing::outvoted;
    raft.abstain(now, raft_output);
  }
}

bool ReplicaState::is_learner() const {
  // A leader is always a voter, even if its own member table does not show its promotion yet.
  if (is_leader()) return false;
  const Member* self = members.find(config.member);
  return self != nullptr && self->is_learner;
}

bool ReplicaState::is_published() const {
  const Member* self = members.find(config.member);
  return self != nullptr && self->name == config.name && self->client_urls == config.client_urls &&
         self->data_id == config.data_id && self->version.starts_with(config.version) &&
         std::string_view(self->version).substr(config.version.size()) == version_mark(*this);
}

std::string ReplicaState::version() const { return config.version + std::string(version_mark(*this)); }

std::optional<ErrorCode> ReplicaState::refusal_for_difference(const kv::Request& request,
                                                              const auth::Caller& caller) const {
  using enum kv::Method;
  if (!differs()) return std::nullopt;
  switch (request.method()) {
    case status:
    case hash:
    case hash_kv:
    case member_list:
    case authenticate:
    case auth_status:
      return std::nullopt;
    // Its users may be wrong too. So it changes the cluster only where no other member can.
    case alarm:
      if (get_as<kv::AlarmRequest>(request.body()).action == kv::AlarmAction::get) return std::nullopt;
      return ErrorCode::differs;
    case member_remove:
      if (standing == Standing::tied) return std::nullopt;
      return ErrorCode::not_executed;
    case put:
    case delete_range:
    case txn:
    case compact:
      return ErrorCode::not_executed;
    default:
      // The probe of /livez must pass, because a restart would mend nothing.
      if (caller.kind == auth::Caller::Kind::member && request.consistency() == kv::Consistency::local)
        return std::nullopt;
      return ErrorCode::differs;
  }
}

bool ReplicaState::is_behind(const auth::Caller& caller) const {
  if (caller.kind == auth::Caller::Kind::token) return caller.proven_at > applied_index.value();
  return caller.proven_at != auth::ageless && caller.proven_at > accounts().revision();
}

auth::Caller ReplicaState::identify(Instant now, const auth::Caller& caller) {
  using Kind = auth::Caller::Kind;
  if (caller.kind == Kind::token) {
    expire_tokens(now);
    if (auto user = applier->tokens().use(caller.name.view(), now))
      return {Kind::user, *std::move(user), accounts().revision()};
  } else if (caller.kind != Kind::bad_token && now < caller.expires_at && !accounts().is_outdated(caller)) {
    return caller;
  }
  return {accounts().is_enabled() ? Kind::bad_token : Kind::anonymous};
}

std::optional<ErrorCode> ReplicaState::denial(Instant now, const auth::Caller& caller,
                                              const kv::Request::Body& request) {
  return kv::denial(accounts(), lessor(), identify(now, caller), request);
}

bool ReplicaState::denies_on_arrival(Instant now, const ClientRequest& client) {
  if (!accounts().is_enabled() || !accounts().has_empty_start() || client.method == kv::Method::range) return false;
  const Result<kv::Request> request = kv::decode(client.method, client.message, config.limits);
  return request && denial(now, client.caller, request.value().body()) == ErrorCode::permission_denied;
}

LogIndex ReplicaState::propose_as_leader(Instant now, Bytes command) {
  const Result<LogIndex> index = raft.propose(now, raft::EntryType::normal, std::move(command), raft_output);
  ASSERT(index.ok());
  return index.value();
}

std::vector<Envelope>& ReplicaState::messages() {
  for (raft::Envelope& envelope : raft_output.messages) {
    visit([&](auto& message) { sent.push_back({envelope.from, envelope.to, std::move(message)}); }, envelope.message);
  }
  raft_output.messages.clear();
  return sent;
}

}  // namespace metastore
