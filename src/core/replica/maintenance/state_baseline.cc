#include "core/replica/maintenance/state_baseline.h"

#include <vector>

#include "core/base/overloaded.h"
#include "core/replica/stored/baseline.h"

namespace metastore {

bool StateBaseline::is_log_settled() const {
  const Overloaded changes_baseline{
      [](const kv::AuthRequest& request) { return request.method != kv::Method::authenticate; },
      // The note of a lease must not pass to a new lease with the same id.
      [&](const kv::LeaseGrantRequest& request) { return state_.lessor().exists(LeaseId(request.id)); },
      [](const kv::LeaseCheckpoint&) { return true; },
      [](const kv::MemberAttributes&) { return true; },
      [](const kv::ClusterVersion&) { return true; },
      [](const auto&) { return false; },
  };
  for (LogIndex index = state_.applied_index.next(); index <= state_.raft.last_index(); index = index.next()) {
    const raft::Entry& entry = state_.raft.entry(index);
    if (entry.type != raft::EntryType::normal) return false;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (command.has_value() && visit(changes_baseline, command->body)) return false;
  }
  return true;
}

void StateBaseline::run(Instant now, Effects& effects) {
  const bool is_provisional = state_.members.is_provisional();
  if (!state_.is_leader()) {
    is_wanted_ = false;
    if (!is_provisional || !state_.has_leader() || now < asks_at_) return;
    asks_at_ = now + state_.config.election_timeout;
    return state_.send(state_.raft.leader(), StateHash{state_.raft.term(), LogIndex(), 0});
  }
  if ((!is_wanted_ && !is_provisional) || is_too_large_ || !state_.raft.accepts_proposals()) return;
  // While a snapshot is installed, the log does not continue the applied state.
  if (state_.applied_index < state_.raft.commit_index() || !is_log_settled()) return;
  const Bytes rows = baseline_of(*state_.applier, state_.members);
  is_too_large_ = rows.size() > state_.config.limits.peer_frame_bytes_max / 2;
  if (is_too_large_) {
    return effects.log_lines.push_back({LogLevel::warn,
                                        "converted members compare no hashes and write no archive: users, roles and "
                                        "leases exceed half of the limit peer_frame_bytes_max",
                                        {{"bytes", std::uint64_t{rows.size()}}}});
  }
  state_.propose_as_leader(now,
                           kv::encode_cluster_version(state_.next_proposal_id(), state_.cluster_version, rows.view()));
}

void StateBaseline::take(Instant now, BytesView rows, Effects& effects) {
  if (rows.empty()) return;
  is_wanted_ = false;
  if (state_.members.is_provisional()) {
    effects.log_lines.push_back({LogLevel::info, "took users and members from the leader", {}});
  }
  apply_baseline(rows, *state_.applier, state_.members, now);
}

}  // namespace metastore
