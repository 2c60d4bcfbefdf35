#include "core/replica/requests/proposal_router.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/limit_line.h"
#include "core/kv/command.h"
#include "core/kv/origin.h"
#include "core/raft/quorum.h"
#include "core/replica/requests/rewrites.h"

namespace metastore {
namespace {

/// The entries that count against proposals_pending_max. `appended` are this leader's for clients. While entries of
/// former leaders are uncommitted, they count too. Otherwise each election would let the log grow by the limit again.
std::uint64_t backlog(const raft::Raft& raft, std::uint64_t appended) {
  const std::uint64_t all = raft.last_index().value() - raft.commit_index().value();
  const bool has_inherited =
      raft.role() == raft::Role::leader && all > 0 && raft.entry(raft.commit_index().next()).term != raft.term();
  return has_inherited ? all : appended;
}

/// No proposal of a member follows its removal in the log. So the removal proves all its remaining proposals lost.
bool accepts_from(const raft::Raft& raft, MemberId origin) {
  const raft::ConfState& conf = raft.conf_state();
  return raft.accepts_proposals() &&
         (std::ranges::contains(conf.voters, origin) || std::ranges::contains(conf.learners, origin));
}

}  // namespace

void ProposalRouter::append(Instant now, Proposal proposal, Effects& effects) {
  if (proposal.type != raft::EntryType::normal) return append_change(now, std::move(proposal), effects);
  if (proposal.keeps_values) {
    if (const auto reason = rewrite_refusal(state_, proposal.command.view(), effects.log_lines))
      return calls_.answer(proposal.key, *reason, effects);
  }
  // Without a leader, a proposal waits for one until its deadline, as in etcd. It also waits while leadership is being
  // transferred.
  if (accepts_from(state_.raft, state_.config.member)) {
    const LogIndex index = append_as_leader(now, proposal.command);
    proposals_.add(index, state_.raft.term(), std::move(proposal));
  } else if (state_.has_leader() && !state_.is_leader()) {
    forward(now, std::move(proposal));
  } else {
    held_.push_back(std::move(proposal));
  }
}

LogIndex ProposalRouter::append_as_leader(Instant now, Bytes command) {
  return uncommitted_.emplace_back(state_.propose_as_leader(now, std::move(command)));
}

void ProposalRouter::forget_committed() {
  if (!state_.is_leader()) uncommitted_.clear();
  while (!uncommitted_.empty() && uncommitted_.front() <= state_.raft.commit_index()) uncommitted_.pop_front();
}

Limit ProposalRouter::overload(std::uint64_t allowance) const {
  const bool is_behind =
      backlog(state_.raft, uncommitted_.size()) >= allowance * state_.config.limits.proposals_pending_max;
  return is_behind ? &Limits::proposals_pending_max : checkpoints_.overload(allowance);
}

void ProposalRouter::append_change(Instant now, Proposal proposal, Effects& effects) {
  if (!state_.is_leader()) {
    return state_.has_leader() ? forward(now, std::move(proposal)) : held_.push_back(std::move(proposal));
  }
  if (!changes_.can_judge_request()) return held_.push_back(std::move(proposal));
  if (const auto reason = changes_.forbidden(proposal.command.view())) {
    return calls_.answer(proposal.key, *reason, effects);
  }
  const Result<LogIndex> index = state_.raft.propose(now, proposal.type, proposal.command, state_.raft_output);
  ASSERT(index.ok());
  proposals_.add(index.value(), state_.raft.term(), std::move(proposal));
}

void ProposalRouter::append_held(Instant now, Effects& effects) {
  if (now >= deferred_until_) {
    for (Proposal& proposal : std::exchange(deferred_, {})) held_.push_back(std::move(proposal));
  }
  const bool is_follower = state_.has_leader() && !state_.is_leader();
  if (held_.empty() || (!accepts_from(state_.raft, state_.config.member) && !is_follower)) return;
  const std::uint64_t backlog_max = allowance(true) * state_.config.limits.proposals_pending_max;
  for (Proposal& proposal : std::exchange(held_, {})) {
    // A proposal whose client was told of a timeout must not be appended any more.
    if (!calls_.waiting.contains(proposal.key)) continue;
    // It was admitted before this member knew the length of its log as the leader.
    if (proposal.type == raft::EntryType::normal && backlog(state_.raft, uncommitted_.size()) >= backlog_max) {
      effects.log_lines.push_back(limit_line(&Limits::proposals_pending_max));
      calls_.answer(proposal.key, ErrorCode::too_many_requests, effects);
    } else {
      append(now, std::move(proposal), effects);
    }
  }
}

Waiting::Key ProposalRouter::propose_own(Instant now, Bytes command, Effects& effects) {
  const Waiting::Key key = calls_.waiting.add(own_request, Waiting::For::proposal, now, Instant::never());
  append(now, {.key = key, .command = std::move(command)}, effects);
  return key;
}

void ProposalRouter::forward(Instant now, Proposal proposal) {
  proposals_.hand_on(state_.raft.term(), std::move(proposal));
  send_forward(now, proposals_.handed_on().back());
}

void ProposalRouter::send_forward(Instant now, const Proposals::HandedOn& handed_on) {
  const kv::Origin origin{state_.config.member, state_.config.incarnation, handed_on.sequence, state_.config.run_id};
  ProposalForward forward{.term = handed_on.term, .incarnation = origin.incarnation, .sequence = origin.sequence};
  forward.type = handed_on.proposal.type;
  forward.data = kv::with_origin(handed_on.proposal.command.view(), origin);
  state_.send(state_.raft.leader(), std::move(forward));
  repeats_at_ = now + state_.config.election_timeout / 2;
}

void ProposalRouter::on_connected(Instant now, MemberId peer) {
  if (peer == state_.raft.leader() && proposals_.has_handed_on()) repeats_at_ = now;
}

void ProposalRouter::repeat_forward(Instant now) {
  if (now < repeats_at_) return;
  repeats_at_ = Instant::never();
  // A proposal whose client was told of a timeout must not be appended any more.
  const auto is_awaited = [&](const Proposals::HandedOn& one) { return calls_.waiting.contains(one.proposal.key); };
  const auto newest = std::find_if(proposals_.handed_on().rbegin(), proposals_.handed_on().rend(), is_awaited);
  // The first entry of a later term proves that the proposals of earlier ones are lost.
  if (newest == proposals_.handed_on().rend() || newest->term != state_.raft.term()) return;
  if (state_.has_leader()) return send_forward(now, *newest);
  repeats_at_ = now + state_.config.heartbeat_interval;
}

void ProposalRouter::on_forward(Instant now, MemberId from, const ProposalForward& forward) {
  // A proposal can only be appended in its own term. Later entries of the log show its member that it was lost.
  if (!accepts_from(state_.raft, from) || forward.term != state_.raft.term()) return;
  if (forwarded_in_ != state_.raft.term()) forwarded_.clear();
  forwarded_in_ = state_.raft.term();
  auto& newest = forwarded_[kv::sender_of(from, forward.data.view())];
  const std::pair number(forward.incarnation, forward.sequence);
  if (number <= newest) return;
  newest = number;
  proposed_at_ = now;
  if (forward.type == raft::EntryType::normal) {
    if (overload(1) != nullptr) {
      const auto command = kv::decode_command(forward.data.view());
      const bool is_revocation = command && holds_alternative<kv::LeaseRevokeRequest>(command.value().body);
      if (const Limit limit = overload(allowance(is_revocation))) {
        state_.raft_output.log_lines.push_back(limit_line(limit));
        return refuse(from, forward, ErrorCode::too_many_requests);
      }
    }
    if (const auto reason = rewrite_refusal(state_, forward.data.view(), state_.raft_output.log_lines))
      return refuse(from, forward, *reason);
    append_as_leader(now, forward.data);
    return;
  }
  if (forward.type != raft::EntryType::conf_change) return;
  if (!changes_.can_judge_request()) return refuse(from, forward, ErrorCode::too_many_requests);
  if (const auto reason = changes_.forbidden(forward.data.view())) return refuse(from, forward, *reason);
  ASSERT(state_.raft.propose(now, forward.type, forward.data, state_.raft_output).ok());
}

void ProposalRouter::refuse(MemberId to, const ProposalForward& forward, ErrorCode reason) {
  state_.send(
      to,
      ProposalRefused{
          .term = forward.term, .incarnation = forward.incarnation, .sequence = forward.sequence, .reason = reason});
}

void ProposalRouter::on_refused(Instant now, const ProposalRefused& refused, Effects& effects) {
  if (refused.incarnation != state_.config.incarnation) return;
  std::optional<Proposal> proposal = proposals_.take_refused(refused.term, refused.sequence);
  if (!proposal.has_value()) return;
  if (proposal->type == raft::EntryType::normal || refused.reason != ErrorCode::too_many_requests) {
    return calls_.answer(proposal->key, refused.reason, effects);
  }
  // The leader still applies an earlier membership change, so try again after a heartbeat interval.
  deferred_.push_back(*std::move(proposal));
  deferred_until_ = now + state_.config.heartbeat_interval;
}

std::optional<Waiting::Key> ProposalRouter::take(const raft::Entry& entry) {
  std::vector<Proposal> lost;
  const std::optional<Waiting::Key> key = proposals_.take(entry.index, entry.term, own_sequence(entry), lost);
  std::move(lost.begin(), lost.end(), std::back_inserter(held_));
  return key;
}

std::optional<std::uint64_t> ProposalRouter::own_sequence(const raft::Entry& entry) const {
  if (!proposals_.has_handed_on()) return std::nullopt;
  const std::optional<kv::Origin> origin = kv::origin_of(entry.data.view());
  if (!origin || origin->member != state_.config.member) return std::nullopt;
  if (origin->incarnation != state_.config.incarnation || origin->run_id != state_.config.run_id) return std::nullopt;
  return origin->sequence;
}

void ProposalRouter::forget_late() {
  const auto is_late = [this](const Proposal& proposal) { return !calls_.waiting.contains(proposal.key); };
  std::erase_if(held_, is_late);
  std::erase_if(deferred_, is_late);
}

void ProposalRouter::refuse_lost(Effects& effects) {
  for (const Proposal& proposal : std::exchange(held_, {})) calls_.answer(proposal.key, ErrorCode::no_leader, effects);
  if (!state_.members.removed().contains(state_.config.member)) return;
  for (const auto& forwarded : proposals_.handed_on())
    calls_.answer(forwarded.proposal.key, ErrorCode::no_leader, effects);
  proposals_.forget_all();
}

Instant ProposalRouter::wake_at(Instant) const {
  return std::min(repeats_at_, deferred_.empty() ? Instant::never() : deferred_until_);
}

}  // namespace metastore
