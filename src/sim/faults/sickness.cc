#include "sim/faults/sickness.h"

#include <algorithm>
#include <string_view>

#include "sim/transport/wire.h"

namespace metastore::sim {

struct Sickness::Kind {
  enum Id : std::uint8_t {
    slow_leader,
    leaders_mtu,
    one_writers_mtu,
    one_ways_mtu,
    followers_disk,
    leaders_disk,
    cut_link,
    flapping_link,
    followers_disks,
    mtu_and_disks,
    all_mtus,
    slow_disks,
    narrow_links,
    one_down,
    sick_successor,
    followers_apart,
    mtu_then_disk,
  };

  Id id;
  std::string_view name;
  bool can_serve;  ///< With three members or more.
  /// The members that must not become successors: 1 is the first leader, and 2 adds the first follower.
  std::uint64_t unfit;
  // The most that all members together may do.
  std::uint64_t step_downs;
  std::uint64_t handovers;
  std::uint64_t send_aways;
  std::int64_t seconds = 30;
};

namespace {

// clang-format off
constexpr Sickness::Kind sicknesses[] = {
    {Sickness::Kind::slow_leader,     "the leader's links are slow",                         true,  0, 0, 0, 0},
    {Sickness::Kind::leaders_mtu,     "the leader's port drops large packets",               true,  1, 1, 0, 1},
    {Sickness::Kind::one_writers_mtu, "the leader drops the large writes of one member",     true,  1, 1, 0, 2},
    {Sickness::Kind::one_ways_mtu,    "a follower's large packets do not reach the leader",  true,  0, 0, 0, 1, 60},
    {Sickness::Kind::followers_disk,  "a follower's disk hangs",                             true,  0, 0, 0, 1},
    {Sickness::Kind::leaders_disk,    "the leader's disk hangs",                             true,  1, 0, 0, 1},
    {Sickness::Kind::cut_link,        "one link of the leader is cut",                       true,  2, 0, 1, 1},
    {Sickness::Kind::flapping_link,   "a cut follows the leader",                            false, 0, 0, 9, 9, 90},
    {Sickness::Kind::followers_disks, "all followers' disks hang",                           false, 0, 0, 0, 0},
    {Sickness::Kind::mtu_and_disks,   "followers hang, and the leader drops large packets",  false, 0, 0, 0, 0},
    {Sickness::Kind::all_mtus,        "all links drop large packets",                        false, 0, 0, 0, 0},
    {Sickness::Kind::slow_disks,      "all disks are slow",                                  false, 0, 0, 0, 0},
    {Sickness::Kind::narrow_links,    "all links are narrow",                                false, 0, 0, 0, 0},
    {Sickness::Kind::one_down,        "one is cut off, and the leader drops large packets",  false, 2, 1, 0, 1},
    {Sickness::Kind::sick_successor,  "a follower's MTU is wrong, then the leader is lost",  false, 2, 1, 0, 3},
    {Sickness::Kind::followers_apart, "followers are apart, and get no large packets",       false, 0, 0, 0, 0},
    // If the chosen successor loses its election, the sick follower may win the next one.
    {Sickness::Kind::mtu_then_disk,   "a follower's MTU is wrong, then the leader hangs",    false, 2, 1, 0, 6},
};
// clang-format on

constexpr std::int64_t reaction_seconds = 15;
/// The manual's three election timeouts, and a second for each way. The timeout of a request is longer.
constexpr std::int64_t renewal_seconds = 5;
constexpr Impairment wrong_mtu{.packet_bytes_max = 3'500};

}  // namespace

Sickness::PinnedClient::PinnedClient(ClientTransport& transport, MemberId id)
    : watch(transport, id, "watch create_request { key: '~w' } => {*} etcdserver: server stopped", {}),
      keep_alives(transport, kv::Method::lease_keep_alive, {.needs_grpc = true}, *this) {}

void Sickness::begin() {
  kind_ = &sicknesses[prng_.below(Kind::mtu_then_disk)];
  // Only this one lets a leader choose between a sick and a well follower with equal logs.
  if (Prng(plan_.seed, "successor").chance(1, 8)) kind_ = &sicknesses[Kind::mtu_then_disk];
  // Only this one leads to a second hand-over.
  if (Prng(plan_.seed, "flapping").chance(1, 6)) kind_ = &sicknesses[Kind::flapping_link];
  run();
}

bool Sickness::try_second() {
  // The second fault begins 30 s after the repair, when a first back-off is over. A flapping link causes longer ones.
  if (first_ != nullptr || kind_->id == Kind::flapping_link || !prng_.chance(2, 3)) return false;
  // The kinds before the flapping link demand service, so they are drawn more often.
  const std::size_t choices = prng_.chance(1, 2) ? std::size_t{Kind::flapping_link} : std::size(sicknesses);
  first_ = std::exchange(kind_, &sicknesses[prng_.below(choices)]);
  second_ = -5;
  value_bytes_ = 4'000;
  only_writer_.reset();
  pinned_.clear();
  before_ = sum_actions();
  return true;
}

void Sickness::fail(Oracle oracle, const std::string& what) {
  const std::string name = (first_ == nullptr ? "" : std::string(first_->name) + "; later ") + std::string(kind_->name);
  stage_.oracles.fail({oracle, world_.now(), name + ", second " + std::to_string(second_) + ": " + what});
}

void Sickness::run() {
  timer_ = world_.after(Duration::seconds(1) + Duration::nanoseconds(1), *this);
  const bool has_ended = second_ == kind_->seconds + reaction_seconds + 10;
  is_over_ = machines_.size() == 1 || !plan_.uses_sockets || (has_ended && !try_second());
  if (is_over_) return;
  // The checkup may have stopped a member.
  const bool is_at_rest = std::ranges::all_of(machines_, [](const auto& one) {
    return one->is_ready() && !one->is_draining() && one->status().leader != MemberId();
  });
  if (second_ < 0 && !is_at_rest) return;
  if (second_ == -2) {
    if (first_ == nullptr)
      calls_.emplace_back(transports_.first(), machine_at(1).id(), "lease_grant ID: 0xb000000001 TTL: 500 => {*}",
                          true);
    for (std::uint64_t number = 1; number <= machines_.size(); ++number)
      pinned_.emplace_back(transports_.of(number), machine_at(number).id());
  }
  check_successors();
  const bool is_repeated = kind_->id == Kind::slow_disks || (kind_->id == Kind::flapping_link && second_ % 10 == 0);
  if (second_ == 0 || (second_ > 0 && second_ < kind_->seconds && is_repeated)) inject();
  if (second_ == 12 && kind_->id == Kind::sick_successor) {
    for (const std::uint64_t one : followers_) cut(leader_, one);
  }
  if (second_ == reaction_seconds && kind_->id == Kind::mtu_then_disk)
    machine_at(leader_).stall(Duration::seconds(kind_->seconds - second_), false);
  if (second_ == kind_->seconds) {
    check_actions();
    network_.mend_all();
    for (const auto& machine : machines_) machine->stall(Duration(), false);
  }
  check_calls();
  if (second_ >= 0) check_streams();
  for (std::uint64_t number = 1; second_ >= 0 && number <= machines_.size(); ++number) call(number);
  ++second_;
}

void Sickness::impair(bool is_only_at_leader, const Impairment& how) {
  for (Site from = 1; from <= machines_.size(); ++from) {
    for (Site to = 1; to <= machines_.size(); ++to) {
      if (!is_only_at_leader || from == leader_ || to == leader_) network_.impair(from, to, how);
    }
  }
}

Impairment Sickness::draw_mtu() {
  // The smaller value travels with the heartbeats, and the larger one on the bulk connection.
  value_bytes_ = prng_.below(2) == 0 ? 2'500 : 4'000;
  return {.packet_bytes_max = 2'400};
}

void Sickness::cut(std::uint64_t one, std::uint64_t other) {
  network_.cut(one, other);
  network_.cut(other, one);
}

void Sickness::inject() {
  trace_.add(world_.now(), "nemesis", std::string(kind_->name));
  leader_ = leading_machine(machines_).value_or(1);
  followers_ = draw_order(plan_, prng_);
  std::erase(followers_, leader_);
  const Duration length = Duration::seconds(kind_->seconds);
  switch (kind_->id) {
    case Kind::slow_leader:
      return impair(true, {.delay = Duration::milliseconds(300)});
    case Kind::one_down:
    case Kind::followers_apart:
      for (const std::uint64_t one : followers_) {
        for (const std::uint64_t other : followers_) {
          if (kind_->id == Kind::followers_apart || one == followers_.front()) cut(one, other);
        }
      }
      if (kind_->id == Kind::one_down) cut(leader_, followers_.front());
      [[fallthrough]];
    case Kind::leaders_mtu:
    case Kind::all_mtus:
      return impair(kind_->id != Kind::all_mtus, wrong_mtu);
    case Kind::followers_disk:
      return machine_at(followers_.front()).stall(length, false);
    case Kind::leaders_disk:
      return machine_at(leader_).stall(length, false);
    case Kind::cut_link:
    case Kind::flapping_link:
      network_.mend_all();
      return cut(leader_, followers_.front());
    case Kind::one_writers_mtu:
      only_writer_ = 1 + prng_.below(machines_.size());
      return impair(true, draw_mtu());
    case Kind::one_ways_mtu:
      // Then no large message travels once that member has sent its clients away.
      if (prng_.chance(1, 2)) only_writer_ = followers_.front();
      return network_.impair(followers_.front(), leader_, draw_mtu());
    case Kind::sick_successor:
    case Kind::mtu_then_disk:
      for (Site to = 1; to <= machines_.size(); ++to) network_.impair(followers_.front(), to, wrong_mtu);
      return;
    case Kind::mtu_and_disks:
      impair(true, wrong_mtu);
      [[fallthrough]];
    case Kind::followers_disks:
      for (const std::uint64_t one : followers_) machine_at(one).stall(length, false);
      return;
    case Kind::slow_disks:
      for (const auto& machine : machines_) machine->stall(Duration::seconds(7), false);
      return;
    case Kind::narrow_links:
      value_bytes_ = 40'000;
      return impair(false, {.trickle = Duration::milliseconds(20)});
  }
}

void Sickness::call(std::uint64_t number) {
  const Machine& machine = machine_at(number);
  const bool is_healed = second_ >= kind_->seconds + reaction_seconds;
  bool is_owed = is_healed || (kind_->can_serve && machines_.size() >= 3 && second_ >= reaction_seconds &&
                               second_ < kind_->seconds - 7);
  const auto send = [&](std::string line) {
    calls_.emplace_back(transports_.of(number), machine.id(), std::move(line), is_owed);
  };
  if (machine.replica().sends_clients_away()) {
    if (is_healed) fail(Oracle::no_false_alarm, "a member does not take its clients again");
    return send("GET /readyz => 503 *sends its clients away*");
  }
  // On narrow links, one write takes eight seconds.
  const bool is_narrow = kind_->id == Kind::narrow_links;
  if (!is_narrow || (number == leader_ && second_ % 10 == 0))
    send("put key: '~s' value: '" + std::string(only_writer_.value_or(number) == number ? value_bytes_ : 1, 'x') +
         "' => { }");
  // These faults leave reads and keep-alives working, unless a member acts.
  is_owed |= kind_->id == Kind::all_mtus || kind_->id == Kind::followers_disks || kind_->id == Kind::followers_apart;
  send("range key: '~w' => { }");
  send("lease_keep_alive ID: 0xb000000001 ; END => { ID: * TTL: * }");
}

void Sickness::check_calls() {
  calls_.remove_if([this](const Call& call) {
    const Probe& probe = call.probe;
    const bool has_failed = probe.has_failed() || world_.now() > probe.sent_at() + Duration::seconds(6);
    if (call.is_owed && has_failed)
      fail(Oracle::avoids_sick_members, probe.line().substr(0, 30) + " has got: " + probe.answer());
    served_ += call.is_owed && probe.has_passed();
    return probe.has_passed() || has_failed;
  });
}

bool Sickness::spares(std::uint64_t number, kv::Method stream) const {
  const bool is_keep_alive = stream == kv::Method::lease_keep_alive;
  if (kind_->send_aways == 0) return true;
  if (machines_.size() < 3) return false;
  switch (kind_->id) {
    case Kind::followers_disk:
      return number != followers_.front() || is_keep_alive;
    case Kind::leaders_disk:
      return number != leader_ || is_keep_alive;
    case Kind::one_ways_mtu:
      // The larger value blocks only the follower's bulk connection, which neither stream needs.
      return number != followers_.front() || value_bytes_ > plan_.limits.peer_bulk_bytes;
    case Kind::leaders_mtu:
      return number != leader_;
    case Kind::cut_link:
      return number != followers_.front();
    default:
      return false;
  }
}

void Sickness::check_streams() {
  std::uint64_t number = 0;
  for (PinnedClient& client : pinned_) {
    const Machine& machine = machine_at(++number);
    const Revision revision = machine.status().revision;
    if (std::exchange(client.revision, revision) != revision) client.applied_in = second_;
    const auto check = [&](kv::Method stream, bool is_ended) {
      if (!spares(number, stream)) return;
      spared_ += machine.replica().sends_clients_away();
      if (is_ended) fail(Oracle::keeps_working_streams, "a member ends a working " + std::string(kv::name(stream)));
    };
    ClientCall& stream = client.keep_alives;
    // Over HTTP/1.1, the member closes the connection without an error.
    const bool has_watch_ended = client.watch.has_passed() || (client.watch.has_failed() && plan_.http1_percent > 0);
    check(kv::Method::watch, has_watch_ended);
    check(kv::Method::lease_keep_alive, stream.error() == text(ErrorCode::stopped) || stream.error() == "");
    const bool is_stale =
        kind_->can_serve && machines_.size() >= 3 && second_ > client.applied_in + reaction_seconds + 5;
    if (is_stale && !has_watch_ended) fail(Oracle::avoids_sick_members, "a stale watch stays open");
    if (stream.is_over()) continue;
    client.unanswered -= std::ssize(stream.take_messages());
    if (client.was_sent_away && client.unanswered >= renewal_seconds)
      fail(Oracle::avoids_sick_members, "a keep-alive stream stays open, although its renewal is overdue");
    client.was_sent_away = transports_.of(number).was_away_since(world_.now());
    stream.send(encode_keep_alive(0xb000000001));
    ++client.unanswered;
  }
}

void Sickness::check_successors() {
  for (const auto& machine : machines_) {
    const MemberId successor = machine->take_successor();
    if (successor == MemberId() || second_ <= 0 || second_ > kind_->seconds) continue;
    if (kind_->unfit == 0 || kind_->unfit >= machines_.size()) continue;
    ++successors_;
    if (successor == machine_at(leader_).id() || (kind_->unfit > 1 && successor == machine_at(followers_.front()).id()))
      fail(Oracle::avoids_sick_members, "a leader chooses a sick successor, although another member is well");
  }
}

ReplicaCounts Sickness::sum_actions() const {
  ReplicaCounts all;
  for (const auto& machine : machines_) {
    const ReplicaCounts counts = machine->replica().metrics().counts;
    all.step_downs += counts.step_downs;
    all.handovers += counts.handovers;
    all.send_aways += counts.send_aways;
  }
  return all;
}

void Sickness::check_actions() {
  ReplicaCounts all = sum_actions();
  all.step_downs -= before_.step_downs;
  all.handovers -= before_.handovers;
  all.send_aways -= before_.send_aways;
  const bool has_lost_one =
      kind_->id == Kind::one_down || kind_->id == Kind::sick_successor || kind_->id == Kind::mtu_then_disk;
  const std::size_t others = machines_.size() - (has_lost_one ? 2 : 1);
  const bool has_other_quorum = others * 2 > machines_.size();
  if (all.step_downs > (has_other_quorum ? kind_->step_downs : 0)) fail(Oracle::no_false_alarm, "a leader steps down");
  if (all.handovers > kind_->handovers) fail(Oracle::no_false_alarm, "a leader hands over");
  // If the first lost write blocks the reads too, the clients may return before the second one is lost.
  const bool may_return = kind_->id == Kind::one_ways_mtu && value_bytes_ <= plan_.limits.peer_bulk_bytes;
  const bool is_excused =
      may_return && all.send_aways == kind_->send_aways + 1 && stage_.oracles.excuses(Excuse::second_send_away);
  if (all.send_aways > kind_->send_aways && !is_excused)
    fail(Oracle::no_false_alarm, "a member sends its clients away");
  if (kind_->id == Kind::cut_link && has_other_quorum && all.handovers == 0)
    fail(Oracle::avoids_sick_members, "the leader does not hand over");
  if (kind_->id == Kind::flapping_link && has_other_quorum && all.handovers < 2)
    fail(Oracle::avoids_sick_members, "the next leader does not hand over");
}

void Sickness::count(Counts& counts) const {
  if (!has_begun()) return;
  counts.add("fault: lasting, " + std::string(kind_->name), 1);
  if (first_ != nullptr) counts.add("fault: lasting, " + std::string(first_->name), 1);
  counts.add("fault: lasting, a second one", first_ != nullptr);
  counts.add("judged: calls during and after a lasting fault", served_);
  counts.add("judged: working streams while clients are sent away", spared_);
  counts.add("judged: successors of sick leaders", successors_);
}

}  // namespace metastore::sim
