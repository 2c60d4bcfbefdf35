#include "core/replica/members/publication.h"

#include <optional>

#include "core/base/assert.h"
#include "core/base/version.h"
#include "core/kv/command.h"
#include "core/replica/stored/cluster_version.h"
#include "core/replica/stored/raise.h"

namespace metastore {

void Publication::run(Instant now, Effects& effects) {
  const Config& config = state_.config;
  if (!state_.has_leader() || state_.applied_index < state_.raft.commit_index()) return;
  if (state_.members.find(config.member) == nullptr) return;
  if (!state_.is_published() && !calls_.waiting.contains(proposed_)) {
    proposed_ = proposals_.propose_own(
        now,
        kv::encode_member_attributes(state_.next_proposal_id(), {config.member, config.name, config.client_urls,
                                                                 config.data_id, state_.version()}),
        effects);
  }
  decide_cluster_version(now, effects);
}

void Publication::decide_cluster_version(Instant now, Effects& effects) {
  if (!state_.raft.accepts_proposals()) return;
  // The entries of an earlier leader may have the raise already.
  if (awaits_raise() && !state_.has_applied_current_term()) return;
  const std::pair judged(state_.raft.term(), state_.members.version());
  if (std::exchange(judged_, judged) == judged && !state_.cluster_version.empty()) return;
  std::optional<std::string> version = version_of_all(state_.members, state_.config.member, state_.config.version);
  // As in etcd, a cluster whose members have not all published begins with the oldest version. Members that are about
  // to publish get an election timeout; heartbeats wake a leader that has peers.
  const bool is_overdue =
      leader_.leader() == state_.config.member && now >= leader_.led_since() + state_.config.election_timeout;
  if (!version && state_.cluster_version.empty() && is_overdue) version = etcd_cluster_version_min;
  if (!version || !is_newer(*version, state_.cluster_version)) return;
  std::pair proposed(state_.raft.term(), *std::move(version));
  if (proposed_version_ == proposed) return;
  if (awaits_raise() && proposed_version_.first != state_.raft.term()) propose_raise(now, effects);
  proposed_version_ = std::move(proposed);
  state_.propose_as_leader(now, kv::encode_cluster_version(state_.next_proposal_id(), proposed_version_.second));
}

void Publication::propose_raise(Instant now, Effects& effects) {
  for (const auto& [id, member] : state_.members.all()) {
    // A member that has never started is expected to run the program that has restored it.
    if (id == state_.config.member || member.version.empty() || knows(member, CommandLevel::newest)) continue;
    return effects.log_lines.push_back({LogLevel::warn,
                                        "a member runs an older release, so the revision is not raised by the clock. "
                                        "If this is a second restore, restart the clients that watch",
                                        {{"member-name", member.name}}});
  }
  const WallTime time{state_.config.raise_clock->unix_nanoseconds + (now - started_at_).nanoseconds()};
  state_.propose_as_leader(now, kv::encode_revision_raise(state_.next_proposal_id(), raise_at(time)));
}

void Publication::on_attributes(kv::MemberAttributes attributes, Effects& effects) {
  const bool was_published = state_.is_published();
  state_.members.publish(std::move(attributes));
  if (was_published || !state_.is_published()) return;
  effects.log_lines.push_back(
      {LogLevel::info, "published local member to cluster through raft", {{"local-member-name", state_.config.name}}});
}

void Publication::on_cluster_version(std::string version, Effects& effects) {
  if (state_.cluster_version.empty() && !version.empty()) {
    effects.log_lines.push_back({LogLevel::info, "set initial cluster version", {{"cluster-version", version}}});
  } else if (state_.cluster_version != version) {
    effects.log_lines.push_back(
        {LogLevel::info, "updated cluster version", {{"from", state_.cluster_version}, {"to", version}}});
  }
  state_.cluster_version = std::move(version);
}

void Publication::begin_round(Instant now) {
  if (!needs_round()) return;
  round_ = calls_.reads.begin_round();
  round_index_.reset();
  ASSERT(state_.raft.read_index(now, round_, state_.raft_output).ok());
}

void Publication::advance_round(Instant now) {
  if (round_ == 0) return;
  for (const raft::ReadReady& ready : state_.raft_output.reads_ready) {
    if (ready.context != round_) continue;
    round_index_ = ready.index;
    confirmed_at_ = now;
  }
  // A change of the leader fails all unconfirmed reads.
  if (!round_index_ && !state_.raft_output.reads_failed.empty()) round_ = 0;
  if (!round_index_ || state_.applied_index < *round_index_) return;
  const Duration took = now - confirmed_at_;
  is_caught_up_ = took <= state_.config.heartbeat_interval || (last_round_took_ && took >= *last_round_took_);
  last_round_took_ = took;
  round_ = 0;
}

void Publication::serve_if_ready(Effects& effects) {
  if (!serves_) {
    if (!is_caught_up_ || !state_.is_published() || !state_.has_leader() || awaits_raise()) return;
    // As a learner, it would refuse the clients that used its former self.
    if (state_.members.is_successor(state_.config.member)) return;
    serves_ = effects.serve = true;
  }
  if (state_.differs() || std::exchange(has_announced_, true)) return;
  effects.log_lines.push_back({LogLevel::info, "ready to serve client requests", {}});
}

}  // namespace metastore
