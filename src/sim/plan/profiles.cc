#include "sim/plan/profiles.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/memory.h"
#include "sim/plan/draw_scaled.h"

namespace metastore::sim {
namespace {

void mix_in(Plan& plan, Kind kind, std::uint32_t weight) { plan.mix[static_cast<std::size_t>(kind)] += weight; }

void add_leases(Plan& plan, Prng& prng) {
  mix_in(plan, Kind::grant, 1);
  mix_in(plan, Kind::time_to_live, 1);
  plan.leased_percent = static_cast<std::uint32_t>(prng.between(10, 60));
  plan.ttl_seconds_max = prng.between(1, 4);
  plan.lease_clients = prng.below(3);
}

/// Values take several pieces of the network, but not thousands.
void set_values(Plan& plan, std::uint64_t bytes_max) {
  plan.value_bytes_max = bytes_max;
  for (NetworkFaults* network : {&plan.network, &plan.peers.network}) {
    if (network->piece_bytes_max > 0) network->piece_bytes_max += bytes_max / 2;
  }
  if (plan.quota_bytes > 0) plan.quota_bytes += static_cast<std::int64_t>(bytes_max * plan.keys);
}

void leave_as_drawn(Plan&, Prng&) {}

void shape_users(Plan& plan, Prng& prng) {
  add_leases(plan, prng);
  mix_in(plan, Kind::txn, 5);
}

void shape_large_values(Plan& plan, Prng& prng) {
  plan.keys = draw_scaled(prng, 2, 8);
  set_values(plan, draw_scaled(prng, 16'000, 100'000));
  plan.clients = draw_scaled(prng, 4, 24);
  plan.think_max = std::min(plan.think_max, Duration::milliseconds(20));
  plan.patience_min = plan.patience_max / 2;
  mix_in(plan, Kind::txn, 10);
  mix_in(plan, Kind::list, 3);
  plan.limits.clients_bytes_max = draw_scaled(prng, 65'536, 1'000'000);
  // A client must have the time to answer, or it counts as stalled.
  plan.limits.client_stall_ms += static_cast<std::uint64_t>((plan.network.delay_max * 8).milliseconds());
  if (prng.chance(1, 2)) plan.limits.connection_window_bytes = 65'535;
  // A member can catch up only if its leader may keep some entries.
  if (plan.writes_on) plan.limits.pinned_bytes_max += 8 * plan.value_bytes_max;
}

void shape_values_on_disk(Plan& plan, Prng& prng) {
  plan.keys = draw_scaled(prng, 16, 256);
  set_values(plan, draw_scaled(prng, 500, 4'000));
  add_leases(plan, prng);
  mix_in(plan, Kind::compact, 1);
  mix_in(plan, Kind::list, 2);
  plan.backups += 1;
  plan.watchers += 1;
  if (prng.chance(1, 4)) plan.limits.held_values_bytes_max = plan.limits.ranges_held_bytes = 8'192;
  plan.limits.value_cache_bytes = draw_scaled(prng, 1, 20'000);
  plan.checkpoint_interval = std::min(plan.checkpoint_interval, Duration::milliseconds(50));
}

/// With the limits of production, and a few apiservers that share their connections among many calls.
void shape_kubernetes(Plan& plan, Prng& prng) {
  // The last one makes the keys of the checkup's lease count as many.
  plan.limits = {
      .log_entries_kept = plan.limits.log_entries_kept, .wal_segment_bytes = 262'144, .peer_frame_bytes_max = 65'536};
  plan.keys = draw_scaled(prng, 64, 2'000);
  set_values(plan, draw_scaled(prng, 300, 12'000));
  plan.mix = {};
  add_leases(plan, prng);
  plan.traffic_percent = 98;
  plan.clients = draw_scaled(prng, 8, 64);
  plan.calls_a_connection = 32;
  plan.watchers = draw_scaled(prng, 2, 8);
  plan.lock_clients = plan.http1_percent = 0;
  plan.watch_progress_interval = draw_scaled(prng, Duration::milliseconds(100), Duration::seconds(5));
  plan.patience_min = plan.patience_max = Duration::seconds(10);
}

void shape_distant(Plan& plan, Prng& prng) {
  NetworkFaults& network = plan.peers.network;
  network.delay_min = prng.between(Duration::milliseconds(10), Duration::milliseconds(100));
  network.delay_max = network.delay_min + prng.between(Duration(), network.delay_min / 4);
  if (prng.chance(1, 2)) plan.network.delay_max = network.delay_max;
  plan.patience_min = plan.patience_min + network.delay_max * 8;
  plan.patience_max = plan.patience_max + network.delay_max * 8;
}

void shape_http(Plan& plan, Prng& prng) {
  plan.http1_percent = prng.chance(1, 2) ? 100 : 60;
  plan.watchers += 1;
  add_leases(plan, prng);
}

void shape_operator(Plan& plan, Prng& prng) {
  plan.backups += 1;
  plan.think_max = std::max(plan.think_max, Duration::milliseconds(50));
  plan.forced_clusters = plan.newcomers > 0 ? prng.below(3) : 0;
  plan.conversions = prng.below(3);
  // These assume that the members and their directories stay.
  plan.rollbacks = plan.clones = 0;
  if (prng.chance(1, 2)) return;
  plan.quota_bytes = static_cast<std::int64_t>(20'000 + plan.value_bytes_max * draw_scaled(prng, 10, 100));
  plan.makes_room = true;
}

/// The history fills the memory, and a snapshot may not fit beside the store.
void shape_small_memory(Plan& plan, Prng& prng) {
  plan.keys = draw_scaled(prng, 16, 200);
  set_values(plan, draw_scaled(prng, 100, 400));
  mix_in(plan, Kind::put, 30);
  plan.mix[static_cast<std::size_t>(Kind::compact)] = 0;
  plan.retention_period = Duration();
  plan.retention_revisions = 0;
  plan.quota_bytes = default_quota_bytes;
  plan.makes_room = prng.chance(1, 2);
  plan.lock_clients = 0;
  plan.traffic_percent = 0;
  // Their watchers fit into the reserve.
  plan.watchers = std::min<std::uint64_t>(plan.watchers, 1);
  limit_memory(plan, draw_scaled(prng, 100'000, 400'000));
  plan.tuning.trace_bytes = 0;
}

/// With --auto-rejoin, members lose their disks for good.
void shape_rejoin(Plan& plan, Prng& prng) {
  plan.tuning.rejoins = true;
  plan.disk_losses = draw_scaled(prng, 1, 8);
  if (prng.chance(1, 4)) plan.tuning.stale_flags = 1 + prng.below(plan.members);
  plan.think_max = std::max(plan.think_max, Duration::milliseconds(100));
  if (prng.chance(1, 2)) plan.limits.scrub_interval_ms = draw_scaled(prng, 500, 5'000);
  // Only DiskLosses knows how many members may be in doubt at once.
  plan.flip_percent = plan.misplaced_percent = plan.reconfigure_percent = 0;
  plan.relapses = plan.disaster_weights[static_cast<std::size_t>(Disaster::empty_disk)] = 0;
  // Each of these may keep a member waiting for ever.
  plan.clones = plan.undialable = 0;
  plan.tuning.skips_reconfig_check = false;
  // A member that began alone can begin a second cluster, once the first one has grown.
  if (plan.machines() > 1) return;
  plan.newcomers = 2;
  plan.member_change_interval_max = Duration::seconds(3);
}

/// Only the network fails, because a member that restarts has lost everything.
void shape_in_memory(Plan& plan, Prng&) {
  const Plan drawn = plan;
  plan = without_faults(drawn);
  plan.is_in_memory = true;
  plan.limits = drawn.limits;
  plan.peers = drawn.peers;
  plan.backups = drawn.backups + 1;
  plan.leader_transfers = drawn.leader_transfers;
}

/// A short and healthy run with etcd's timeouts, so that the last fault alone explains what members do.
void shape_sick_member(Plan& plan, Prng& prng) {
  plan = without_faults(plan);
  plan.ends_with_sickness = true;
  plan.tuning = {.trace_bytes = plan.tuning.trace_bytes, .archives = plan.tuning.archives, .avoids_sick_members = true};
  if (prng.chance(1, 2)) plan.limits.memory_bytes_max = 64 << 20;
  plan.quota_bytes = prng.chance(1, 2) ? default_quota_bytes : -1;
  plan.operations = 400;
  plan.heartbeat_interval = Duration::milliseconds(100);
  plan.election_timeout = Duration::seconds(1);
  plan.network.piece_bytes_max = plan.peers.network.piece_bytes_max = 0;
  plan.backups = prng.below(2);
  // The values of that fault count as large, and soon fill the window of a follower.
  plan.limits.peer_bulk_bytes = 3'000;
  plan.limits.append_window_bytes_max = 16'000;
}

/// A short and healthy run, in which only round trips take time. Small messages give each job many parts.
void shape_bulk_jobs(Plan& plan, Prng& prng) {
  plan = without_faults(plan);
  shape_distant(plan, prng);
  plan.ends_with_bulk_jobs = true;
  plan.tuning = {.trace_bytes = plan.tuning.trace_bytes, .avoids_sick_members = true};
  plan.operations = 400;
  plan.newcomers = 1;
  plan.member_change_interval_max = plan.election_timeout = Duration::seconds(1);
  plan.heartbeat_interval = plan.checkpoint_interval = Duration::milliseconds(100);
  plan.disk.work_max = plan.disk.work_min * 2;
  plan.peers.network.piece_bytes_max = 0;
  plan.peers.network.window_bytes = plan.limits.append_window_bytes_max;
  plan.limits.wal_segment_bytes = 262'144;
  plan.limits.log_entries_kept = 400;
  plan.limits.snapshot_part_bytes = plan.limits.append_message_bytes_max = 2'000;
  plan.limits.promotion_lag_entries_max = 5;
  plan.limits.peer_settled_ms = 100;
}

/// Draws the features of the other profiles independently, so that they meet.
void shape_mixed(Plan& plan, Prng& prng) {
  if (plan.has_users()) shape_users(plan, prng);
  if (plan.uses_sockets && prng.chance(1, 3)) shape_http(plan, prng);
  if (prng.chance(1, 2)) {
    shape_values_on_disk(plan, prng);
    plan.reads_during_install = true;
  }
  if (prng.chance(1, 10)) {
    shape_large_values(plan, prng);
    // Each value must be readable.
    plan.limits.held_values_bytes_max = Limits().held_values_bytes_max;
    plan.limits.ranges_held_bytes = Limits().ranges_held_bytes;
  }
  if (prng.chance(2, 3)) {
    add_leases(plan, prng);
    plan.lease_clients += 1;
    plan.ttl_seconds_max = prng.between(3, 10);
    plan.limits.lease_checkpoint_ms = draw_scaled(prng, 500, 2'000);
  }
  if (prng.chance(1, 10)) shape_distant(plan, prng);
  // Only DiskLosses knows which directories are whole, so no operator may change them.
  if (prng.chance(2, 5)) {
    shape_operator(plan, prng);
  } else if (prng.chance(1, 6)) {
    shape_rejoin(plan, prng);
  }
  // Constant faults of the network excuse most delays.
  if (prng.chance(1, 2)) {
    plan.peers.messages = {};
    plan.peers.network.reset_chance = plan.disk.stall_chance = 0;
  }
}

// clang-format off
constexpr Profile all_profiles[] = {
    // name         percent  sizes          sockets users changes short log
    {"single",          8, {1},                 10,  10,   0,   0, leave_as_drawn,
     "one member"},
    {"small_memory",    4, {1, 0, 2},            0,   0,   0, 100, shape_small_memory,
     "a history that fills `--memory-limit`, and snapshots that do not fit beside the store; unexplained memory, "
     "and a limit that changes a little"},
    {"cluster",         8, {0, 1, 20, 2, 3},     5,  10,   0,  33, leave_as_drawn,
     "mostly three members, up to five"},
    {"membership",      9, {0, 1, 20, 2, 3},    15,  10, 100,  40, leave_as_drawn,
     "members that come and go"},
    {"rejoin",          5, {3, 0, 6, 1, 3},     10,  10,  40,  50, shape_rejoin,
     "`--auto-rejoin`, disks that are wiped, damaged or rolled back for good, and mistakes of operators"},
    {"users",           5, {1, 0, 1},           30, 100,  10,  33, shape_users,
     "users and roles that change, beside leases and transactions"},
    {"large_values",    8, {3, 0, 1},           85,   0,   0,  33, shape_large_values,
     "values of up to 100 KB, against small windows and budgets"},
    {"values_on_disk",  6, {1, 0, 3},           10,   0,  20, 100, shape_values_on_disk,
     "a small cache, beside snapshots, leases, compactions and backups"},
    {"kubernetes",      5, {1, 0, 2},          100,   0,  15,  20, shape_kubernetes,
     "its requests on up to 2,000 keys, many on one connection, and the limits of production"},
    {"distant",         3, {0, 0, 3, 0, 1},     25,   0,  33,  33, shape_distant,
     "round trips of 20 to 250 ms between members"},
    {"http",            5, {3, 0, 1},          100,  25,  25,  33, shape_http,
     "JSON, WebSockets and `/keys/` over HTTP/1.1"},
    {"operator",        7, {1, 0, 5},           10,   0,  70,  33, shape_operator,
     "forced clusters, conversions, restores and full stores"},
    {"slow_disks",      3, {0, 1, 6, 0, 2},     10,   0,  20,  20, leave_as_drawn,
     "syncs of 0.4 to 1.5 election timeouts on every member, and the limits of production", 100},
    {"in_memory",       2, {1, 0, 1},           25,  10,   0,  50, shape_in_memory,
     "`--engine=memory`; only the network fails"},
    {"sick_member",     4, {0, 1, 8, 1, 2},    100,  25,   0,   0, shape_sick_member,
     "one lasting fault: hung disks, or links that are slow, cut, or drop large packets"},
    {"mixed",          16, {2, 1, 12, 0, 1},    20,  50,  25,  60, shape_mixed,
     "features of the other profiles, drawn independently: users beside conversions, slow disks beside lease "
     "checkpoints, snapshots beside reads from disk", 20},
    {"bulk_jobs",       2, {0, 0, 3, 0, 1},      0,   0,   0,   0, shape_bulk_jobs,
     "a catch-up, a snapshot, a mass expiry and a promotion under load, each timed in round trips"},
};
// clang-format on

}  // namespace

std::span<const Profile> list_profiles() { return all_profiles; }

const Profile& draw_profile(std::uint64_t seed) {
  std::uint64_t percent = Prng(seed, "plan profile").below(100);
  for (const Profile& profile : all_profiles) {
    if (percent < profile.percent) return profile;
    percent -= profile.percent;
  }
  UNREACHABLE();
}

void limit_memory(Plan& plan, std::uint64_t bytes) {
  Limits& limits = plan.limits;
  limits.memory_bytes_max = bytes;
  for (const Limit queue :
       {&Limits::checkpoint_bytes, &Limits::append_window_bytes_max, &Limits::append_message_bytes_max,
        &Limits::log_bytes_max, &Limits::request_bytes_max, &Limits::snapshot_part_bytes,
        &Limits::snapshot_window_bytes, &Limits::range_bytes_a_step, &Limits::watch_response_bytes})
    limits.*queue = std::min(limits.*queue, bytes / 32);
  limits.peer_bulk_bytes_max = limits.peer_urgent_bytes_max = bytes / 16;
  // A full member has no cache. With one fetch for each value, no list would end in time.
  limits.fetch_bytes += 2'000;
  limits.range_keys_a_step += 32;
  if (plan.quota_bytes < 0) plan.quota_bytes = default_quota_bytes;
  // Other settings would have queues of any size.
  plan.reconfigure_percent = 0;
  // A full member refuses the steady writes.
  plan.writes_on = false;
}

void deploy(Plan& plan, Prng& prng) {
  plan.value_bytes_max = std::min<std::uint64_t>(plan.value_bytes_max, 1'000);
  plan.calls_a_connection = std::max<std::uint64_t>(plan.calls_a_connection, 8);
  if (plan.http1_percent > 0) plan.clients = std::min<std::uint64_t>(plan.clients, 12);
  // A full member has a tenth of its limit for connections. Only a burst may exceed that, or the final phase could not
  // end.
  const std::uint64_t lines = plan.http1_percent > 0 ? plan.clients : 0;
  const std::uint64_t connections = 20 + lines + plan.clients / plan.calls_a_connection + plan.watchers +
                                    plan.lease_clients + 4 * plan.lock_clients + plan.users;
  limit_memory(plan, connections * 250'000);
  // No workload could fill such a limit, so most of the store's room is taken from the start.
  plan.gap_bytes = Memory(plan.limits).kept_max() - draw_scaled(prng, 8'000, 200'000);
  plan.makes_room = prng.chance(3, 4);
}

const Profile* find_profile(std::string_view name) {
  const Profile* const found = std::ranges::find(all_profiles, name, &Profile::name);
  return found == std::end(all_profiles) ? nullptr : found;
}

}  // namespace metastore::sim
