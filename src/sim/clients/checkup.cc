#include "sim/clients/checkup.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/oracles/storage/waste.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

constexpr std::string_view checkup_script =
#include "sim/clients/checkup_script.txt"
    ;
/// Its lines need less room in the store than this.
constexpr std::int64_t checkup_bytes = 5'000;

/// The time of a call while the leader hands over: the election, the first entry of its term, and the call itself. No
/// election timeout is part of it.
Duration handover_bound(const Plan& plan) {
  const ServiceTerms terms = service_terms(plan);
  return terms.heartbeat * 2 + terms.way_max * 8 + terms.disk_max * 5 + plan.network.delay_max * 8 +
         plan.tuning.task_lag * 40;
}

}  // namespace

void Checkup::begin(Duration bound) {
  bound_ = bound;
  stepped_at_ = stage_.world.now();
  for (const auto& machine : machines_) stepped_at_ = std::max(stepped_at_, machine->calm_down());
  for (std::string_view rest = checkup_script; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (line.starts_with("  ")) {
      lines_.back() += line.substr(1);
    } else if (!line.empty() && !line.starts_with('#')) {
      const auto times = parse_count(line.substr(0, line.find("x ")));
      lines_.insert(lines_.end(), times.value_or(1), std::string(times ? line.substr(line.find(' ') + 1) : line));
    }
  }
  pause(stepped_at_ - stage_.world.now());
}

void Checkup::choose_member() {
  pause(stage_.plan.heartbeat_interval);
  leader_ = leading_machine(machines_).value_or(0);
  const Instant quiet_at = stage_.oracles.service().disturbed_at() + election_timeout_max(stage_.plan) * 2;
  // A lagging loop makes each write count as a delay, and notes on leases may never end.
  if (leader_ == 0 ||
      stage_.world.now() < std::min(quiet_at, stepped_at_ + std::min(bound_ / 2, Duration::seconds(60))))
    return;
  const Machine& leader = *machines_[leader_ - 1];
  std::vector<std::uint64_t> voters;
  for (const std::uint64_t number : draw_order(stage_.plan, prng_)) {
    const Machine& machine = *machines_[number - 1];
    if (!machine.is_admitted()) continue;
    if (machine.is_down() || !machine.is_ready() || machine.status().leader != leader.id()) return;
    if (machine.replica().members().is_provisional() || machine.replica().sends_clients_away()) return;
    // Under a tiny append window, a follower needs minutes to gain on the lease checkpoints. Its reads would time out.
    if (machine.status().applied_index.plus(8) < leader.status().commit_index) return;
    const auto is_cut = [&](const auto& other) {
      return other->is_admitted() && other.get() != &machine && !machine.is_connected(other->id());
    };
    if (std::ranges::any_of(machines_, is_cut)) return;
    if (!machine.status().is_learner) voters.push_back(number);
  }
  member_ = voters[prng_.below(voters.size())];
  successor_ = voters.front() != leader_ ? voters.front() : voters.back();
}

bool Checkup::applies(std::string_view section) {
  const Plan& plan = stage_.plan;
  if (is_leader_changing_) return false;
  const ReplicaStatus status = member().status();
  const auto has_memory = [&](const auto& machine) {
    if (machine->is_down()) return true;
    // An alarm ends by itself only when a tenth is free.
    const Memory& memory = machine->replica().memory();
    return memory.kept() + 3 * checkup_bytes + (section == "[healing]" ? memory.kept_max() / 10 : 0) <=
           memory.kept_max();
  };
  const auto fits = [&](std::uint64_t bytes) {
    if (!std::ranges::all_of(machines_, has_memory)) return false;
    return plan.quota_bytes < 0 || std::cmp_less(bytes + checkup_bytes, plan.quota_bytes * 9 / 10);
  };
  if (section == "[full]") return !status.alarms.empty();
  if (section == "[healing]") {
    // Only its own member knows when a full memory has room again.
    const auto awaits_operator = [&](const auto& machine) {
      return machine->is_down() && machine->was_memory_full() &&
             std::ranges::contains(status.alarms, machine->id(), &kv::Alarm::member);
    };
    return plan.tuning.heals_quota && fits(status.size_in_use_bytes) &&
           std::ranges::none_of(machines_, awaits_operator);
  }
  if (section == "[window]") return plan.uses_sockets && plan.limits.connection_window_bytes < 100'000;
  if (section == "[and no users]") return !is_skipping_ && !plan.has_users();
  if (section == "[idle]") return plan.uses_sockets;
  const bool is_roomy = plan.quota_bytes < 0 && plan.limits.request_bytes_max > 50'000;
  // The large writes take about 100 KB together. A smaller peer queue drops some of them, like a faulty network.
  const bool are_writes_carried =
      machines_.size() == 1 || std::min(plan.limits.peer_urgent_bytes_max, plan.limits.peer_bulk_bytes_max) > 110'000;
  if (section == "[large]") return is_roomy && are_writes_carried && plan.value_bytes_max > 10'000;
  if (section == "[many]") return is_roomy && plan.keys > 256 && plan.limits.txn_ops_max == 128;
  if (section == "[any]") return prng_.chance(1, 2);
  if (!status.alarms.empty() || !fits(status.size_bytes) || prng_.chance(1, 2)) return false;
  if (section == "[room]") return true;
  if (section == "[nested]") return plan.limits.txn_ops_max >= 8;
  if (section == "[pages]") return plan.uses_sockets;
  if (section == "[no users]") return !plan.has_users();
  // A leader gives a handover only one election timeout.
  if (machines_.size() > 1 && plan.has_slow_disks()) return false;
  // A drawn limit on the log can make a healthy member need a snapshot. The bound of a handover has no time for that.
  if (std::ranges::any_of(machines_[leader_ - 1]->replica().raft().peers(), [this](const raft::PeerStatus& peer) {
        return peer.is_snapshotted && (peer.id == member().id() || peer.id == machines_[successor_ - 1]->id());
      })) {
    return !stage_.oracles.excuses(Excuse::skipped_handover);
  }
  if (section == "[move]") return successor_ != leader_;
  ASSERT(section == "[stop]");
  const auto is_voter = [](const auto& machine) { return !machine->is_down() && !machine->status().is_learner; };
  const auto voters = std::ssize(member().replica().raft().conf_state().voters);
  return member_ != leader_ && !plan.is_in_memory && voters >= 3 &&
         std::ranges::count_if(machines_, is_voter) == voters;
}

std::string Checkup::with_values(std::string line) {
  if (!line.contains('$')) return line;
  const auto id = [this](std::uint64_t number) { return std::to_string(machines_[number - 1]->id().value()); };
  const auto set = [&line](std::string_view name, const std::string& value) {
    for (std::size_t at = 0; (at = line.find(name)) != std::string::npos;) line.replace(at, name.size(), value);
  };
  set("$MEMBER", id(member_));
  set("$NUMBER", std::to_string(member_));
  set("$URL", machines_[member_ - 1]->peer_url());
  set("$LEADER", id(leader_));
  set("$SUCCESSOR", id(successor_));
  set("$REVISION", std::to_string(revision_));
  set("$PAGE", std::string(2'000, 'x'));
  std::string puts;
  for (int i = 0; i < 128 && line.contains("$PUTS"); ++i)
    puts += "success { request_put { key: '~m/" + std::to_string(++keys_) + "' lease: 0xa000000004 } } ";
  set("$PUTS", puts);
  set("$LONG", std::string(20'000, 'x'));
  return line;
}

void Checkup::take_line(std::string line) {
  stepped_at_ = stage_.world.now();
  if (line.starts_with('[')) is_skipping_ = !applies(line);
  if (!is_skipping_ && (line == "[move]" || line == "[stop]")) is_leader_changing_ = true;
  if (line.starts_with('[') || is_skipping_) return;
  if (stage_.trace.is_wanted()) stage_.trace.add(stepped_at_, "checkup", line);
  if (line == "stop_leader") return machines_[leader_ - 1]->drain();
  const bool is_beside = line.starts_with("& ");
  line.erase(0, is_beside ? 2 : 0);
  const std::uint64_t number = line.starts_with("move_leader") ? leader_ : member_;
  probes_.emplace_back(transports_.of(number), machines_[number - 1]->id(), with_values(std::move(line)),
                       CallTerms{.requires_leader = prng_.chance(1, 2), .token = token_});
  if (is_beside)
    return pause(prng_.between(Duration(), stage_.plan.peers.network.delay_max + stage_.plan.disk.work_max));
  awaited_ = &probes_.back();
}

std::string Checkup::find_leftover() {
  for (; idle_machines_ < machines_.size(); ++idle_machines_) {
    const auto& machine = machines_[idle_machines_];
    if (machine->is_down()) continue;
    const Replica& replica = machine->replica();
    if (!replica.status().is_idle) return "a member holds requests";
    if (!replica.calls().streams.empty() || replica.metrics().watchers > 0) return "a member holds streams";
    if (replica.store().values().lent_bytes() > 0) return "a member holds fetched values";
    if (!replica.store().is_compacted()) return "a member holds compacted history";
    if (std::string waste = find_waste(machine->subject()); !waste.empty()) return waste;
  }
  return {};
}

void Checkup::check_probes() {
  if (probes_.empty()) return;
  const Instant now = stage_.world.now();
  // With a tiny log, even a healthy follower may need a snapshot, which hides the outcome of its proposals. The later
  // lines depend on that outcome.
  const auto spans_snapshot = [this](const Probe& probe) {
    return stage_.oracles.promptness().has_installed(member().id(), probe.sent_at());
  };
  const auto is_in_doubt = [&](const Probe& probe) {
    return probe.has_failed() && probe.answer().contains(text(ErrorCode::timeout)) && spans_snapshot(probe);
  };
  if (std::ranges::any_of(probes_, is_in_doubt) && stage_.oracles.excuses(Excuse::hidden_checkup)) {
    awaited_ = nullptr;
    probes_.clear();
    lines_.clear();
  }
  probes_.remove_if([&](const Probe& probe) {
    const bool is_late =
        now > stepped_at_ + bound_ || (is_leader_changing_ && now > probe.sent_at() + handover_bound(stage_.plan) &&
                                       !(spans_snapshot(probe) && stage_.oracles.excuses(Excuse::late_handover)));
    if (probe.has_failed() || is_late) {
      constexpr std::size_t shown = 600;
      fail(probe.line().substr(0, shown) + "; after " + std::to_string((now - probe.sent_at()).milliseconds()) +
           " ms, member " + std::to_string(member_) + " has answered: " + probe.answer().substr(0, shown));
    }
    if (!probe.has_passed()) return false;
    if (awaited_ == &probe) awaited_ = nullptr;
    revision_ = std::max(revision_, probe.revision());
    if (const std::string& answer = probe.answer(); answer.starts_with("{ token: "))
      token_ = answer.substr(answer.find('"') + 1, answer.rfind('"') - answer.find('"') - 1);
    ++answered_;
    return true;
  });
}

bool Checkup::go_on() {
  check_probes();
  if (stage_.world.now() > stepped_at_ + bound_)
    fail(member_ == 0 ? "the members do not come to rest" : find_leftover() + ", although its clients are gone");
  while (awaited_ == nullptr && !timer_.is_pending() && !lines_.empty()) {
    if (member_ == 0) {
      choose_member();
    } else if (lines_.front() == "[idle]" && !find_leftover().empty()) {
      pause(stage_.plan.heartbeat_interval);
    } else if (probes_.empty() || !lines_.front().starts_with('[')) {
      take_line(std::move(lines_.front()));
      lines_.pop_front();
    } else {
      break;
    }
  }
  return lines_.empty() && probes_.empty();
}

void Checkup::fail(const std::string& what) {
  stage_.oracles.fail({Oracle::every_call_works, stage_.world.now(), what});
}

void Checkup::count(Counts& counts) const {
  counts.add("judged: checkup, calls", answered_);
  if (machines_.size() > 1) counts.add("judged: checkup, planned changes of leader", is_leader_changing_);
}

}  // namespace metastore::sim
