#include "sim/oracles/liveness/stuck_leader.h"

#include <algorithm>
#include <utility>

#include "core/kv/cost.h"
#include "core/raft/quorum.h"

namespace metastore::sim {
namespace {

/// A sample suffices, and each is searched for in every new entry.
constexpr std::size_t followed_writes_max = 8;

bool is_given_up(const explain::Dialogue::Line& line) {
  using enum ErrorCode;
  return line.kind == explain::Dialogue::Line::Kind::left || line.error == deadline_exceeded || line.error == timeout ||
         line.error == leader_failed || line.error == connection_lost;
}

}  // namespace

bool StuckLeaderOracle::can_append(Instant now) const {
  const raft::Raft& raft = replica_.raft();
  const Config& config = replica_.config();
  if (!raft.accepts_proposals() || !raft::is_voter(raft.conf_state(), config.member)) return false;
  const auto heard = std::ranges::count_if(raft.peers(), [&](const raft::PeerStatus& peer) {
    return raft::is_voter(raft.conf_state(), peer.id) && now < peer.heard + config.election_timeout;
  });
  // After a later turn than it asked for, the process may have been suspended.
  return (heard + 1) * 2 > std::ssize(raft.conf_state().voters) && now - config.election_timeout <= wake_at_;
}

bool StuckLeaderOracle::find_entry(BytesView request, LogIndex& next) const {
  const raft::Raft& raft = replica_.raft();
  for (LogIndex at = next; at <= raft.last_index(); at = at.next()) {
    if (!raft.entry(at).data.view().contains(request)) continue;
    next = at.next();
    return true;
  }
  return false;
}

void StuckLeaderOracle::follow(const explain::Dialogue::Call& call, Instant now) {
  const Config& config = replica_.config();
  const Result<kv::Request> request = kv::decode(call.method, call.request, config.limits);
  const auto rewrites = [this](const auto& body) { return kv::rewritten_bytes(replica_.store(), body, 1) > 0; };
  if (!request || visit(rewrites, request.value().body())) return;
  const bool may_wait = !config.prefix_quotas.empty() || call.method == kv::Method::txn;
  writes_.push_back({call.id, call.request, now + config.request_timeout(), may_wait});
}

std::optional<Finding> StuckLeaderOracle::on_turn(const explain::Dialogue& dialogue, const Effects& effects,
                                                  Instant now) {
  using enum explain::Dialogue::Line::Kind;
  const raft::Raft& raft = replica_.raft();
  const Term term = can_append(now) ? raft.term() : Term();
  const LogIndex first = std::exchange(last_, raft.last_index()).next();
  wake_at_ = effects.wake_at;
  if (std::exchange(term_, term) != term || term == Term()) {
    writes_.clear();
    return std::nullopt;
  }
  if (replica_.progress().applied < last_ || replica_.holds().floor() != mvcc::unpinned) busy_at_ = now;
  std::erase_if(writes_, [&](const Write& write) {
    LogIndex next = first;
    return find_entry(write.request.view(), next);
  });
  LogIndex next = first;
  auto proposed = replica_.trail().proposed.begin();
  const auto end = replica_.trail().proposed.end();
  for (const explain::Dialogue::Line& line : dialogue.lines()) {
    const explain::Dialogue::Call& call = *line.call;
    if (line.kind != asked || proposed == end || proposed->second != call.id) continue;
    ++proposed;
    // The entries of other calls differ from their requests.
    const bool is_write =
        call.method == kv::Method::put || call.method == kv::Method::delete_range || call.method == kv::Method::txn;
    if (is_write && writes_.size() < followed_writes_max && !find_entry(call.request.view(), next)) follow(call, now);
  }
  const bool is_at_rest = now >= busy_at_ + replica_.config().request_timeout() / 2;
  for (const Write& write : writes_) {
    if (now >= write.due && (is_at_rest || !write.may_wait))
      return Finding{Oracle::quorum_serves, "stuck-leader",
                     "the leader hears a quorum, and has neither appended nor refused call " +
                         std::to_string(write.id.value()) + " within the request timeout",
                     write.id};
  }
  for (const explain::Dialogue::Line& line : dialogue.lines()) {
    if (line.kind != answered && line.kind != left) continue;
    // A write that needs no wait should have had its entry at once, however soon its client gives up.
    std::erase_if(writes_, [&](const Write& write) {
      return write.id == line.call->id && (write.may_wait || !is_given_up(line));
    });
  }
  return std::nullopt;
}

}  // namespace metastore::sim
