// The table of all oracles. The name of an oracle says its guarantee, and begins with its subject, which is a folder
// beside this file. Only the subject `run` has no folder. Scripts parse the codes, so a released code never changes.
// docs/reference/oracles.md is generated from this table.
#ifndef METASTORE_SIM_ORACLES_TABLE_H_
#define METASTORE_SIM_ORACLES_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace metastore::sim {

// clang-format off
#define METASTORE_ORACLES(X) \
  X(one_leader_one_log, "raft/one-leader-one-log", "O1", \
    "A term has one leader, a member votes once in it, and a committed entry is durable at a quorum and never " \
    "replaced.") \
  X(transfer_ends, "raft/transfer-ends", "handover", \
    "A leader gives up a leadership transfer after an election timeout, and steps down when its removal is " \
    "committed.") \
  X(no_needless_election, "raft/no-needless-election", "leadership", \
    "A leader sends heartbeats and its followers answer them. It steps down, transfers leadership or loses a " \
    "follower only for a cause.") \
  X(keeps_quorum, "membership/keeps-quorum", "membership", \
    "A member refuses a membership change if and only if too few voters have started or are connected.") \
  X(no_early_promotion, "membership/no-early-promotion", "promotions", \
    "A learner is promoted only if it lacks at most a tenth of the committed entries, and few old ones.") \
  X(safe_replacement, "membership/safe-replacement", "rejoin", \
    "Only a member with lost or damaged data asks to be replaced, its id is not used again, and its files are " \
    "kept.") \
  X(no_stale_copy, "membership/no-stale-copy", "copies", \
    "A member that stopped on an outdated copy of its data stays stopped, and a second process never displaces the" \
    " first.") \
  X(boots_or_refuses, "storage/boots-or-refuses", "O11", \
    "A member boots from any disk that a crash leaves, refuses only a damaged file and names it, and stops if its " \
    "disk fails.") \
  X(finds_damage, "storage/finds-damage", "damage", \
    "A damaged file or snapshot, a state that differs and a second cluster are found in bounded time. The right " \
    "members get the alarm, serve no keys, stop or are replaced. An outvoted member never leads.") \
  X(defragment_frees, "storage/defragment-frees", "defragment", \
    "After a Defragment, `dbSize` is the size in use, and the engine has no record that was freed before it.") \
  X(salvages_the_rest, "storage/salvages-the-rest", "salvage", \
    "A salvage returns the beginning of a log that once existed, as far as the remaining records prove it, and " \
    "reports the loss.") \
  X(quorum_serves, "liveness/quorum-serves", "O8", \
    "A healthy quorum elects a leader in bounded time, and after the faults every client is served and every " \
    "member catches up.") \
  X(prompt_responses, "liveness/prompt-responses", "prompt answers", \
    "Calls, log entries, watch events, progress notifications and bulk jobs take no longer than the plan's disks " \
    "and networks explain.") \
  X(stays_connected, "liveness/stays-connected", "connections", \
    "Two running members connect in bounded time, and lose a connection only after a fault between them.") \
  X(no_self_made_fault, "liveness/no-self-made-fault", "excuses", \
    "A full queue, a slow disk, a snapshot, a space alarm or a removal has a cause in the plan.") \
  X(avoids_sick_members, "liveness/avoids-sick-members", "sickness", \
    "From 15 s after one member's disk or links have failed, each member serves or sends its clients away. " \
    "A sick leader prefers a well successor. A sick member closes a keep-alive stream whose renewal is overdue.") \
  X(no_false_alarm, "liveness/no-false-alarm", "false alarms", \
    "Clients and leadership are moved only after a lasting fault, to a better place, and with a growing back-off.") \
  X(keeps_working_streams, "liveness/keeps-working-streams", "working streams", \
    "A sick member ends no watch and no keep-alive stream that its fault leaves working.") \
  X(every_call_works, "liveness/every-call-works", "checkup", \
    "At the end of a run, each kind of call gets the expected response in time, also while the leader stops. Then " \
    "no member keeps what its state does not need.") \
  X(one_reply, "calls/one-reply", "law 5", \
    "Each request gets exactly one reply, in time.") \
  X(within_limits, "calls/within-limits", "O10", \
    "A limit that is reached acts. Waiting requests, queues, the log, the cache and pinned history stay within their " \
    "limits, and a stream keeps to its credit and its deadline.") \
  X(whole_responses, "calls/whole-responses", "whole answers", \
    "A client that keeps reading gets its whole response, unless a snapshot replaces the store or the response " \
    "pins too much.") \
  X(no_needless_refusal, "calls/no-needless-refusal", "refusals", \
    "Each refusal and each timeout has a cause, such as a limit that was really reached.") \
  X(exact_quotas, "calls/exact-quotas", "quotas", \
    "A write is refused only if it exceeds a prefix quota in a current state, and succeeds only if it has fitted " \
    "its member's state and that member's writes in flight.") \
  X(ends_without_leader, "calls/ends-without-leader", "leaderless", \
    "A stream that requires a leader ends after three election timeouts without one, and no other stream ends for " \
    "that reason.") \
  X(valid_protocol, "calls/valid-protocol", "protocol", \
    "A member accepts valid HTTP/2 and keeps to the client's settings. Each response can be decoded, and a member " \
    "breaks a connection only when it stops or the client has stalled.") \
  X(exact_permissions, "auth/exact-permissions", "O7", \
    "Each entry and each call is permitted or denied as a model of users, roles and tokens says. A watcher gets no " \
    "event that its user may no longer read, and its stream ends for no other change.") \
  X(members_agree, "kv/members-agree", "O2", \
    "The same log leads to the same state and the same hashes, on every member and after every restart.") \
  X(no_lost_write, "kv/no-lost-write", "O3", \
    "An acknowledged write survives every crash, and revisions never fall.") \
  X(strictly_serializable, "kv/strictly-serializable", "O4", \
    "All responses are those of one store that executes one request at a time, in an order that agrees with real " \
    "time.") \
  X(keeps_retention, "kv/keeps-retention", "retention", \
    "Automatic compaction keeps the configured period, or number of revisions, and removes older history in time.") \
  X(no_missed_event, "watch/no-missed-event", "O5", \
    "A watcher gets each change of its keys once, in order and in whole revisions. After events or progress with " \
    "a revision in the header, it gets no event at or below that revision.") \
  X(response_per_revision, "watch/response-per-revision", "watch-shape", \
    "A gRPC watcher that keeps up gets one response for each revision, with that revision in its header. These " \
    "responses are in revision order across a stream.") \
  X(expires_on_time, "lease/expires-on-time", "O6", \
    "A lease lives as long as promised and expires soon after, and its keys are deleted with it in one revision.") \
  X(one_holder, "lock/one-holder", "locks", \
    "A lock or an election has one holder at a time, and the oldest waiter gets it once it is free.") \
  X(stays_in_budget, "memory/stays-in-budget", "memory", \
    "In each turn, the charged bytes cover the store and stay within the memory limit.") \
  X(no_leak, "memory/no-leak", "pools", \
    "The gateway counts exactly the bytes that it holds. A connection without calls holds only its fixed charge. " \
    "Once all clients have left, nothing is held for them.") \
  X(waits_for_credit, "memory/waits-for-credit", "credit", \
    "No part of a list or a backup, and no large previous value, is produced while there is no room for it.") \
  X(fair_share, "memory/fair-share", "fairness", \
    "While a connection waits for a grant, no other connection gets more than 20.") \
  X(evicts_stalled_clients, "memory/evicts-stalled-clients", "evictions", \
    "Stalled clients are evicted only when memory is short. While a call waits, they soon hold at most a quarter.") \
  X(in_proportion, "cost/in-proportion", "cost", \
    "Checkpoints and syncs are as few and as small as their causes explain. In calm times, so are Raft's messages, " \
    "its read rounds and its repeated entries.") \
  X(backup_restores, "archive/backup-restores", "backup", \
    "A complete backup has all that its member had applied, and a cluster restored from it has exactly that state.") \
  X(exact_export, "archive/exact-export", "archive", \
    "An export at any revision or time equals the model there, or is refused for a gap that has a cause.") \
  X(replays_exactly, "run/replays-exactly", "twin", \
    "A replica that is loaded from a saved state and gets the recorded inputs has the same effects as the " \
    "original.") \
  X(repeats_exactly, "run/repeats-exactly", "determinism", \
    "A second run of a seed has the same hash.") \
  X(no_failed_assertion, "run/no-failed-assertion", "assertion", \
    "No assertion of the product or the simulator fails, and the process does not crash.")
// clang-format on

enum class Oracle : std::uint8_t {
#define METASTORE_ORACLE_ID(id, name, code, guarantee) id,
  METASTORE_ORACLES(METASTORE_ORACLE_ID)
#undef METASTORE_ORACLE_ID
};

struct OracleRow {
  std::string_view name;
  std::string_view code;
  std::string_view guarantee;
};

inline constexpr OracleRow oracle_table[] = {
#define METASTORE_ORACLE_ROW(id, name, code, guarantee) {name, code, guarantee},
    METASTORE_ORACLES(METASTORE_ORACLE_ROW)
#undef METASTORE_ORACLE_ROW
};

inline std::string oracle_name(Oracle id) { return std::string(oracle_table[static_cast<std::size_t>(id)].name); }
inline std::string oracle_code(Oracle id) { return std::string(oracle_table[static_cast<std::size_t>(id)].code); }
/// "O5 (watch/no-missed-event)".
inline std::string oracle_text(Oracle id) { return oracle_code(id) + " (" + oracle_name(id) + ")"; }

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_TABLE_H_
