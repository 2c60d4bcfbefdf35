#include "sim/plan/plan.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/prng.h"
#include "sim/plan/draw_scaled.h"
#include "sim/plan/drawn_limits.h"
#include "sim/plan/profiles.h"
#include "sim/plan/reorder.h"

namespace metastore::sim {
namespace {

/// How much one member's timeouts may differ from those of the plan.
constexpr std::int64_t timeout_percent_min = 90;
constexpr std::int64_t timeout_percent_max = 130;
/// See Plan::work_max.
constexpr std::uint64_t usual_work = 60'000;

/// In some seeds the quota is reached at some point, and no operator clears the alarm.
std::int64_t draw_quota(std::uint64_t seed) {
  Prng prng(seed, "plan quota");
  const std::uint64_t drawn = draw_scaled(prng, 20'000, 1'000'000);
  return prng.chance(1, 10) ? static_cast<std::int64_t>(drawn) : -1;
}

NetworkFaults draw_network(std::uint64_t seed) {
  Prng prng(seed, "plan network");
  NetworkFaults network;
  network.delay_min = draw_scaled(prng, Duration::microseconds(10), Duration::milliseconds(2));
  network.delay_max = network.delay_min + draw_scaled(prng, Duration::microseconds(1), Duration::milliseconds(100));
  if (prng.chance(1, 2)) network.piece_bytes_max = draw_scaled(prng, 1, 2'000);
  if (prng.chance(1, 2)) network.reset_chance = static_cast<std::uint32_t>(draw_scaled(prng, 10, 1'000));
  network.reset_after_max = draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(20));
  network.window_bytes = draw_scaled(prng, 1'024, 262'144);
  return network;
}

void draw_faults(Plan& plan) {
  Prng prng(plan.seed, "plan faults");
  // A crash can damage unsynced writes in several ways. Most seeds use most of them. Some use few, so that the others
  // do not hide their effect.
  for (std::uint32_t& weight : plan.crash_weights) weight = prng.chance(3, 4) ? 1 : 0;
  if (std::all_of(plan.crash_weights.begin(), plan.crash_weights.end(), [](auto weight) { return weight == 0; })) {
    plan.crash_weights[static_cast<std::size_t>(CrashFate::lost)] = 1;
  }
  plan.faults_max = draw_scaled(prng, 1, 24);
  plan.fault_interval_max = draw_scaled(prng, Duration::milliseconds(50), Duration::seconds(20));
  plan.down_max = draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(5));
  plan.operations_ahead_max = draw_scaled(prng, 1, 200);
  plan.boot_crash_percent = prng.chance(1, 2) ? static_cast<std::uint32_t>(prng.between(5, 60)) : 0;
  plan.boot_operations_ahead_max = draw_scaled(prng, 1, 64);
  const bool is_calm = prng.chance(1, 8);
  for (std::size_t kind = 0; kind <= static_cast<std::size_t>(Fault::disk_full); ++kind) {
    plan.fault_weights[kind] = !is_calm && prng.chance(2, 3) ? 1 : 0;
  }
  if (!is_calm && prng.chance(1, 3)) plan.flip_percent = static_cast<std::uint32_t>(prng.between(5, 60));
  plan.disk.work_min = draw_scaled(prng, Duration::microseconds(20), Duration::milliseconds(2));
  plan.disk.work_max = plan.disk.work_min + draw_scaled(prng, Duration::microseconds(1), Duration::milliseconds(50));
  plan.disk.report_max = draw_scaled(prng, Duration::microseconds(1), Duration::milliseconds(2));
  if (prng.chance(1, 3)) {
    plan.disk.stall_chance = static_cast<std::uint32_t>(draw_scaled(prng, 1, 100));
    plan.disk.stall = draw_scaled(prng, Duration::milliseconds(10), Duration::seconds(4));
  }
}

void draw_disasters(Plan& plan) {
  Prng prng(plan.seed, "plan disasters");
  const bool is_any = !plan.is_calm() && prng.chance(2, 3);
  for (std::size_t kind = 0; kind <= static_cast<std::size_t>(Disaster::empty_disk); ++kind) {
    plan.disaster_weights[kind] = is_any && prng.chance(1, 2) ? 1 : 0;
  }
  // Few plans keep this one, and it needs all members running.
  plan.disaster_weights[static_cast<std::size_t>(Disaster::empty_disk)] *= 4;
  plan.disasters_max = draw_scaled(prng, 1, 12);
  plan.disaster_interval_max = draw_scaled(prng, Duration::milliseconds(200), Duration::seconds(30));
}

/// The members that lag and the one without its disk form a quorum only if the number of voters is odd.
void draw_relapses(Plan& plan) {
  Prng prng(plan.seed, "plan relapses");
  const bool is_any = prng.chance(2, 3);
  if (plan.machines() != plan.members || plan.members % 2 == 0 || plan.members == 1 || plan.is_calm() || !is_any)
    return;
  plan.relapses = draw_scaled(prng, 1, 3);
}

/// Draws pauses of processes and jumps of clocks.
void draw_pauses(Plan& plan) {
  if (plan.is_calm()) return;
  Prng prng(plan.seed, "plan pauses");
  if (prng.chance(1, 2)) plan.fault_weights[static_cast<std::size_t>(Fault::pause)] = 1;
  if (prng.chance(2, 3)) plan.disaster_weights[static_cast<std::size_t>(Disaster::leader_pauses)] = 2;
  if (prng.chance(1, 3)) plan.fault_weights[static_cast<std::size_t>(Fault::clock_jump)] = 1;
  if (plan.tuning.archives && prng.chance(1, 2)) plan.fault_weights[static_cast<std::size_t>(Fault::clock_jump)] = 3;
}

/// Draws members that start with different settings, and misdirected writes.
void draw_oddities(Plan& plan) {
  if (plan.is_calm()) return;
  Prng settings(plan.seed, "plan configurations");
  if (settings.chance(1, 3)) plan.reconfigure_percent = static_cast<std::uint32_t>(settings.between(10, 80));
  Prng misplaced(plan.seed, "plan misplaced");
  if (misplaced.chance(1, 3)) plan.misplaced_percent = static_cast<std::uint32_t>(misplaced.between(5, 60));
}

/// In some clusters, only a quorum recovers when the faults end.
void draw_rest(Plan& plan) {
  Prng prng(plan.seed, "plan rest");
  const bool is_any = prng.chance(1, 2);
  for (std::uint32_t& weight : plan.rest_weights) weight = is_any && prng.chance(2, 3) ? 1 : 0;
}

void draw_workload(Plan& plan) {
  Prng prng(plan.seed, "plan workload");
  plan.operations = draw_scaled(prng, 800, 6'400);
  plan.clients = draw_scaled(prng, 1, 24);
  plan.think_max = draw_scaled(prng, Duration::microseconds(50), Duration::seconds(1));
  plan.patience_min = draw_scaled(prng, Duration::milliseconds(20), Duration::seconds(5));
  plan.patience_max = plan.patience_min + draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(10));
  plan.keys = draw_scaled(prng, 1, 64);
  plan.value_bytes_max = draw_scaled(prng, 1, 4'000);
  for (std::size_t kind = 0; kind <= static_cast<std::size_t>(Kind::leases); ++kind) {
    plan.mix[kind] = prng.chance(3, 4) ? static_cast<std::uint32_t>(prng.between(1, 10)) : 0;
  }
  // Some requests must write, and not all may be errors.
  plan.mix[static_cast<std::size_t>(Kind::put)] += 5;
  plan.mix[static_cast<std::size_t>(Kind::malformed)] =
      std::min(plan.mix[static_cast<std::size_t>(Kind::malformed)], 2u);
  // Half of the seeds have leases. Other requests about leases need grants.
  const bool has_leases = prng.chance(1, 2);
  for (const Kind kind : {Kind::grant, Kind::revoke, Kind::time_to_live, Kind::leases}) {
    std::uint32_t& weight = plan.mix[static_cast<std::size_t>(kind)];
    weight = has_leases ? std::min(weight, 3u) : 0;
    if (has_leases && kind == Kind::grant) weight += 1;
  }
  if (has_leases) {
    plan.leased_percent = static_cast<std::uint32_t>(prng.between(5, 60));
    plan.ttl_seconds_max = static_cast<std::int64_t>(draw_scaled(prng, 1, 16));
    plan.lease_clients = prng.chance(2, 3) ? draw_scaled(prng, 1, 4) : 0;
  }
  plan.historical_percent = prng.chance(1, 2) ? static_cast<std::uint32_t>(prng.between(1, 60)) : 0;
  plan.serializable_percent = prng.chance(1, 2) ? static_cast<std::uint32_t>(prng.between(1, 60)) : 0;
  plan.heartbeat_interval = draw_scaled(prng, Duration::milliseconds(5), Duration::milliseconds(500));
  plan.election_timeout = plan.heartbeat_interval * prng.between(5, 10);
  plan.checkpoint_interval = draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(10));
  plan.watch_progress_interval = draw_scaled(prng, Duration::milliseconds(50), Duration::seconds(100));
}

/// Draws maintenance requests and the traffic of Kubernetes, in some seeds.
void draw_maintenance(Plan& plan) {
  Prng prng(plan.seed, "plan maintenance");
  const auto hashes = static_cast<std::uint32_t>(prng.between(1, 4));
  plan.mix[static_cast<std::size_t>(Kind::hash_kv)] = prng.chance(1, 2) ? hashes : 0;
  plan.makes_room = plan.quota_bytes >= 0 && prng.chance(2, 3);
  const auto percent = static_cast<std::uint32_t>(prng.between(20, 95));
  plan.traffic_percent = prng.chance(1, 8) ? percent : 0;
  plan.traffic_compaction_interval = draw_scaled(prng, Duration::milliseconds(100), Duration::seconds(10));
}

/// Some seeds have automatic compaction.
void draw_auto_compaction(Plan& plan) {
  Prng prng(plan.seed, "plan auto-compaction");
  const Duration period = draw_scaled(prng, Duration::milliseconds(500), Duration::seconds(60));
  const std::uint64_t revisions = draw_scaled(prng, 1, 500);
  if (!prng.chance(1, 4)) return;
  if (prng.chance(2, 3)) {
    plan.retention_period = period;
  } else {
    plan.retention_revisions = revisions;
    plan.limits.retention_look_ms = draw_scaled(prng, 100, 10'000);
  }
}

/// Some seeds have locks and elections, which need leases.
void draw_lock_clients(Plan& plan) {
  Prng prng(plan.seed, "plan contenders");
  if (!prng.chance(1, 3)) return;
  plan.lock_clients = draw_scaled(prng, 2, 6);
  plan.hold_max = draw_scaled(prng, Duration::milliseconds(5), Duration::seconds(10));
  const auto ttl_seconds_max = static_cast<std::int64_t>(draw_scaled(prng, 1, 8));
  if (plan.ttl_seconds_max == 0) plan.ttl_seconds_max = ttl_seconds_max;
}

PeerFaults draw_peers(std::uint64_t seed) {
  Prng prng(seed, "plan peers");
  PeerFaults peers;
  NetworkFaults& network = peers.network;
  network.delay_min = draw_scaled(prng, Duration::microseconds(10), Duration::milliseconds(2));
  network.delay_max = network.delay_min + draw_scaled(prng, Duration::microseconds(1), Duration::milliseconds(50));
  if (prng.chance(1, 3)) network.piece_bytes_max = draw_scaled(prng, 16, 8'192);
  if (prng.chance(1, 2)) network.reset_chance = static_cast<std::uint32_t>(draw_scaled(prng, 10, 1'000));
  network.reset_after_max = draw_scaled(prng, Duration::milliseconds(10), Duration::seconds(60));
  network.window_bytes = draw_scaled(prng, 1'024, 262'144);
  MessageFaultRates& messages = peers.messages;
  if (prng.chance(1, 2)) messages.lost_permille = static_cast<std::uint32_t>(draw_scaled(prng, 1, 200));
  if (prng.chance(1, 2)) messages.repeated_permille = static_cast<std::uint32_t>(draw_scaled(prng, 1, 200));
  if (prng.chance(1, 2)) messages.late_permille = static_cast<std::uint32_t>(draw_scaled(prng, 1, 50));
  messages.late_max = draw_scaled(prng, Duration::milliseconds(10), Duration::seconds(20));
  const bool is_cut = prng.chance(3, 4);
  for (std::uint32_t& weight : peers.cut_weights) weight = is_cut && prng.chance(1, 2) ? 1 : 0;
  peers.cut_interval_max = draw_scaled(prng, Duration::milliseconds(100), Duration::seconds(30));
  peers.cut_max = draw_scaled(prng, Duration::milliseconds(50), Duration::seconds(20));
  return peers;
}

/// Some clusters add and remove members.
void draw_member_changes(Plan& plan) {
  Prng prng(plan.seed, "plan member changes");
  if (plan.members == 1) return;
  plan.newcomers = 1 + prng.below(2);
  plan.member_changes = draw_scaled(prng, 2, 32);
  plan.member_change_interval_max = draw_scaled(prng, Duration::milliseconds(200), Duration::seconds(3));
  // Connections rarely survive for five seconds among faults, so most changes would be refused.
  plan.limits.peer_settled_ms = std::min(plan.limits.peer_settled_ms, draw_scaled(prng, 1, 500));
  // While a member runs on an empty disk, the set of members must not change.
  plan.disaster_weights[static_cast<std::size_t>(Disaster::empty_disk)] = 0;
}

/// Some clusters have leader transfers without a failure.
void draw_leader_transfers(Plan& plan) {
  Prng prng(plan.seed, "plan successions");
  if (plan.members == 1 || prng.chance(1, 2)) return;
  plan.leader_transfers = draw_scaled(prng, 1, 16);
  plan.leader_transfer_interval_max = draw_scaled(prng, Duration::milliseconds(50), Duration::seconds(4));
}

/// In some clusters two members lead, or believe so, and both get requests for changes of members. With four voters or
/// more, one removal on each side can leave two majorities.
void draw_split_brains(Plan& plan, bool may_grow) {
  Prng prng(plan.seed, "plan schisms");
  const bool is_any = prng.chance(plan.newcomers > 0 ? 3 : 1, 4);
  const bool is_alone = prng.chance(1, 4);
  const bool is_even = prng.chance(1, 2);
  if (plan.members == 1 || !is_any) return;
  plan.split_brains = draw_scaled(prng, 2, 16);
  plan.split_brain_interval_max = draw_scaled(prng, Duration::milliseconds(50), Duration::seconds(2));
  // Mending one cut mends all, so there is mostly only one source of cuts.
  if (prng.chance(2, 3)) plan.peers.cut_weights = {};
  if (!may_grow || plan.newcomers == 0) return;
  if (is_alone) {
    plan.members = 1;
    plan.leader_transfers = 0;
  } else if (is_even) {
    plan.members = 4;
  }
}

/// In some clusters that add members, a member that installs a snapshot is to become leader.
void draw_elections_during_install(Plan& plan) {
  Prng prng(plan.seed, "plan inheritances");
  const bool is_any = prng.chance(1, 2);
  if (plan.newcomers == 0 || plan.is_calm() || !is_any) return;
  plan.elections_during_install = draw_scaled(prng, 1, 6);
}

/// Two voters must be able to go on without a member that has stopped for good.
void draw_copies(Plan& plan) {
  Prng prng(plan.seed, "plan copies");
  if (plan.members < 3 || plan.newcomers > 0 || prng.chance(1, 2)) return;
  plan.clones = prng.below(3);
  plan.rollbacks = prng.below(5);
  plan.peers.messages.loses_reminders = prng.chance(1, 2);
  if (plan.rollbacks == 0) return;
  plan.relapses = plan.disaster_weights[static_cast<std::size_t>(Disaster::empty_disk)] = 0;
}

/// Two such members could not reach each other.
void draw_undialable(Plan& plan) {
  Prng prng(plan.seed, "plan undialable");
  if (plan.members > 1 && plan.newcomers == 0 && prng.chance(1, 6)) plan.undialable = 1 + prng.below(plan.members);
}

/// A crash may undo the knowledge that the last update is committed. Then the other voters must be a quorum.
void draw_moves(Plan& plan) {
  Prng prng(plan.seed, "plan moves");
  const bool has_all_voters =
      plan.newcomers + plan.undialable + plan.rollbacks + plan.disk_losses + plan.conversions == 0;
  if (plan.members < 3 || !has_all_voters || plan.is_in_memory || prng.chance(1, 2)) return;
  plan.moves = draw_scaled(prng, 2, 12);
  plan.rest_weights = {};
  // On an empty disk, the new flags would make another member.
  plan.relapses = plan.disaster_weights[static_cast<std::size_t>(Disaster::empty_disk)] = 0;
}

void draw_slow_connects(Plan& plan) {
  Prng prng(plan.seed, "plan slow connects");
  if (plan.machines() > 1 && !plan.is_timed() && prng.chance(1, 10))
    plan.peers.network.connect_delay_max = prng.between(Duration::milliseconds(200), Duration::seconds(6));
}

/// No client is served before all members have run once, each as this version.
void draw_root_password(Plan& plan) {
  const std::uint64_t hindrances = plan.newcomers + plan.rollbacks + plan.disk_losses + plan.conversions;
  if (!plan.has_users() || !plan.uses_sockets || hindrances > 0 || Prng(plan.seed, "plan root").chance(1, 4)) return;
  plan.tuning.has_root_password = true;
  plan.rest_weights = {};
  if (plan.members < 3 || plan.writes_on || plan.ends_with_sickness || Prng(plan.seed, "plan set-up").chance(1, 4))
    return;
  plan.interrupts_set_up = true;
  // The commands then travel one by one.
  plan.limits.append_message_bytes_max = plan.limits.append_window_bytes_max = 1;
}

/// With frequent compactions and slow erases, a base becomes due while the engine still has erases to do.
void draw_slow_erases(Plan& plan) {
  Prng prng(plan.seed, "plan slow erases");
  if (plan.tuning.trace_bytes == 0 || prng.chance(2, 3)) return;
  plan.mix[static_cast<std::size_t>(Kind::compact)] += 2;
  plan.checkpoint_interval = std::min(plan.checkpoint_interval, Duration::milliseconds(50));
  plan.limits.upkeep_slice_bytes = lowest_drawn("upkeep_slice_bytes");
}

/// Some bugs need a long history, or many faults in a row.
void draw_length(Plan& plan) {
  if (!Prng(plan.seed, "plan length").chance(1, 200)) return;
  for (std::uint64_t* count : {&plan.operations, &plan.work_max, &plan.faults_max, &plan.disasters_max}) *count *= 10;
}

void draw_rare_moments(Plan& plan) {
  Prng prng(plan.seed, "plan rare moments");
  if (prng.chance(1, 2)) plan.rare_moments = draw_scaled(prng, 2, 16);
}

void draw_backups(Plan& plan) {
  Prng prng(plan.seed, "plan backups");
  if (prng.chance(1, 2)) plan.backups = draw_scaled(prng, 1, 6);
}

/// Some clusters lose their leader at critical moments.
void draw_losses_of_leaders(Plan& plan) {
  if (plan.machines() == 1 || plan.is_calm()) return;
  Prng senders(plan.seed, "plan sender losses");
  if (senders.chance(1, 2)) plan.sender_losses = draw_scaled(senders, 1, 3);
  // As for relapses, the members that lag and one more form a quorum only if the number of voters is odd.
  Prng deposed(plan.seed, "plan depositions");
  const bool is_possible = plan.newcomers == 0 && plan.members % 2 == 1;
  if (is_possible && deposed.chance(1, 2)) plan.depositions = draw_scaled(deposed, 1, 4);
}

/// Under steady writes, a member catches up only if the leader may keep the entries after its snapshot
/// (docs/reference/limitations.md).
void allow_catching_up(Plan& plan) {
  plan.limits.pinned_bytes_max = std::max<std::uint64_t>(plan.limits.pinned_bytes_max, 65'536);
}

/// In some clusters a member that was away mostly needs a snapshot. In some of these, writes continue while it receives
/// that.
void draw_short_log(Plan& plan) {
  Prng prng(plan.seed, "plan short log");
  if (plan.machines() == 1) return;
  plan.writes_on = prng.chance(1, 2);
  plan.limits.log_entries_kept = draw_scaled(prng, 1, plan.writes_on ? 8 : 64);
  if (plan.writes_on) allow_catching_up(plan);
  const Duration longest = Duration::milliseconds(plan.writes_on ? 20 : 500);
  plan.checkpoint_interval = std::min(plan.checkpoint_interval, draw_scaled(prng, Duration::milliseconds(1), longest));
}

void draw_users(Plan& plan) {
  Prng prng(plan.seed, "plan users");
  plan.users = 1 + prng.below(4);
  plan.user_think_max = std::max(plan.think_max, Duration::milliseconds(5)) * prng.between(1, 8);
  plan.token_ttl = draw_scaled(prng, Duration::milliseconds(500), Duration::seconds(300));
}

void draw_readers(Plan& plan) {
  Prng prng(plan.seed, "plan readers");
  if (prng.chance(1, 2)) plan.reading_pause_max = draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(2));
}

void draw_sockets(Plan& plan) {
  Prng prng(plan.seed, "plan sockets");
  plan.uses_sockets = true;
  plan.calls_a_connection = draw_scaled(prng, 1, 16);
  if (prng.chance(1, 2)) plan.client_window_bytes = static_cast<std::uint32_t>(draw_scaled(prng, 4'096, 65'535));
  if (prng.chance(1, 4)) plan.http1_percent = static_cast<std::uint32_t>(prng.between(10, 50));
  if (prng.chance(3, 4)) plan.http2_variety_percent = static_cast<std::uint32_t>(prng.between(5, 50));
}

/// Real members have both sockets and a memory limit.
void draw_deployment(Plan& plan) {
  Prng prng(plan.seed, "plan deployment");
  const bool has_own_limits = plan.limits.memory_bytes_max < no_bound || plan.is_timed();
  if (has_own_limits || plan.value_bytes_max > 12'000 || plan.adds_only_learners) return;
  if (!prng.chance(plan.uses_sockets ? 60 : 19, 100)) return;
  if (!plan.uses_sockets) draw_sockets(plan);
  deploy(plan, prng);
}

/// A few clients must be able to fill the budget, and to stall within the time of the workload.
void draw_stalling_clients(Plan& plan) {
  Prng prng(plan.seed, "plan stalling clients");
  if (!plan.uses_sockets || plan.limits.clients_bytes_max == no_bound || prng.chance(1, 3)) return;
  plan.stalling_groups = draw_scaled(prng, 2, 8);
  plan.limits.clients_bytes_max = std::min(plan.limits.clients_bytes_max, draw_scaled(prng, 100'000, 400'000));
  plan.limits.client_stall_ms =
      draw_scaled(prng, 50, 500) + static_cast<std::uint64_t>((plan.network.delay_max * 8).milliseconds());
  plan.think_max = std::max(plan.think_max, Duration::milliseconds(100));
  if (plan.writes_on || prng.chance(1, 2)) return;
  // Their lists stay unfinished, and pin history that is compacted meanwhile.
  plan.limits.pinned_bytes_max = draw_scaled(prng, 1, 4'000);
  plan.limits.stream_credit_bytes = draw_scaled(prng, 1'000, 16'000);
  plan.mix[static_cast<std::size_t>(Kind::compact)] += 2;
}

/// An only voter waits for no peer, so nothing but its care for the learners lets them catch up.
void draw_only_learners(Plan& plan) {
  if (plan.newcomers == 0 || !Prng(plan.seed, "plan only learners").chance(1, 8)) return;
  plan.adds_only_learners = plan.writes_on = true;
  plan.members = 1;
  plan.tuning.max_learners = plan.newcomers;
  plan.leader_transfers = plan.split_brains = plan.elections_during_install = plan.reconfigure_percent = 0;
  plan.rest_weights = {};
  // The last learner must get the whole state within the bound of the final phase.
  Limits& limits = plan.limits;
  limits.pinned_bytes_max = Limits().pinned_bytes_max;
  for (const Limit size :
       {&Limits::snapshot_part_bytes, &Limits::append_window_bytes_max, &Limits::append_message_bytes_max,
        &Limits::wal_batch_bytes_max, &Limits::peer_urgent_bytes_max})
    limits.*size = std::max<std::uint64_t>(limits.*size, 8'192);
}

/// The size of the largest request also limits the fragments of watch responses.
void fit_requests(Plan& plan, Prng& prng) {
  if (prng.chance(1, 2)) plan.limits.txn_ops_max = std::min<std::uint64_t>(plan.limits.txn_ops_max, 4);
  const std::uint64_t largest = std::max<std::uint64_t>(plan.limits.txn_ops_max * 3, 10) * (plan.value_bytes_max + 300);
  plan.limits.request_bytes_max = std::min(plan.limits.request_bytes_max, largest);
  plan.limits.receive_slack_bytes = 1;
}

/// Adapts timeouts so that the members can elect a leader, and gives each of them less to do.
void fit_timeouts(Plan& plan) {
  // A vote must be written, sent and answered within an election timeout, or no leader is ever elected.
  const Duration round = plan.disk.work_max * 2 + plan.disk.report_max * 2 + plan.peers.network.delay_max * 2;
  const std::int64_t ticks = plan.election_timeout.nanoseconds() / plan.heartbeat_interval.nanoseconds();
  // More frequent heartbeats, and clients that pause, would cost more time than they are worth.
  plan.heartbeat_interval = std::max({plan.heartbeat_interval, Duration::milliseconds(30), round * 3 / ticks});
  plan.operations = std::max<std::uint64_t>(plan.operations / 2, 200);
  plan.think_max = std::min(plan.think_max, Duration::milliseconds(200));
  plan.election_timeout = plan.heartbeat_interval * ticks;
}

/// Each sync of each member takes up to one and a half election timeouts.
void slow_down_disks(Plan& plan, Prng& prng, bool keeps_lease_checkpoints) {
  // A request has 5 s besides its election timeouts, and needs several syncs. A keep-alive can need six.
  plan.election_timeout =
      std::min(plan.election_timeout, Duration::milliseconds(keeps_lease_checkpoints ? 700 : 1'000));
  plan.heartbeat_interval = std::min(plan.heartbeat_interval, plan.election_timeout / 5);
  WorkerLatency& disk = plan.disk;
  disk.work_max = plan.election_timeout * prng.between(80, 150) / 100;
  disk.work_min = disk.work_max * prng.between(50, 100) / 100;
  disk.stall_chance = 0;
  plan.patience_min = plan.patience_min + disk.work_max * 4;
  plan.patience_max = plan.patience_max + disk.work_max * 4;
  // With tiny limits, each small step would need a sync of its own.
  const Limits drawn = plan.limits;
  plan.limits = {.log_entries_kept = drawn.log_entries_kept, .wal_segment_bytes = 262'144};
  if (keeps_lease_checkpoints) plan.limits.lease_checkpoint_ms = drawn.lease_checkpoint_ms;
  if (drawn.memory_bytes_max < no_bound) limit_memory(plan, drawn.memory_bytes_max);
}

void draw_prefix_quotas(Plan& plan) {
  Prng prng(plan.seed, "plan prefix quotas");
  if (!prng.chance(1, 8)) return;
  const std::uint64_t keys = draw_scaled(prng, 1, plan.keys);
  const std::uint64_t units = prng.below(3);
  if (units != 0) plan.tuning.prefix_keys = keys;
  if (units != 1) plan.tuning.prefix_bytes = keys * (50 + plan.value_bytes_max / 2);
  if (plan.members > 1 && prng.chance(1, 4)) plan.tuning.without_quotas = 1 + prng.below(plan.members);
}

void draw_damage(Plan& plan) {
  if (plan.ends_with_bulk_jobs) return;
  Prng prng(plan.seed, "plan damage");
  if (prng.chance(1, 3)) plan.damaged_snapshot_percent = static_cast<std::uint32_t>(prng.between(20, 70));
  if (plan.is_in_memory) return;
  if (prng.chance(1, 3)) plan.unsynced_kill_percent = static_cast<std::uint32_t>(prng.between(20, 80));
  // A forced member may write another entry with the same index and term.
  if (prng.chance(1, 3) && plan.forced_clusters == 0) plan.salvages = 1 + prng.below(2);
  // The recorder keeps compacted records on the disk.
  if (plan.tuning.trace_bytes > 0 || prng.chance(1, 8)) plan.short_starts = 1 + prng.below(2);
}

void draw_repairs(Plan& plan) {
  if (plan.is_timed()) return;
  Prng prng(plan.seed, "plan repairs");
  // Their reports of hashes may come after the leader's timeout.
  if (plan.is_in_memory || plan.has_slow_disks() || plan.peers.network.connect_delay_max > Duration()) return;
  Tuning& tuning = plan.tuning;
  plan.ends_with_scrub = plan.limits.scrub_interval_ms <= 5'000;
  plan.ends_with_second_cluster = tuning.rejoins && (plan.members == 1 || tuning.stale_flags > 0);
  // The oracles of a replay rightly object to states that differ.
  if (tuning.checks_recordings) return;
  plan.ends_with_corruption = plan.machines() > 1 && (tuning.rejoins || prng.chance(1, tuning.checks_at_start ? 4 : 2));
  if (plan.ends_with_corruption && (plan.limits.state_hash_entries > 16 || tuning.check_interval > Duration()))
    tuning.check_interval = prng.between(Duration::seconds(1), Duration::seconds(3));
}

/// Faults end with the requests. So they must come sooner if the clients are fast.
void fit_faults(Plan& plan) {
  const auto rounds = static_cast<std::int64_t>(std::min<std::uint64_t>(plan.operations, 2'000) / plan.clients);
  const Duration load = (plan.think_max + plan.disk.work_max + plan.network.delay_max) * rounds / 2;
  const Duration longest = load / 2 + plan.election_timeout * static_cast<std::int64_t>(plan.members * 2);
  for (Duration* interval : {&plan.fault_interval_max, &plan.disaster_interval_max, &plan.peers.cut_interval_max}) {
    *interval = std::min(*interval, longest);
  }
}

/// A run ends with a list of all keys, whose client waits ten seconds. Each round trip carries one window of it.
void fit_client_window(Plan& plan) {
  const auto round_trip_ms = static_cast<std::uint64_t>(plan.network.delay_max.milliseconds());
  const auto needed = static_cast<std::uint32_t>(plan.keys * plan.value_bytes_max * round_trip_ms / 10'000);
  plan.client_window_bytes = std::max(plan.client_window_bytes, needed);
}

/// Some leases of the workload outlive the run. Their checkpoints are writes that go on after the clients have stopped.
void fit_lease_checkpoints(Plan& plan) {
  if (plan.machines() == 1 || plan.mix[static_cast<std::size_t>(Kind::grant)] == 0) return;
  if (plan.limits.lease_checkpoint_ms < Limits().lease_checkpoint_ms) allow_catching_up(plan);
}

/// The archive has a read of its own under way most of the time. The clients keep the drawn limit.
void fit_pending_reads(Plan& plan) {
  if (plan.tuning.archives && plan.limits.reads_pending_max < no_bound) ++plan.limits.reads_pending_max;
}

}  // namespace

Plan draw_plan(std::uint64_t seed, std::uint64_t members, std::string_view profile_name) {
  const Profile& profile = profile_name.empty() ? draw_profile(seed) : *find_profile(profile_name);
  Prng prng(seed, "plan of the profile");
  Plan plan{.seed = seed, .profile = profile.name, .work_max = usual_work, .has_checkup = true, .inquires = true};
  draw_workload(plan);
  draw_lock_clients(plan);
  draw_faults(plan);
  plan.limits = draw_limits(seed);
  plan.quota_bytes = draw_quota(seed);
  draw_maintenance(plan);
  draw_auto_compaction(plan);
  if (prng.chance(1, 2)) plan.clock_pace_ppm = static_cast<std::uint32_t>(draw_scaled(prng, 10, 100'000));
  if (prng.chance(2, 3)) plan.watchers = draw_scaled(prng, 1, 6);
  plan.network = draw_network(seed);
  plan.peers = draw_peers(seed);
  plan.tuning = draw_tuning(seed);
  plan.signs_tokens = Prng(seed, "plan tokens").chance(1, 3);
  draw_disasters(plan);
  draw_pauses(plan);
  draw_oddities(plan);
  draw_rest(plan);
  draw_backups(plan);
  draw_rare_moments(plan);
  draw_readers(plan);
  plan.members = members > 0 ? members : 1 + prng.weighted(profile.sizes.data(), profile.sizes.size());
  if (prng.chance(profile.sockets_percent, 100)) draw_sockets(plan);
  if (prng.chance(profile.users_percent, 100)) draw_users(plan);
  if (prng.chance(profile.changes_percent, 100)) draw_member_changes(plan);
  draw_leader_transfers(plan);
  // With few voters, the vote of each new member is soon needed.
  if (members == 0 && plan.newcomers > 0 && prng.chance(1, 4)) plan.members = 2;
  draw_split_brains(plan, members == 0);
  draw_relapses(plan);
  draw_elections_during_install(plan);
  draw_losses_of_leaders(plan);
  draw_copies(plan);
  draw_undialable(plan);
  if (prng.chance(profile.short_log_percent, 100)) draw_short_log(plan);
  if (members == 0) draw_only_learners(plan);
  profile.shape(plan, prng);
  draw_deployment(plan);
  draw_moves(plan);
  draw_slow_connects(plan);
  draw_root_password(plan);
  draw_slow_erases(plan);
  if (prng.chance(1, 3) && !plan.ends_with_sickness) fit_requests(plan, prng);
  if (plan.machines() > 1) fit_timeouts(plan);
  if (Prng(seed, "plan slow disks").chance(profile.slow_disks_percent, 100))
    slow_down_disks(plan, prng, profile.slow_disks_percent < 100);
  draw_stalling_clients(plan);
  fit_faults(plan);
  draw_prefix_quotas(plan);
  draw_damage(plan);
  draw_repairs(plan);
  fit_client_window(plan);
  fit_lease_checkpoints(plan);
  fit_pending_reads(plan);
  draw_length(plan);
  return plan;
}

std::string numbered(std::string_view name, std::uint64_t number) {
  return std::string(name) + (number == 1 ? "" : " " + std::to_string(number));
}

Plan without_faults(Plan plan) {
  plan.fault_weights = {};
  plan.flip_percent = plan.reconfigure_percent = plan.misplaced_percent = 0;
  plan.clock_pace_ppm = 0;
  plan.boot_crash_percent = 0;
  plan.disk.stall_chance = 0;
  plan.network.reset_chance = 0;
  plan.peers.network.reset_chance = 0;
  plan.peers.network.connect_delay_max = {};
  plan.peers.messages = {};
  plan.peers.cut_weights = {};
  plan.disaster_weights = {};
  plan.rest_weights = {};
  plan.newcomers = plan.member_changes = plan.split_brains = plan.leader_transfers = plan.elections_during_install =
      plan.relapses = 0;
  plan.backups = plan.sender_losses = plan.depositions = plan.rollbacks = plan.clones = 0;
  plan.forced_clusters = plan.conversions = plan.undialable = plan.moves = plan.disk_losses = 0;
  plan.writes_on = plan.reads_during_install = plan.adds_only_learners = plan.interrupts_set_up = false;
  plan.stalling_groups = plan.rare_moments = 0;
  plan.salvages = plan.short_starts = plan.unsynced_kill_percent = plan.damaged_snapshot_percent = 0;
  plan.ends_with_scrub = plan.ends_with_second_cluster = plan.ends_with_corruption = plan.ends_with_sickness = false;
  plan.ends_with_bulk_jobs = false;
  const std::uint64_t segment_bytes = plan.limits.wal_segment_bytes;
  plan.limits = Limits();
  plan.gap_bytes = 0;
  plan.quota_bytes = -1;
  plan.makes_room = false;
  plan.tuning.prefix_keys = plan.tuning.prefix_bytes = 0;
  plan.limits.wal_segment_bytes = segment_bytes;
  return plan;
}

MemberSettings settings_of(const Plan& plan, std::uint64_t configuration) {
  MemberSettings settings = {plan.limits, plan.heartbeat_interval, plan.election_timeout, plan.checkpoint_interval};
  if (configuration == 0) return settings;
  const std::string stream = "configuration " + std::to_string(configuration);
  Prng prng(plan.seed, stream);
  const std::int64_t percent = prng.between(timeout_percent_min, timeout_percent_max);
  const Duration election_timeout = plan.election_timeout * percent / 100;
  // Clients rely on the shortest time to live of a lease, so it must not change.
  if (shortest_ttl_seconds(election_timeout) == shortest_ttl_seconds(plan.election_timeout)) {
    settings.election_timeout = election_timeout;
    settings.heartbeat_interval = plan.heartbeat_interval * percent / 100;
  }
  settings.checkpoint_interval = draw_scaled(prng, Duration::milliseconds(1), Duration::seconds(10));
  redraw_limits(plan.seed, stream, settings.limits);
  return settings;
}

Duration longest_timeout(const Plan& plan, Duration timeout) {
  return plan.reconfigure_percent > 0 ? timeout * timeout_percent_max / 100 : timeout;
}

Duration election_timeout_max(const Plan& plan) { return longest_timeout(plan, plan.election_timeout); }

Duration slow_write(const Plan& plan) { return (plan.disk.work_max + plan.disk.report_max) * 2; }

std::int64_t shortest_ttl_seconds(Duration election_timeout) {
  constexpr std::int64_t second = 1'000'000'000;
  return ((election_timeout * 3).nanoseconds() / 2 + second - 1) / second;
}

Duration draw_pause(const Plan& plan, Prng& prng) {
  return prng.between(plan.election_timeout / 2, plan.election_timeout * 6);
}

Duration draw_odd_pause(Prng& prng, Duration shortest, Duration longest) {
  return prng.between(shortest, longest) + Duration::nanoseconds(1);
}

std::vector<std::uint64_t> draw_order(const Plan& plan, Prng& prng) {
  std::vector<std::uint64_t> order;
  for (std::uint64_t number = 1; number <= plan.machines(); ++number) order.push_back(number);
  reorder(order, prng);
  return order;
}

}  // namespace metastore::sim
