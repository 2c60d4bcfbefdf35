#include "sim/faults/leader_transfer.h"

#include <algorithm>
#include <utility>

#include "core/kv/method.h"
#include "sim/transport/client_transport.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// How long the asked member may take.
constexpr Duration transfer_patience = Duration::seconds(5);
/// The ids of its leases start here, above those of lock clients.
constexpr std::int64_t first_lease = 100'000'000;
/// How often it asks a deposed leader at least, in an election timeout.
constexpr std::int64_t looks = 8;

}  // namespace

LeaderTransfer::LeaderTransfer(const FaultContext& context, Partitions& partitions)
    : FaultContext(context),
      partitions_(partitions),
      prng_(plan_.seed, "succession"),
      lease_(first_lease),
      moves_left_(plan_.leader_transfers) {}

void LeaderTransfer::begin(const Hands& hands) {
  hands_ = hands;
  if (!plan_.is_scripted) {
    turn_ = world_.after(prng_.between(Duration(), plan_.leader_transfer_interval_max), *this);
  }
}

void LeaderTransfer::retire() { turn_.cancel(); }

template <typename Kind>
void LeaderTransfer::decide(const Kind& kind) {
  record(kind);
  if constexpr (std::is_same_v<Kind, Ask>) {
    hands_.client->perform(kind);
  } else if constexpr (std::is_same_v<Kind, Renew>) {
    hands_.lease_client->perform(kind);
  } else if constexpr (std::is_same_v<Kind, MoveLeader>) {
    perform(kind);
  } else {
    partitions_.perform(kind);
  }
}

std::uint64_t LeaderTransfer::draw_successor(std::uint64_t leader) {
  // Now and then the leader is asked to transfer leadership to itself.
  if (prng_.chance(1, 16)) return leader;
  const std::uint64_t other = 1 + prng_.below(plan_.members - 1);
  return other >= leader ? other + 1 : other;
}

void LeaderTransfer::run() {
  if (stage_.operations_left == 0) return;
  if (contest_) return go_on(*contest_);
  turn_ = world_.after(prng_.between(Duration::microseconds(1), plan_.leader_transfer_interval_max), *this);
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (!leading || moves_left_ == 0 || !hands_.client->is_idle()) return;
  if (prng_.chance(1, 8)) {
    // Now and then a drawn member is asked, which may not be the leader.
    --moves_left_;
    return decide(MoveLeader{1 + prng_.below(plan_.members), draw_successor(*leading)});
  }
  if (prng_.chance(1, 3)) {
    --moves_left_;
    return decide(MoveLeader{*leading, draw_successor(*leading)});
  }
  if (prng_.chance(1, 4)) {
    --moves_left_;
    return begin_in_vain(*leading, draw_successor(*leading));
  }
  const bool is_granted = stage_.history.leases().end() !=
                          std::find(stage_.history.leases().begin(), stage_.history.leases().end(), lease_);
  if (is_granted && prng_.chance(3, 4)) {
    const std::uint64_t successor = draw_successor(*leading);
    if (!is_level(*leading, successor)) {
      turn_.cancel();
      return look_soon();
    }
    --moves_left_;
    return begin_contest(*leading, successor);
  }
  if (!transports_.of(*leading).is_open()) return;
  const std::int64_t ttl_seconds = std::max<std::int64_t>(1, plan_.ttl_seconds_max);
  decide(Ask{hands_.client->id(), *leading, transfer_patience, Grant{++lease_, ttl_seconds}});
}

bool LeaderTransfer::is_level(std::uint64_t leader, std::uint64_t successor) const {
  const Machine& other = machine_at(successor);
  if (other.is_down()) return false;
  const ReplicaStatus status = machine_at(leader).status();
  return status.applied_index == status.commit_index && other.status().applied_index == status.applied_index;
}

void LeaderTransfer::look_soon() {
  const Duration longest = plan_.election_timeout / looks;
  turn_ = world_.after(draw_odd_pause(prng_, Duration::microseconds(1), longest), *this);
}

void LeaderTransfer::begin_contest(std::uint64_t leader, std::uint64_t successor) {
  turn_.cancel();
  // Long enough for messages to reach the deposed leader while it still believes that it leads.
  const Duration timeout = plan_.election_timeout;
  contest_ = Contest{leader, world_.now() + draw_odd_pause(prng_, timeout / 4, timeout * 3 / 2)};
  CutLinks cut;
  for (std::uint64_t other = 1; other <= machines_.size(); ++other) {
    if (other != leader) cut.links.emplace_back(other, leader);
  }
  decide(cut);
  decide(MoveLeader{leader, successor});
  go_on(*contest_);
}

void LeaderTransfer::begin_in_vain(std::uint64_t leader, std::uint64_t successor) {
  if (successor == leader) return;
  turn_.cancel();
  const Duration timeout = plan_.election_timeout;
  contest_ = Contest{leader, world_.now() + draw_odd_pause(prng_, timeout, timeout * 3), true};
  decide(CutLinks{{{leader, successor}}});
  decide(MoveLeader{leader, successor});
  go_on(*contest_);
}

void LeaderTransfer::go_on(Contest& contest) {
  if (world_.now() >= contest.until) {
    decide(Mend{});
    contest_.reset();
    turn_ = world_.after(prng_.between(Duration(), plan_.leader_transfer_interval_max), *this);
    return;
  }
  look_soon();
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  const Machine& deposed = machine_at(contest.deposed);
  if (leading && *leading != contest.deposed && !contest.has_revoked && hands_.client->is_idle() &&
      transports_.of(*leading).is_open()) {
    contest.has_revoked = true;
    if (!deposed.is_down() && deposed.status().is_leader) ++counts_.deposed;
    decide(Ask{hands_.client->id(), *leading, transfer_patience, Revoke{lease_}});
  }
  if (transports_.of(contest.deposed).is_open()) decide(Renew{hands_.lease_client_id, contest.deposed, lease_});
}

void LeaderTransfer::perform(const MoveLeader& move) {
  ClientTransport& transport = transports_.of(move.member);
  if (!transport.is_open()) return;
  if (trace_.is_wanted()) trace_.add(world_.now(), "operator", action_text(move));
  ++counts_.moves;
  transport.submit(kv::Method::move_leader, Bytes::copy_of(encode_move_leader(machine_at(move.target).id())),
                   transfer_patience);
}

void LeaderTransfer::count(Counts& counts) const {
  if (plan_.leader_transfers == 0) return;
  counts.add("fault: leadership was asked to move", counts_.moves);
  counts.add("mark: leaders that did not hear of their successor", counts_.deposed);
}

}  // namespace metastore::sim
