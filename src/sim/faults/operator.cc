#include "sim/faults/operator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/bytes.h"
#include "core/kv/method.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// How long the asked member may take.
constexpr Duration change_patience = Duration::seconds(5);
/// Clients count their leases from 1.
constexpr std::int64_t unknown_lease = 1'000'000'000'000;
/// How often it checks the member tables at the end.
constexpr Duration look_interval = Duration::milliseconds(100);

}  // namespace

Operator::Operator(const FaultContext& context)
    : FaultContext(context), prng_(plan_.seed, "operator"), changes_left_(plan_.member_changes) {
  if (plan_.newcomers > 0 && !plan_.is_scripted) {
    timer_ = world_.after(prng_.between(Duration(), plan_.member_change_interval_max), *this);
  }
}

template <typename Kind>
void Operator::decide(const Kind& kind) {
  if (!is_retired_) record(kind);
  perform(kind);
}

void Operator::retire() {
  if (plan_.newcomers == 0) return;
  is_retired_ = true;
  look();
  timer_ = world_.after(look_interval, *this);
}

void Operator::hurry() {
  if (plan_.newcomers == 0 || plan_.is_scripted || is_retired_) return;
  ++changes_left_;
  timer_ = world_.after(draw_odd_pause(prng_, {}, plan_.heartbeat_interval), *this);
}

void Operator::run() {
  for (std::uint64_t number = 1; number <= plan_.machines(); ++number) {
    const Machine& machine = machine_at(number);
    if (plan_.adds_only_learners && number == plan_.machines() && !is_retired_) continue;
    if (can_never_start(machine) || (!machine.is_admitted() && added_as(machine))) decide(Admit{number});
  }
  if (is_retired_) {
    for (const auto& machine : machines_) {
      if (is_abandoned(*machine) && !machine->is_draining()) machine->dismiss();
    }
    timer_ = world_.after(look_interval, *this);
    return;
  }
  bool is_hasty = true;
  while (changes_left_ > 0 && is_hasty) {
    const std::optional<ChangeMembers> change = draw_change();
    if (!change.has_value()) break;
    --changes_left_;
    decide(*change);
    is_hasty = prng_.chance(1, 3);
  }
  timer_ = world_.after(prng_.between(Duration(), plan_.member_change_interval_max), *this);
}

std::optional<ChangeMembers> Operator::draw_change() {
  if (plan_.adds_only_learners) {
    const std::uint64_t learner = plan_.members + 1 + prng_.below(plan_.newcomers);
    if (machine_at(1).serving() == nullptr || added_as(machine_at(learner))) return std::nullopt;
    return ChangeMembers{1, ChangeMembers::Kind::add_learner, learner};
  }
  const std::uint64_t asked = 1 + prng_.below(machines_.size());
  // Only a few machines can still join.
  const bool is_newcomer = prng_.chance(1, 2);
  const std::uint64_t target =
      is_newcomer ? plan_.members + 1 + prng_.below(plan_.newcomers) : 1 + prng_.below(machines_.size());
  // Clusters shrink to a single member and grow again.
  if (prng_.chance(1, 6)) is_shrinking_ = !is_shrinking_;
  const bool is_removal = prng_.chance(is_shrinking_ ? 7 : 1, 8);
  const bool is_learner = prng_.chance(2, 3);
  const bool is_update = prng_.chance(1, 4);
  const Machine& machine = machine_at(target);
  if (machine_at(asked).is_down()) return std::nullopt;
  using Change = ChangeMembers::Kind;
  if (!machine.is_admitted()) {
    if (is_removal) return std::nullopt;
    return ChangeMembers{asked, is_learner ? Change::add_learner : Change::add, target};
  }
  if (is_update) return ChangeMembers{asked, Change::update, target};
  const Member* member = machine_at(asked).members().find(machine.id());
  const bool learns = member != nullptr && member->is_learner;
  if (learns && (is_learner || !is_removal)) return ChangeMembers{asked, Change::promote, target};
  if (!is_removal) return std::nullopt;
  return ChangeMembers{asked, Change::remove,
                       prng_.chance(1, 3) ? leading_machine(machines_).value_or(target) : target};
}

void Operator::perform(const ChangeMembers& change) {
  look();
  ClientTransport& transport = transports_.of(change.member);
  const Machine& machine = machine_at(change.target);
  const bool is_addition = change.kind == ChangeMembers::Kind::add || change.kind == ChangeMembers::Kind::add_learner;
  if (!transport.is_open() || is_addition == machine.is_admitted()) return;
  // A connection can wait for any time until it is accepted, and may_change() needs a bound.
  if (plan_.uses_sockets && machine_at(change.member).serving() == nullptr) return;
  // A change could take the majority that a replacement needs to begin.
  const auto awaits_removal = [&](const auto& one) {
    return one->disks().is_in_doubt() && !one->is_known_as_replaced_by(machine_at(change.member));
  };
  if (plan_.disk_losses > 0 && std::ranges::any_of(machines_, awaits_removal)) return;
  during_replacement_ += machine_at(change.member).members().replacement().has_value();
  if (trace_.is_wanted()) trace_.add(world_.now(), "operator", action_text(change));
  asked_until_ = world_.now() + change_patience;
  // The member may pause while the request is on its way.
  if (plan_.uses_sockets) asked_until_ = asked_until_ + plan_.network.delay_max * 4 + plan_.election_timeout * 6;
  switch (change.kind) {
    case ChangeMembers::Kind::add:
    case ChangeMembers::Kind::add_learner:
      return transport.submit(
          kv::Method::member_add,
          Bytes::copy_of(encode_member_add(machine.peer_url(), change.kind == ChangeMembers::Kind::add_learner)),
          change_patience);
    case ChangeMembers::Kind::promote:
      return transport.submit(kv::Method::member_promote, Bytes::copy_of(encode_member_promote(machine.id())),
                              change_patience);
    case ChangeMembers::Kind::update:
      return transport.submit(kv::Method::member_update,
                              Bytes::copy_of(encode_member_update(machine.id(), machine.peer_url())), change_patience);
    case ChangeMembers::Kind::move: {
      // The first start derives the member's id from its URL.
      const Member* const listed = machine_at(change.member).members().find(machine.id());
      if (listed == nullptr || listed->client_urls.empty()) return;
      has_asked_for_move_ = true;
      net::PeerAddress next = *net::parse_peer_url(machine.peer_url());
      next.port += 1'000;
      return transport.submit(kv::Method::member_update,
                              Bytes::copy_of(encode_member_update(machine.id(), to_url(next))), change_patience);
    }
    case ChangeMembers::Kind::remove:
      return transport.submit(kv::Method::member_remove, Bytes::copy_of(encode_member_remove(machine.id())),
                              change_patience);
  }
}

void Operator::perform(const Flood& flood) {
  ClientTransport& transport = transports_.of(flood.member);
  if (!transport.is_open()) return;
  stage_.history.asked_in_vain(flood.requests);
  const Bytes message = Bytes::copy_of(encode_request(Revoke{unknown_lease}));
  for (std::uint64_t i = 0; i < flood.requests; ++i)
    transport.submit(kv::Method::lease_revoke, message, change_patience);
}

void Operator::perform(const Admit& admit) {
  look();
  Machine& machine = machine_at(admit.member);
  if (can_never_start(machine)) machine.give_up();
  const std::optional<MemberId> id = added_as(machine);
  if (machine.is_admitted() || !id.has_value()) return;
  trace_.add(world_.now(), "operator", "starts member " + std::to_string(admit.member));
  ++admitted_;
  machine.admit(*id);
  nemesis_at(admit.member).on_admitted();
}

std::optional<MemberId> Operator::added_as(const Machine& machine) const {
  const std::vector<MemberId>& former = machine.former();
  for (const auto& other : machines_) {
    if (other->is_down()) continue;
    for (const auto& [id, member] : other->members().all()) {
      const bool was_removed = std::ranges::contains(former, id) || machine.was_replaced(id);
      if (!was_removed && member.peer_urls == std::vector<std::string>{machine.peer_url()}) return id;
    }
  }
  return std::nullopt;
}

const Machine* Operator::best() const {
  const Machine* furthest = nullptr;
  for (const auto& machine : machines_) {
    if (machine->is_down()) continue;
    if (furthest == nullptr || machine->status().applied_index > furthest->status().applied_index)
      furthest = machine.get();
  }
  return furthest;
}

bool Operator::is_abandoned(const Machine& machine) const {
  // The members that run now may know less than one that ran before.
  if (machine.is_down() || best()->status().applied_index < known_at_) return false;
  if (best()->members().find(machine.id()) != nullptr || machine.was_replaced()) return false;
  return std::none_of(machines_.begin(), machines_.end(), [&](const auto& other) {
    return other.get() != &machine && other->is_admitted() && machine.members().find(other->id()) != nullptr;
  });
}

void Operator::look() {
  if (const Machine* const knowing = best()) known_at_ = std::max(known_at_, knowing->status().applied_index);
}

bool Operator::can_never_start(const Machine& machine) const {
  return machine.is_admitted() && machine.is_down() && !machine.disks().has_data() && best() != nullptr &&
         best()->members().removed().contains(machine.id()) && !machine.was_replaced();
}

bool Operator::has_admitted_all() const {
  if (plan_.newcomers == 0) return true;
  return std::all_of(machines_.begin(), machines_.end(),
                     [&](const auto& machine) { return machine->is_admitted() || !added_as(*machine); });
}

void Operator::count(Counts& counts) const {
  if (plan_.newcomers > 0) counts.add("mark: newcomers that were started", admitted_);
  if (plan_.newcomers > 0 && plan_.disk_losses > 0)
    counts.add("fault: a change of members during a replacement", during_replacement_);
}

}  // namespace metastore::sim
