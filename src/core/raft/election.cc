#include "core/raft/election.h"

#include <algorithm>
#include <tuple>

#include "core/base/assert.h"
#include "core/raft/handover.h"
#include "core/raft/replication.h"

namespace metastore::raft {
namespace {

/// In election timeouts. A disk that finishes no write for so long has failed, whatever the other disks do.
constexpr std::int64_t failed_disk_timeouts = 10;
/// An entry may wait for two other jobs of the leader's disk, and for none elsewhere. So an equal disk can take three
/// times as long as the quorum. A leader gives way if it takes twice that.
constexpr std::int64_t slower_disk_factor = 6;

/// Whether a live leader exists, which an election would only disturb (thesis 4.2.3). A leader that asks for votes does
/// not lead any more.
bool has_live_leader(const State& state, MemberId asking) {
  if (state.role == Role::leader) return true;
  return state.leader != MemberId() && state.leader != asking &&
         state.now < state.leader_heard + state.config.election_timeout;
}

bool is_up_to_date(const State& state, const VoteRequest& request) {
  return std::tuple(request.last_term, request.last_index) >= std::tuple(state.log.last_term(), state.log.last_index());
}

/// Of two candidates that split the votes, one tries again soon: the one that the other can vote for.
bool precedes(const State& state, MemberId rival, const VoteRequest& request) {
  return std::tuple(state.log.last_term(), state.log.last_index(), state.config.id) >
         std::tuple(request.last_term, request.last_index, rival);
}

/// The delay is random, because other members may have the same reason at the same time.
void campaign_soon(State& state) {
  const Duration interval = state.config.heartbeat_interval;
  const Instant soon = state.now + state.deadlines.between(interval, interval * 2);
  state.election_deadline = std::min(state.election_deadline, soon);
}

enum class Campaign { pre_vote, vote, handed_over };

void ask_for_votes(State& state, Campaign campaign, Term term, LogWriteId write, Output& out) {
  const VoteRequest request{term, state.log.last_index(), state.log.last_term(), campaign == Campaign::pre_vote,
                            campaign == Campaign::handed_over};
  for (const MemberId id : all_members(state.conf())) {
    if (id == state.config.id || !is_voter(state.conf(), id)) continue;
    send(state, id, request, write, out);
  }
}

void clear_leader(State& state, Output& out) {
  state.leader = MemberId();
  state.forwarded_reads.fail(out);
}

void forget_votes(State& state) {
  state.votes.clear();
  state.pre_votes.clear();
}

/// A candidate stays one, because the votes that it lacks may only be waiting for slow disks.
void ask_for_pre_votes(State& state, Output& out) {
  if (state.role != Role::candidate) state.role = Role::pre_candidate;
  clear_leader(state, out);
  state.pre_votes = {{state.config.id, true}};
  ask_for_votes(state, Campaign::pre_vote, state.term.next(), LogWriteId(), out);
}

void become_candidate(State& state, Campaign campaign, Output& out) {
  state.role = Role::candidate;
  clear_leader(state, out);
  forget_votes(state);
  state.is_outranked = false;
  state.set_term_and_vote(state.term.next(), state.config.id);
  ask_for_votes(state, campaign, state.term, state.vote_write, out);
  send(state, state.config.id, VoteReply{state.term, state.term, false, true}, state.vote_write, out);
}

void become_leader(State& state, Output& out) {
  ASSERT(state.vote == state.config.id);
  ASSERT(state.vote_write <= state.outbox.durable());
  state.role = Role::leader;
  state.leader = state.config.id;
  state.vote_took = Duration();
  forget_votes(state);
  open_term(state, out);
}

void refuse(State& state, MemberId from, const VoteRequest& request, std::string_view fact, Output& out) {
  log_line(out, LogLevel::info, fact, {{"candidate", from}, {"campaign_term", request.term}, {"term", state.term}});
  send(state, from, VoteReply{state.term, request.term, request.pre_vote, false}, state.vote_write, out);
}

/// A member that an uncommitted change removes may still campaign: until the change is committed, the cluster may need
/// its longer log, though not its vote (thesis 4.2.2).
bool may_campaign(const State& state) {
  if (state.abstains) return false;
  return is_voter(state.conf(), state.config.id) || is_voter(state.membership.at(state.commit), state.config.id);
}

bool is_in_election(const State& state) { return state.vote != MemberId() && state.leader == MemberId(); }

bool can_campaign(const State& state, Output& out) {
  const bool is_voting = is_in_election(state) && !state.is_installing && state.vote_write > state.outbox.durable();
  const bool is_stalled = is_voting || state.outbox.stalled_at(state.config.election_timeout) <= state.now;
  if (is_stalled || state.is_installing) {
    log_line(out, LogLevel::info,
             is_stalled ? "timeout while the disk stalls -> wait, no vote could be cast"
                        : "timeout while a snapshot is being installed -> wait",
             {{"term", state.term}});
  }
  return !is_stalled && !state.is_installing;
}

/// When a leader gives up its office for its disk.
Instant disk_fails_at(const State& state) {
  const Duration timeout = state.config.election_timeout;
  const Leadership& leading = *state.leadership;
  const Instant failed_at = state.outbox.stalled_at(timeout * failed_disk_timeouts);
  if (leading.overtaken_at == Instant::never()) return failed_at;
  const Instant slower_at = leading.raced_at + (leading.overtaken_at - leading.raced_at) * slower_disk_factor;
  return std::min(std::max(leading.overtaken_at + timeout, slower_at), failed_at);
}

}  // namespace

void reset_election_deadline(State& state) {
  const Duration timeout = state.config.election_timeout;
  state.election_deadline = state.now + state.deadlines.between(timeout, timeout + timeout / 5);
}

void become_follower(State& state, Term term, MemberId leader, Output& out) {
  ASSERT(term >= state.term);
  if (term > state.term || leader != state.leader) state.forwarded_reads.fail(out);
  if (term > state.term) state.set_term_and_vote(term, MemberId());
  if (state.leadership) {
    // Followers get no answer here. They ask again, and are then refused.
    for (const ReadAsked& read : state.leadership->reads.take_all()) {
      if (read.by == state.config.id) out.reads_failed.push_back(read.context);
    }
    state.leadership.reset();
  }
  if (state.role != Role::follower) reset_election_deadline(state);
  state.role = Role::follower;
  state.leader = leader;
  forget_votes(state);
}

void on_election_deadline(State& state, Output& out) {
  reset_election_deadline(state);
  if (!can_campaign(state, out)) return;
  ++state.campaigns;
  // Even with pre-vote off, a second attempt needs pre-votes. Without them, a member that is heard but hears no one
  // would interrupt each election of the others, for ever.
  const bool needs_pre_votes = state.config.pre_vote || state.role != Role::follower;
  if (needs_pre_votes && !state.is_only_voter()) {
    log_line(out, LogLevel::info, "timeout -> ask for pre-votes",
             {{"was", describe(state.role)}, {"term", state.term}});
    ask_for_pre_votes(state, out);
  } else {
    log_line(out, LogLevel::info, "timeout -> campaign", {{"was", describe(state.role)}, {"term", state.term.next()}});
    become_candidate(state, Campaign::vote, out);
  }
}

void forget_leader(State& state, Output& out) {
  log_line(out, LogLevel::info, "leader out of reach -> forget it", {{"leader", state.leader}, {"term", state.term}});
  become_follower(state, state.term, MemberId(), out);
  campaign_soon(state);
}

void on_vote_written(State& state, Duration took) {
  if (!is_in_election(state)) return;
  state.voted_at = state.now;
  state.vote_took = std::min(took, state.config.election_timeout * 2);
}

Instant election_due_at(const State& state) {
  if (!may_campaign(state)) return Instant::never();
  // The other voters' disks may be as slow, and may have to finish another write first. Then the best candidate tries
  // again. The others wait until its next vote is written too, or they would split the votes again.
  const bool is_first = state.vote == state.config.id && !state.is_outranked;
  return std::max(state.election_deadline, state.voted_at + state.vote_took * (is_first ? 2 : 4));
}

void hear_leader(State& state, MemberId from, Term term, Output& out) {
  ASSERT(term > state.term || state.role != Role::leader);
  if (term > state.term || state.leader != from) {
    log_line(out, LogLevel::info, "leader found -> follow", {{"leader", from}, {"term", term}});
    become_follower(state, term, from, out);
  }
  state.leader_heard = state.now;
  state.vote_took = Duration();
  reset_election_deadline(state);
}

void on_timeout_now(State& state, MemberId from, const TimeoutNow& order, Output& out) {
  if (order.term != state.term || from != state.leader || !may_campaign(state)) return;
  if (!can_campaign(state, out)) return;
  log_line(out, LogLevel::info, "leader hands over -> campaign", {{"leader", from}, {"term", state.term.next()}});
  reset_election_deadline(state);
  ++state.campaigns;
  become_candidate(state, Campaign::handed_over, out);
}

void compare_disks(State& state) {
  Leadership& leading = state.leading();
  if (leading.raced_index <= state.log.persisted()) {
    leading.overtaken_at = Instant::never();
    if (!state.log.has_unwritten()) return;
    leading.raced_index = state.log.last_index();
    leading.raced_at = state.now;
  }
  if (state.log.persisted() < leading.raced_index && leading.raced_index <= state.commit) {
    leading.overtaken_at = std::min(leading.overtaken_at, state.now);
  }
}

Instant leadership_ends_at(const State& state) {
  const Duration timeout = state.config.election_timeout;
  const Instant quorum_heard = reached_by_quorum(state.conf(), [&state](MemberId id) {
    return id == state.config.id ? Instant::never() : state.leadership->peers.at(id).heard;
  });
  // The only voter never steps down: there is no other leader, and its disk may still finish the writes.
  if (state.is_only_voter()) return Instant::never();
  return std::min(quorum_heard + timeout, disk_fails_at(state));
}

void check_leadership(State& state, Output& out) {
  if (state.now < leadership_ends_at(state)) return;
  const bool is_stalled = disk_fails_at(state) <= state.now;
  std::string_view cause = is_stalled ? "disk stalled for an election timeout -> step down"
                                      : "no quorum heard for an election timeout -> step down";
  out.resignations.push_back(is_stalled ? Resignation::stalled_disk : Resignation::silent_quorum);
  // A member that runs is woken for each heartbeat, however slow its disk is.
  if (state.now - state.leading().heartbeat_at >= state.config.election_timeout / 2) {
    cause = "this process did not run for too long (stopped, paused or starved) -> step down";
    out.resignations.back() = Resignation::frozen;
  }
  log_line(out, LogLevel::warn, cause, {{"term", state.term}});
  if (is_stalled) hand_over_to_best(state, out);
  become_follower(state, state.term, MemberId(), out);
}

void on_vote_request(State& state, MemberId from, const VoteRequest& request, Output& out) {
  if (has_live_leader(state, from) && !request.leader_transfer) {
    return refuse(state, from, request, "vote asked while the leader lives -> refuse", out);
  }
  if (!request.pre_vote && request.term > state.term) {
    log_line(out, LogLevel::info, "higher term in a vote request -> follow it",
             {{"from", from}, {"term", request.term}});
    become_follower(state, request.term, MemberId(), out);
  }
  if (request.pre_vote ? request.term <= state.term : request.term < state.term) {
    return refuse(state, from, request, "vote asked for an old term -> refuse", out);
  }
  if (!request.pre_vote && state.vote != MemberId() && state.vote != from) {
    if (state.role == Role::candidate && precedes(state, from, request)) campaign_soon(state);
    if (!precedes(state, from, request)) state.is_outranked = true;
    return refuse(state, from, request, "vote asked but already given in this term -> refuse", out);
  }
  if (!is_up_to_date(state, request)) {
    return refuse(state, from, request, "vote asked with a shorter log -> refuse", out);
  }
  log_line(out, LogLevel::info, request.pre_vote ? "pre-vote asked -> grant" : "vote asked -> grant",
           {{"candidate", from}, {"campaign_term", request.term}});
  if (!request.pre_vote) {
    become_follower(state, state.term, MemberId(), out);
    if (state.vote != from) state.set_term_and_vote(state.term, from);
    reset_election_deadline(state);
  }
  send(state, from, VoteReply{state.term, request.term, request.pre_vote, true}, state.vote_write, out);
}

void on_vote_reply(State& state, MemberId from, const VoteReply& reply, Output& out) {
  if (reply.term > state.term) {
    log_line(out, LogLevel::info, "higher term in a vote reply -> follow it", {{"from", from}, {"term", reply.term}});
    return become_follower(state, reply.term, MemberId(), out);
  }
  const bool is_asked = reply.pre_vote ? !state.pre_votes.empty() : state.role == Role::candidate;
  const Term campaign_term = reply.pre_vote ? state.term.next() : state.term;
  if (!is_asked || reply.campaign_term != campaign_term) return;
  std::map<MemberId, bool>& votes = reply.pre_vote ? state.pre_votes : state.votes;
  votes.emplace(from, reply.granted);
  switch (vote_result(state.conf(), votes)) {
    case VoteResult::pending:
      return;
    case VoteResult::lost:
      log_line(out, LogLevel::info, "quorum of refusals -> follow", {{"campaign_term", campaign_term}});
      return become_follower(state, state.term, MemberId(), out);
    case VoteResult::won:
      if (reply.pre_vote) {
        log_line(out, LogLevel::info, "quorum of pre-votes -> campaign", {{"term", campaign_term}});
        return become_candidate(state, Campaign::vote, out);
      }
      log_line(out, LogLevel::info, "quorum of votes -> lead", {{"term", state.term}});
      return become_leader(state, out);
  }
}

}  // namespace metastore::raft
