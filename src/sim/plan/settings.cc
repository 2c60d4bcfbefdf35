// The table of settings. It writes a plan as lines, reads it back, and generates docs/reference/simulator_settings.md.
#include <array>
#include <map>
#include <utility>

#include "core/base/integer.h"
#include "sim/plan/plan.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

using Names = std::initializer_list<std::string_view>;

template <typename AnyNetwork, typename Field>
void visit_network(const std::string& prefix, AnyNetwork& network, Field&& field) {
  field(prefix + "delay_min", "the shortest delay of bytes", network.delay_min);
  field(prefix + "delay_max", "the longest delay of bytes", network.delay_max);
  field(prefix + "piece_bytes_max", "writes arrive in pieces of up to this size; 0: whole", network.piece_bytes_max);
  field(prefix + "reset_permille", "connections that are reset", network.reset_chance);
  field(prefix + "reset_after_max", "the age of a connection at its reset", network.reset_after_max);
  field(prefix + "window_bytes", "bytes in flight above which the sender waits", network.window_bytes);
}

template <typename AnyTuning, typename Field>
void visit_tuning(AnyTuning& tuning, Field&& field) {
  field("advances_first_election", "the first election begins early", tuning.advances_first_election);
  field("compaction_pause", "the pause between two batches of a compaction", tuning.compaction_pause);
  field("checkpoint_records", "records that trigger a checkpoint; 0: no limit", tuning.checkpoint_records);
  field("task_lag", "how long a due task may wait, so that inputs come between tasks", tuning.task_lag);
  field("checks_at_start", "a starting member compares its state with its peers", tuning.checks_at_start);
  field("check_interval", "between two corruption checks; 0: none", tuning.check_interval);
  field("compaction_check_interval", "between two comparisons of compaction hashes; 0: none",
        tuning.compaction_check_interval);
  field("trace_bytes", "`--trace-size`; 0: no flight recorder", tuning.trace_bytes);
  field("trace_retention", "`--trace-retention`", tuning.trace_retention);
  field("trace_fault_percent", "compactions at which the trace's disk fails or stalls", tuning.trace_fault_percent);
  field("archives", "`--archive-dir`, on a disk with faults of its own", tuning.archives);
  field("judges_recordings", "the oracles of a replay check each member too", tuning.checks_recordings);
  field("is_unhealthy_in_defragment", "a member is unhealthy during Defragment", tuning.is_unhealthy_in_defragment);
  field("prefers_revocations", "revocations of leases have priority under load", tuning.prefers_revocations);
  field("has_fast_keep_alives", "the feature gate for fast keep-alives", tuning.has_fast_keep_alives);
  field("heals_quota", "`--auto-disarm-nospace`", tuning.heals_quota);
  field("prefix_keys", "`--prefix-quotas`: keys in each prefix of the workload; 0: no quota", tuning.prefix_keys);
  field("prefix_bytes", "`--prefix-quotas`: bytes in each prefix of the workload; 0: no quota", tuning.prefix_bytes);
  field("quota_rules", "`--prefix-quotas` without the two above: four words a rule, as in `a/ each keys 5`",
        tuning.quota_rules);
  field("without_quotas", "the machine that lacks `--prefix-quotas`; 0: none", tuning.without_quotas);
  field("has_eager_progress", "members send progress notifications eagerly", tuning.has_eager_progress);
  field("skips_pre_vote", "`--pre-vote=false`", tuning.skips_pre_vote);
  field("skips_reconfig_check", "`--strict-reconfig-check=false`", tuning.skips_reconfig_check);
  field("defragments_at_start", "members defragment when they start", tuning.defragments_at_start);
  field("max_learners", "`--max-learners`", tuning.max_learners);
  field("large_machine", "the machine that has 16 times the memory limit; 0: none", tuning.large_machine);
  field("inflated_limit", "the name of a limit of which members get a thousand times what the oracles are told",
        tuning.inflated_limit);
  field("avoid_sick_members", "`--avoid-sick-members`", tuning.avoids_sick_members);
  field("initial_root_password", "`--initial-root-password-file`; needs users and sockets", tuning.has_root_password);
  field("auto_rejoin", "`--auto-rejoin`", tuning.rejoins);
  field("without_rejoin", "the machine that lacks `--auto-rejoin` when it has data; 0: none", tuning.without_rejoin);
  field("stale_flags", "the machine whose `--initial-cluster` later names only itself; 0: none", tuning.stale_flags);
  field("downgraded_boot", "the boot of each machine that has the command level of the previous release",
        tuning.downgraded_boot);
}

template <typename AnyPlan, typename Field>
void visit_cluster_and_clients(AnyPlan& plan, Field&& field) {
  field("seed", "decides all random draws", plan.seed);
  field("members", "initial members", plan.members);
  field("newcomers", "spare machines for added members", plan.newcomers);
  field("undialable", "the machine that does not listen at its peer URL; 0: none", plan.undialable);
  field("moves", "how often a member gets a new peer URL", plan.moves);
  field("member_changes", "membership changes that the operator requests", plan.member_changes);
  field("member_change_interval_max", "between two membership changes", plan.member_change_interval_max);
  field("only_learners", "the operator adds only learners, and starts the last one after the faults",
        plan.adds_only_learners);
  field("sequential", "each action waits for the one before, and only the oracles of a replay check the run",
        plan.is_sequential);
  field("operations", "requests of all clients together", plan.operations);
  field("clients", "clients that send one request at a time", plan.clients);
  field("watchers", "clients that watch", plan.watchers);
  field("keepers", "clients that keep leases alive", plan.lease_clients);
  field("contenders", "clients that take locks and campaign in elections", plan.lock_clients);
  field("hold_max", "how long a client holds a lock", plan.hold_max);
  field("successions", "requests for a leadership transfer", plan.leader_transfers);
  field("succession_interval_max", "between two leadership transfers", plan.leader_transfer_interval_max);
  field("schisms", "split brains: the leader is cut off until a second one is elected", plan.split_brains);
  field("schism_interval_max", "between two split brains", plan.split_brain_interval_max);
  field("inheritances", "attempts to elect a member while it installs a snapshot", plan.elections_during_install);
  field("backups", "Snapshot calls, from which clusters are restored", plan.backups);
  field("sender_losses", "leaders that die while they send a snapshot", plan.sender_losses);
  field("depositions", "deposed leaders that reach only members without their entries", plan.depositions);
  field(
      "rare_moments",
      "calls or faults that are aimed at a half-applied entry, and as many at an uncommitted change of members and at "
      "the install of a snapshot",
      plan.rare_moments);
  field("interrupts_set_up", "the leader is cut off while it creates root", plan.interrupts_set_up);
  field("rollbacks", "members that go back to an older copy of their data", plan.rollbacks);
  field("disk_losses", "disks that are wiped or damaged; needs `auto_rejoin`", plan.disk_losses);
  field("clones", "second processes on a copy of a member's data", plan.clones);
  field("loses_reminders", "the reminders of leaders are lost", plan.peers.messages.loses_reminders);
  field("writes_on", "after the faults, writes continue until no member lags", plan.writes_on);
  field("reads_during_install", "a member that installs a snapshot gets reads of values on disk",
        plan.reads_during_install);
  field("http2", "clients send bytes over simulated sockets", plan.uses_sockets);
  field("http1_percent", "calls over sockets that use HTTP/1.1 in place of gRPC", plan.http1_percent);
  field("calls_a_connection", "concurrent unary calls on one HTTP/2 connection", plan.calls_a_connection);
  field("client_window_bytes", "a client's HTTP/2 window for each stream", plan.client_window_bytes);
  field("http2_variety_percent", "calls with unusual headers and frames; clients also change their settings",
        plan.http2_variety_percent);
  field("stalling_groups", "groups of clients that take memory over sockets and then stall", plan.stalling_groups);
  field("forced_clusters", "recoveries with `--force-new-cluster`", plan.forced_clusters);
  field("conversions", "migrations of all members to etcd's format and back", plan.conversions);
  field("work_max", "clients stop early after about this many events; 0: no bound", plan.work_max);
  field("checkup", "the run ends with each kind of call", plan.has_checkup);
  field("inquires", "initial members ask their peers before they boot", plan.inquires);
  field("in_memory", "`--engine=memory`", plan.is_in_memory);
  field("think_max", "a client's pause between two requests", plan.think_max);
  field("users", "users besides root", plan.users);
  field("user_think_max", "between two logins, or changes of users and roles", plan.user_think_max);
  field("signs_tokens", "tokens are JWTs", plan.signs_tokens);
  field("token_ttl", "how long a token is valid", plan.token_ttl);
  field("reading_pause_max", "a slow client's pause within a long response", plan.reading_pause_max);
  field("patience_min", "the shortest timeout of a request", plan.patience_min);
  field("patience_max", "the longest timeout of a request", plan.patience_max);
  field("keys", "keys of the workload", plan.keys);
  field("value_bytes_max", "the size of a value", plan.value_bytes_max);
  field("mix", "the kinds of requests", plan.mix,
        Names{"put", "get", "list", "delete", "txn", "compact", "malformed", "grant", "revoke", "time_to_live",
              "leases", "hash_kv"});
  field("historical_percent", "reads at a given revision", plan.historical_percent);
  field("serializable_percent", "reads that may be stale", plan.serializable_percent);
  field("leased_percent", "puts with a lease", plan.leased_percent);
  field("ttl_seconds_max", "the TTL of most leases", plan.ttl_seconds_max);
  field("clock_pace_ppm", "how much the speeds of two clocks may differ", plan.clock_pace_ppm);
  field("checkpoint_interval", "between two checkpoints", plan.checkpoint_interval);
  field("watch_progress_interval", "between two periodic progress notifications", plan.watch_progress_interval);
  visit_tuning(plan.tuning, field);
  field("gap_bytes", "memory of the store that holds no records; it brings a memory limit closer", plan.gap_bytes);
  field("quota_bytes", "`--quota-backend-bytes`; negative: no quota", plan.quota_bytes);
  field("makes_room", "clients free space and disarm the alarm when the quota is used up", plan.makes_room);
  field("traffic_percent", "requests that follow the pattern of Kubernetes", plan.traffic_percent);
  field("traffic_compaction_interval", "between two compactions by Kubernetes", plan.traffic_compaction_interval);
  field("retention_period", "the time that automatic compaction keeps; 0: off", plan.retention_period);
  field("retention_revisions", "the revisions that automatic compaction keeps; 0: off", plan.retention_revisions);
  field("heartbeat_interval", "`--heartbeat-interval`", plan.heartbeat_interval);
  field("election_timeout", "`--election-timeout`", plan.election_timeout);
}

template <typename AnyPlan, typename Field>
void visit_faults(AnyPlan& plan, Field&& field) {
  field("disk_work_min", "the shortest job of a disk", plan.disk.work_min);
  field("disk_work_max", "the longest job of a disk without a stall", plan.disk.work_max);
  field("disk_report_max", "until the member learns that a job is done", plan.disk.report_max);
  field("disk_stall_permille", "jobs of a disk that stall", plan.disk.stall_chance);
  field("disk_stall", "the length of a stall", plan.disk.stall);
  visit_network("network_", plan.network, field);
  visit_network("peers_", plan.peers.network, field);
  field("peers_connect_delay_max", "connecting to a peer takes between half of this time and all of it",
        plan.peers.network.connect_delay_max);
  field("messages_lost_permille", "peer messages that are lost", plan.peers.messages.lost_permille);
  field("messages_repeated_permille", "peer messages that arrive twice", plan.peers.messages.repeated_permille);
  field("messages_late_permille", "peer messages that are late", plan.peers.messages.late_permille);
  field("messages_late_max", "the delay of a late or repeated message", plan.peers.messages.late_max);
  field("cuts", "the kinds of partitions", plan.peers.cut_weights,
        Names{"isolation", "halves", "deaf", "mute", "pair", "bridge", "swizzle"});
  field("cut_interval_max", "between two partitions", plan.peers.cut_interval_max);
  field("cut_max", "the length of a partition", plan.peers.cut_max);
  field("disasters", "faults of the whole cluster or its leader", plan.disaster_weights,
        Names{"outage", "blackout", "leader_dies", "leader_stalls", "empty_disk", "leader_pauses"});
  field("disasters_max", "the number of disasters", plan.disasters_max);
  field("disaster_interval_max", "between two disasters", plan.disaster_interval_max);
  field("relapses", "disks that are lost while their member reaches only lagging peers", plan.relapses);
  field("rest", "how members stay broken while a quorum must serve", plan.rest_weights,
        Names{"down", "cut_off", "disk", "paused"});
  field("faults", "faults of one machine", plan.fault_weights,
        Names{"power_at_operation", "power_now", "kill", "restart", "sync_error", "write_error", "disk_full", "pause",
              "clock_jump"});
  field("crash_fates", "what a power cut does to data that was not synced", plan.crash_weights,
        Names{"kept", "lost", "prefix", "reordered", "scattered"});
  field("faults_max", "the number of faults of a machine", plan.faults_max);
  field("fault_interval_max", "between two faults of a machine", plan.fault_interval_max);
  field("down_max", "how long a member stays down", plan.down_max);
  field("operations_ahead_max", "file operations until a planned fault happens", plan.operations_ahead_max);
  field("boot_crash_percent", "boots during which the power fails", plan.boot_crash_percent);
  field("boot_operations_ahead_max", "file operations until the power fails in a boot", plan.boot_operations_ahead_max);
  field("flip_percent", "boots that find a flipped bit", plan.flip_percent);
  field("reconfigure_percent", "boots with other timeouts and limits", plan.reconfigure_percent);
  field("misplaced_percent", "boots that find a misdirected write", plan.misplaced_percent);
  field("unsynced_kill_percent",
        "faults of a machine that are a kill before a sync, with a power cut after the restart",
        plan.unsynced_kill_percent);
  field("damaged_snapshot_percent", "snapshots that arrive damaged", plan.damaged_snapshot_percent);
  field("salvages", "copies of a log that are damaged and salvaged", plan.salvages);
  field("short_starts", "starts with too little memory, on a copy of a member's data", plan.short_starts);
  field("ends_with_sickness", "after the checkup, a lasting fault of disks or links", plan.ends_with_sickness);
  field("ends_with_bulk_jobs", "after the checkup, long jobs are timed; needs the profile `bulk_jobs`",
        plan.ends_with_bulk_jobs);
  field("ends_with_scrub", "after the checkup, a running member's disk is damaged; needs a short `scrub_interval_ms`",
        plan.ends_with_scrub);
  field("ends_with_second_cluster",
        "after the checkup, a wiped member begins a second cluster; needs the profile `rejoin`, and one initial member "
        "or `stale_flags`",
        plan.ends_with_second_cluster);
  field("ends_with_corruption",
        "after the checkup, a member's state differs; needs a short `check_interval` or few `state_hash_entries`, and "
        "no `judges_recordings`",
        plan.ends_with_corruption);
}

/// Calls `field` with the name, the meaning and the value of every setting but the limits. Weights also have names.
template <typename AnyPlan, typename Field>
void visit_settings(AnyPlan& plan, Field&& field) {
  visit_cluster_and_clients(plan, field);
  visit_faults(plan, field);
}

template <typename Number>
std::string setting_text(Number number) {
  return std::to_string(number);
}

std::string setting_text(Duration duration) { return duration_text(duration); }
std::string setting_text(Limit limit) { return std::string(limit == nullptr ? "none" : name(limit)); }
std::string setting_text(const std::vector<mvcc::QuotaRule>& rules) {
  std::string text;
  for (const mvcc::QuotaRule& rule : rules) {
    text += " " + quoted_word(rule.prefix) + (rule.is_for_children ? " each" : " one") +
            (rule.counts_keys ? " keys " : " bytes ") + std::to_string(rule.limit);
  }
  return text.empty() ? "none" : text.substr(1);
}

template <std::size_t size>
std::string setting_text(const std::array<std::uint32_t, size>& weights, Names names) {
  std::string value;
  std::size_t i = 0;
  for (const std::string_view one : names) {
    value += (i == 0 ? "" : ",") + std::string(one) + ":" + std::to_string(weights[i]);
    ++i;
  }
  return value;
}

/// Reads the settings that it knows and removes them from `values`.
struct Reader {
  std::map<std::string, std::string, std::less<>> values;
  std::string wrong;

  std::optional<std::string> take(std::string_view name) {
    const auto found = values.find(name);
    if (found == values.end()) return std::nullopt;
    return std::move(values.extract(found).mapped());
  }
  template <typename Number>
  void number(std::string_view name, Number& place) {
    const auto text = take(name);
    if (!text) return;
    const auto parsed = to_integer<Number>(*text);
    if (!parsed) wrong = std::string(name);
    place = parsed.value_or(place);
  }
  void operator()(std::string_view name, std::uint64_t& place) { number(name, place); }
  void operator()(std::string_view name, std::int64_t& place) { number(name, place); }
  void operator()(std::string_view name, std::uint32_t& place) { number(name, place); }
  void operator()(std::string_view name, bool& place) {
    std::uint32_t drawn = place ? 1 : 0;
    number(name, drawn);
    place = drawn != 0;
  }
  void operator()(std::string_view name, Limit& place) {
    const auto text = take(name);
    if (!text) return;
    place = limit_named(*text);
    if (setting_text(place) != *text) wrong = std::string(name);
  }
  void operator()(std::string_view name, Duration& place) {
    const auto text = take(name);
    if (!text) return;
    const auto duration = parse_duration(*text);
    if (!duration) wrong = std::string(name);
    place = duration.value_or(place);
  }
  void operator()(std::string_view name, std::vector<mvcc::QuotaRule>& rules) {
    const auto text = take(name);
    if (!text) return;
    rules.clear();
    const std::vector<std::string> words = split_words(*text);
    for (std::size_t i = 0; i + 3 < words.size(); i += 4) {
      const std::int64_t limit = std::max<std::int64_t>(parse_integer(words[i + 3]).value_or(0), 1);
      rules.push_back({words[i], words[i + 1] == "each", words[i + 2] == "keys", limit});
    }
    if (split_words(setting_text(rules)) != words) wrong = std::string(name);
  }
  template <std::size_t size>
  void operator()(std::string_view name, std::array<std::uint32_t, size>& weights, Names names) {
    const auto text = take(name);
    if (!text) return;
    weights = {};
    Reader inner;
    for (std::size_t begin = 0; begin < text->size();) {
      const std::size_t end = std::min(text->find(',', begin), text->size());
      const std::size_t colon = text->find(':', begin);
      if (colon >= end) {
        wrong = std::string(name);
        return;
      }
      inner.values[text->substr(begin, colon - begin)] = text->substr(colon + 1, end - colon - 1);
      begin = end + 1;
    }
    std::size_t i = 0;
    for (const std::string_view one : names) inner(one, weights[i++]);
    if (!inner.wrong.empty() || !inner.values.empty()) wrong = std::string(name);
  }
};

}  // namespace

std::vector<Setting> list_settings(const Plan& plan) {
  std::vector<Setting> list;
  visit_settings(plan, [&list](std::string_view name, std::string_view meaning, const auto&... value) {
    list.push_back({std::string(name), setting_text(value...), meaning});
  });
  return list;
}

std::string describe(const Plan& plan) {
  std::string out;
  const auto add = [&out](std::string_view name, const std::string& value) {
    out += std::string(name) + "=" + value + "\n";
  };
  for (const Setting& setting : list_settings(plan)) add(setting.name, setting.value);
#define METASTORE_DESCRIBE_LIMIT(name, value, unit, reason) \
  if (plan.limits.name != Limits().name) add("limit " #name, setting_text(plan.limits.name));
  METASTORE_LIMITS(METASTORE_DESCRIBE_LIMIT)
#undef METASTORE_DESCRIBE_LIMIT
  return out;
}

std::string read_plan(std::string_view lines, Plan& plan) {
  Reader reader;
  while (!lines.empty()) {
    const std::size_t end = std::min(lines.find('\n'), lines.size());
    const std::string_view line = lines.substr(0, end);
    lines.remove_prefix(std::min(end + 1, lines.size()));
    if (line.empty()) continue;
    const std::size_t sign = line.find('=');
    if (sign == std::string_view::npos) return "no value: " + std::string(line);
    reader.values[std::string(line.substr(0, sign))] = line.substr(sign + 1);
  }
  const auto given = reader.values;
  visit_settings(plan, [&reader](std::string_view name, std::string_view, auto&&... place) { reader(name, place...); });
#define METASTORE_READ_LIMIT(name, value, unit, reason) reader("limit " #name, plan.limits.name);
  METASTORE_LIMITS(METASTORE_READ_LIMIT)
#undef METASTORE_READ_LIMIT
  if (!reader.wrong.empty()) return "no such value: " + reader.wrong + "=" + given.find(reader.wrong)->second;
  if (!reader.values.empty()) return "no such setting: " + reader.values.begin()->first;
  if (plan.members == 0 || plan.machines() > 7) return "members and newcomers: 1 to 7";
  if (plan.keys == 0 && !plan.is_scripted) return "keys: at least 1";
  if (plan.is_sequential && (!plan.is_scripted || plan.uses_sockets))
    return "sequential: only in a scenario without http2";
  return "";
}

}  // namespace metastore::sim
