#include "cli/table.h"

#include <algorithm>

#include "cli/member_flags.h"
#include "core/base/text.h"

namespace metastore::cli {
namespace {
namespace rows {

using enum ValueKind;
using enum Home;

/// The first flag of each section, and its title.
constexpr std::pair<std::string_view, std::string_view> member_sections[] = {
    {"config-file", "Member"},
    {"initial-advertise-peer-urls", "Cluster"},
    {"max-request-bytes", "Clients"},
    {"snapshot-count", "Storage"},
    {"cert-file", "TLS"},
    {"auth-token", "Authentication"},
    {"logger", "Logging and metrics"},
    {"discovery-srv", "Discovery"},
    {"backend-bbolt-freelist-type", "Accepted without effect"},
    {"cluster", "Short form, only in MetaStore"},
    {"client-cert-allowed-cn", "Other flags, only in MetaStore"},
};

constexpr std::string_view title_at(std::string_view flag) {
  for (const auto& [first, title] : member_sections) {
    if (first == flag) return title;
  }
  return {};
}

#define METASTORE_ETCD_ROW(kind, field, name, ...) {kind, name, __VA_ARGS__, "ETCD_", title_at(name)},
#define METASTORE_OWN_ROW(kind, field, name, ...) {kind, name, __VA_ARGS__, "METASTORE_", title_at(name)},
constexpr FlagRow member[] = {METASTORE_ETCD_FLAGS(METASTORE_ETCD_ROW) METASTORE_OWN_FLAGS(METASTORE_OWN_ROW)};
#undef METASTORE_OWN_ROW
#undef METASTORE_ETCD_ROW

constexpr FlagRow write_out(std::string_view formats, std::string_view help, std::string_view prefix = {}) {
  return {choice, "write-out", formats, formats.substr(0, formats.find('|')), help, prefix, {}, 'w'};
}
constexpr FlagRow output(std::string_view initial, std::string_view help) {
  return {text, "output", "FILE", initial, help, {}, {}, 'o'};
}

// clang-format off
constexpr FlagRow json[] = {write_out("simple|json", "Output format.")};
constexpr FlagRow json_lines[] = {write_out("simple|json", "Output format. JSON has one object in each line.")};
constexpr FlagRow help_formats[] = {write_out("simple|man|json", "Output format. man and json describe all commands.")};

// Data directories and backups.

constexpr FlagRow wal_dir = {text, "wal-dir", "DIR", "", "Directory of the member's log, if it is not in --data-dir."};
constexpr FlagRow skip_hash_check = {boolean, "skip-hash-check", "", "",
    "Accept a snapshot whose hash is missing or wrong, such as the database of a stopped etcd."};
constexpr FlagRow new_member[] = {
    {text, "data-dir", "DIR", "${name}.metastore", "Data directory of the new member. It must be missing or empty."},
    wal_dir,
    {text, "name", "NAME", "default", "Name of the new member."},
    {text, "initial-advertise-peer-urls", "URLS", "http://localhost:2380", "Peer URLs of the new member."},
    {text, "initial-cluster-token", "TEXT", "etcd-cluster", "Part of the new cluster's ids."}};
constexpr FlagRow save[] = {
    {text, "data-dir", "DIR", "", "Data directory of a stopped member. Variables count only beside --endpoints."},
    {number, "keep", "N", "", "With --endpoints: add time and revision to the name, and keep the newest N such files."},
    wal_dir,
    {boolean, "salvage", "", "", "Save the newest consistent state of damaged files, which are only read."}};
constexpr FlagRow status[] = {skip_hash_check, write_out("simple|json|table|fields", "Output format, as in etcdutl.")};
constexpr FlagRow restore[] = {
    {text, "initial-cluster", "LIST", "", "Members of the new cluster: name=url,... The default is this member alone."},
    {number, "bump-revision", "N", "",
     "Added to the revision, so that watchers notice the restore. Without this flag, the first leader raises it "
     "by its clock."},
    {boolean, "mark-compacted", "", "true", "Compact at the new revision. False means --bump-revision=0."},
    {number, "initial-memory-map-size", "N", "", "Has no effect: the map grows by itself."},
    skip_hash_check,
    write_out("simple|json|table|fields", "Output format. table and fields print the same as simple.")};
constexpr FlagRow migrate[] = {
    {text, "from", "DIR", "", "Data directory of a stopped etcd member; it is only read."},
    {text, "from-wal-dir", "DIR", "", "The etcd member's --wal-dir, if it has one."},
    {boolean, "dry-run", "", "", "Read everything and print where the log ends, but write nothing."}};
constexpr FlagRow revert[] = {
    {text, "data-dir", "DIR", "", "Data directory of the stopped member."},
    wal_dir,
    {text, "etcd-version", "3.5|3.6|3.7", "", "The default is the version that the member was converted from."}};
constexpr FlagRow trace_save[] = {
    {text, "data-dir", "DIR", "default.metastore", "Data directory of the stopped member."},
    {text, "trace-dir", "DIR", "", "The member's --trace-dir, in place of --data-dir."}};

constexpr FlagRow history[] = {{number, "history", "N", "", "Use this timeline, as numbered by 'archive status'."}};
constexpr FlagRow archive_log[] = {
    {text, "key", "KEY", "", "Show only this key. \\xNN stands for a byte."},
    {text, "prefix", "PREFIX", "", "Show only the keys with this prefix. \\xNN stands for a byte."},
    {text, "from", "POINT", "", "Show nothing before this point."},
    {text, "to", "POINT", "", "Show nothing after this point."}};
constexpr FlagRow archive_export[] = {{text, "to", "POINT", "", "The point to restore: a revision, a time or latest."}};
constexpr std::string_view about_points =
    "A POINT is a revision, latest, or a time: now, '10 minutes ago', 2d, 14:05, 'yesterday 14:05', "
    "'2026-12-30 14:05 UTC' or 2026-12-30T15:05:00+01:00. A time without a zone is local.";

constexpr FlagRow bench[] = {
    {text, "dir", "DIR", "", "A directory on the disk to measure. The members get a new folder there."},
    {text, "etcd", "FILE", "", "Also measure this program of etcd."},
    {period, "duration", "DURATION", "2m", "About how long it takes with --etcd. A shorter run has less data."},
    {boolean, "force", "", "", "Run although a member or etcd uses that disk."}};

// Clients of running members.

constexpr std::string_view etcdctl = "ETCDCTL_";
constexpr FlagRow connection[] = {
    {text, "endpoints", "URLS", "127.0.0.1:2379", "Members to ask, separated by commas.", etcdctl,
     "Connection, as in etcdctl (ETCDCTL_CACERT sets --cacert, and so on)"},
    {text, "cacert", "FILE", "", "CA certificates that verify the servers.", etcdctl},
    {text, "cert", "FILE", "", "Client certificate.", etcdctl},
    {text, "key", "FILE", "", "Key of --cert.", etcdctl},
    {boolean, "insecure-skip-tls-verify", "", "", "Accept any certificate of a server.", etcdctl},
    {boolean, "insecure-transport", "", "true", "False: use TLS for endpoints without a scheme.", etcdctl},
    {text, "user", "NAME[:PASSWORD]", "", "Log in as this user. The command prompts for a missing password.", etcdctl},
    {text, "password", "TEXT", "", "Password of --user.", etcdctl},
    {text, "password-file", "FILE", "", "A file with that password, as for --initial-root-password-file.", etcdctl},
    {text, "auth-jwt-token", "TEXT", "", "A token in place of --user.", etcdctl},
    {duration, "dial-timeout", "DURATION", "2s", "Timeout for connecting.", etcdctl},
    {duration, "command-timeout", "DURATION", "5s", "Timeout for a response.", etcdctl}};
constexpr FlagRow top[] = {
    {boolean, "cluster", "", "", "Also ask all other members of the cluster.", etcdctl},
    {boolean, "once", "", "", "Print once, as when the output is not a terminal.", etcdctl},
    {period, "interval", "DURATION", "2s", "Time between two refreshes.", etcdctl},
    {period, "window", "DURATION", "1m", "How far back the load is counted, up to 5m.", etcdctl},
    {number, "rows", "N", "0", "Rows of each table, up to 100; 0: as many as fit.", etcdctl},
    {text, "prefix", "PREFIX", "",
     "Show the largest children of this prefix instead. Here %XX stands for a byte, and \\xNN does not.", etcdctl},
    write_out("table|simple|json", "Output format. json prints once.", etcdctl)};
constexpr FlagRow doctor[] = {
    {period, "max-backup-age", "DURATION", "26h", "It is a problem if no member has served a backup for so long."}};
/// These have no variables, so the environment cannot make an undo write.
constexpr FlagRow undo[] = {
    {text, "prefix", "PREFIX", "",
     "Select the keys with this prefix; '' selects all. \\xNN stands for a byte. It can be repeated."},
    {text, "pattern", "PATTERN", "",
     "Select the keys that match. * stands for any bytes, and ? for one. It can be repeated."},
    {text, "namespace", "NAME", "", "Select a Kubernetes namespace with its objects, and revert their deletion marks."},
    {text, "etcd-prefix", "PREFIX", "/registry", "The --etcd-prefix of kube-apiserver."},
    {number, "revision", "N", "", "The point to go back to. The default is before the last deletion of the namespace "
     "or of a selected key, or the snapshot's end."},
    {number, "until", "N", "",
     "Undo only the changes up to this revision. The default is the last deletion, or the current revision."},
    {text, "from-snapshot", "FILE", "", "Read the earlier keys from this file, and not from the store's history."},
    {text, "from-archive", "DIR", "", "Read the earlier keys from this --archive-dir. It can be repeated."},
    {text, "time", "TIME", "", "The point in the archive to go back to, such as 14:05, '2026-12-30 14:05 UTC' or 10m."},
    history[0],
    skip_hash_check,
    {boolean, "apply", "", "",
     "Write the changes, instead of only showing them. Needs --revision, --time, --namespace or --from-snapshot."},
    {boolean, "revert-changed", "", "", "Also set changed keys to their earlier values."},
    {boolean, "delete-created", "", "", "Also delete keys that did not exist at the earlier point."},
    {boolean, "with-leased", "", "", "Include keys with leases. A key whose lease is gone comes back without one."},
    {boolean, "ignore-controller-manager", "", "", "Write a namespace although a kube-controller-manager runs."},
    {boolean, "ignore-encryption-keys", "", "",
     "Write a namespace although no live value uses one of its encryption keys."},
    {boolean, "ignore-unknown-deletions", "", "",
     "Write although revisions after --until are compacted. Keys that were deleted in them come back too."},
    {boolean, "ignore-unrelated-history", "", "",
     "Write although the snapshot or archive shows no common history with this cluster."},
    {number, "max-txn-ops", "N", "1",
     "Keys in one transaction. More are faster, but a watch that resumes can miss some of them."},
    {number, "rows", "N", "20", "Keys that each list names; 0: all. JSON always has all."}};

// Simulated runs and traces.

constexpr FlagRow results =
    write_out("simple|json", "With json, each result is an object in one line, and other text goes to standard error.");
constexpr FlagRow version[] = {{boolean, "version", "", "", ""}};
constexpr std::string_view needs_one_run = "(--seed N | --plan FILE | --speed)";
constexpr FlagRow one_run[] = {
    {decimal, "seed", "N", "", "The run of this seed."},
    {text, "plan", "FILE", "", "The run in this scenario file, as 'shrink' and 'run --print-plan' write it."},
    {boolean, "speed", "", "", "The fixed run that measures the simulator's speed."}};
constexpr FlagRow drawing[] = {
    {profile, "profile", "NAME", "", "Use this profile, whatever the seed draws."},
    {decimal, "members", "N", "", "Use this number of members, from 1 to 7."},
    {boolean, "calm", "", "", "Inject no faults, and draw no limits except the size of a log segment."},
    {text, "set", "NAME=VALUE", "", "Replace a drawn setting; 'run --print-plan' shows them all. It can be repeated."}};
constexpr FlagRow until = {seconds, "until", "SECONDS", "", "Stop after this much simulated or recorded time."};
constexpr FlagRow cpu_seconds = {seconds, "cpu-seconds", "SECONDS", "300", "Give a run up after this much CPU time."};
constexpr FlagRow jobs = {decimal, "jobs", "N", "", "Runs at a time. The default is one for each core."};
constexpr FlagRow page = output("report.html", "Where to write the page.");
constexpr FlagRow print = {boolean, "print", "", "", "Print every input, effect and log line."};
constexpr FlagRow no_oracles = {boolean, "no-oracles", "", "", "Only compare the effects, in less time and memory."};
constexpr FlagRow from_time = {text, "from", "TIME", "", "Show nothing before this time: 2026-12-25T10:00:00Z, "
    "11:00, '10:00 UTC' or 10m. A time without a zone is local."};
constexpr FlagRow to_time = {text, "to", "TIME", "", "Show nothing after this time."};
constexpr FlagRow run[] = {
    {boolean, "trace", "", "", "Print every input, effect, fault and response."},
    {decimal, "until-event", "N", "", "Print each member's state after N events. It can be repeated with rising N."},
    {boolean, "print-plan", "", "", "Print the run as a scenario."},
    {boolean, "hashes", "", "", "Print the hash after each event."},
    {decimal, "trace-event", "N", "", "With --hashes: print the details of event N instead."},
    until, cpu_seconds, results};
constexpr FlagRow swarm[] = {
    {text, "seeds", "A..B", "", "Run these seeds, both included."},
    {seconds, "seconds", "SECONDS", "", "Stop after this time, and print the seeds that were still running."},
    {boolean, "twice", "", "", "Run each seed twice; both runs must have the same hash."},
    {boolean, "hashes", "", "", "Print the hash of each seed."},
    output("", "Without --seeds: where to write the scenario. The default is shrunk-SEED.txt."),
    cpu_seconds, jobs, results};
constexpr FlagRow crowd[] = {
    {decimal, "seed", "N", "", "The run of this seed."},
    {text, "seeds", "A..B", "", "Run these seeds, both included."},
    {text, "case", "NAME", "", "Run a crowd of a fixed shape: pins, disk, shared, lease-keys, closing or lone."},
    {decimal, "memory-mib", "N", "", "Use this memory limit, from 128 up, whatever the seed draws."},
    {decimal, "neighbours", "N", "", "Use this number of neighbours."},
    {text, "pace", "NAME", "", "All neighbours are slow, paused or fast."},
    {text, "work", "NAME", "", "All neighbours make this call: get, list, watch, put or backup."},
    {text, "route", "NAME", "", "All neighbours use grpc, json, or shared gRPC connections: shared."},
    {decimal, "value-bytes", "N", "", "The size of the values that neighbours get and put, from 200000 to 1570000."},
    {boolean, "print-plan", "", "", "Describe the clients instead of running them."},
    {boolean, "print", "", "", "Print the warnings and errors of the member's log."},
    results};
constexpr FlagRow shrink[] = {
    {seconds, "seconds", "SECONDS", "300", "Stop after this time. A race in a trace can take three times as long."},
    {text, "with", "FILE", "", "Another simulator, in which the run passes. The smaller run must pass there too."},
    output("shrunk.txt", "Where to write the scenario."), jobs, results};
constexpr FlagRow report[] = {until, page, results};
constexpr FlagRow compare[] = {
    {text, "with", "FILE", "", "Another simulator for the second run."},
    {text, "and-plan", "FILE", "", "Another scenario for the second run."},
    results};
constexpr FlagRow explain[] = {
    {text, "key", "KEY", "", "Each change with its revision, user and address; which watchers were sent it, and when. "
     "Failed comparisons and refused writes too. Here KEY is literal, without \\xNN.", {}, "Questions"},
    {text, "lease", "ID", "",
     "The grant, keep-alives, gaps, leader changes, expiry and keys. ID as etcdctl prints it."},
    {text, "lock", "NAME", "",
     "Who held this lock or led this election, who waited, why each lost it, and what it wrote afterwards."},
    {text, "client", "CLIENT", "", "Each call of this user, host or host:port, with its response. With --watch or "
     "--slower-than, it only narrows that question."},
    {optional_text, "watch", "[WHAT]", "", "Each watcher: created, lagging, sent, canceled and why. WHAT is a key or a "
     "client; --key or --client can replace it. The next word is WHAT unless it is a flag. The default is all."},
    {text, "slower-than", "DURATION", "", "Each request that took longer, and where it waited."},
    {boolean, "elections", "", "", "Each leader change, with its cause."},
    {boolean, "prefix", "", "", "Take the key as a prefix. As in etcdctl, this flag has no value.", {}, "Flags"},
    from_time, to_time};
constexpr FlagRow replay[] = {
    {text, "until", "WHEN", "", "Stop after an event (1234), at a time of the trace (12.5s) or of the member's log "
     "(2026-12-25T10:00:00.5Z), or at the assertion that fails (assert)."},
    {boolean, "dump", "", "", "Print the final state as JSON; all other output goes to standard error."},
    {decimal, "break", "N", "",
     "Stop in the debugger before event N. There, 'call (void) dump_state()' prints the state."},
    {boolean, "follow", "", "", "Keep checking a running member, and continue after violations and gaps."},
    {text, "keep-dir", "DIR", "", "With --follow: copy the trace of the first violation into DIR/kept-violation."},
    {text, "metrics-file", "FILE", "",
     "With --follow: write metrics for Prometheus' node exporter to this file. A restart continues from it."},
    print, no_oracles, results};
constexpr FlagRow merge[] = {from_time, to_time, until, print, no_oracles, page, results};
constexpr FlagRow fork[] = {
    {text, "at", "WHEN", "", "An event or a time, as for 'replay --until'."},
    {decimal, "seed", "N", "", "The seed that draws the clients and the faults."},
    {text, "faults", "FILE", "", "Inject these faults instead: lines like '1s kill member=2' and '3s boot member=2'."},
    {boolean, "calm", "", "", "Inject no faults."},
    print, output("", "Write a page that shows the fork, as 'report' does."), results};

// Each row: program, name, operands, needed flags, summary, details, examples, flags.
constexpr CommandRow commands[] = {
    {server, "", "", "", "A replicated key-value store that replaces etcd.",
     "Without a command, metastore serves one member of a cluster, with etcd's v3 API and flags. A data directory of "
     "etcd is converted first. 'metastore --help' lists the flags, and 'metastore help COMMAND' describes a command.\n"
     "A member's flags have Go's syntax: -name x, --name x or --name=x, and --name or --name=false for a boolean. "
     "Flags that only MetaStore has also take sizes such as 512MiB and days such as 7d; etcd's flags do not.\n"
     "Each flag has an environment variable: ETCD_ and the name in capitals, with _ for -. Variables of MetaStore's "
     "own flags begin with METASTORE_. The command line overrides the environment. The Debian package's service reads "
     "its variables from /etc/default/metastore, and keeps its data in /var/lib/metastore.\n"
     "SIGTERM and SIGINT stop the member gracefully. SIGUSR1 keeps a copy of the flight recorder's trace.",
     "PROGRAM --name one --memory-limit 2GiB --archive-dir archive --archive-retention 7d", {}, true},
    {server, "top", "", "", "Show what fills the store and which clients load it.",
     "It also shows which watchers lag and where slow requests wait. The load of several endpoints is added up. With "
     "authentication, the user needs the role root. Every flag here has an ETCDCTL_ variable.",
     "PROGRAM top --cluster\nPROGRAM top --prefix /registry/ -w json", {top, connection}},
    {server, "doctor", "", "", "Check whether a running cluster is set up well.",
     "It compares all members with each other and with the production checklist. It only reads, and needs no quorum. "
     "With authentication, the user needs the role root.\n"
     "Exit status: 0 if there is at most advice; 1 for a problem, or if a member could not be checked.",
     "PROGRAM doctor", {doctor, json, connection}},
    {server, "undo", "", "(--prefix PREFIX | --pattern PATTERN | --namespace NAME)",
     "Bring deleted keys of a running cluster back.",
     "It reads the keys from the store's history, a snapshot file or an archive. It shows the difference, and writes "
     "only with --apply. Only the connection flags have variables.",
     "PROGRAM undo --prefix config/\nPROGRAM undo --prefix config/ --revision 3 --until 4 --apply",
     {undo, json, connection}},

    {server, "snapshot", "", "", "Save, check or restore a backup."},
    {server, "snapshot save", "FILE", "(--endpoints URLS | --data-dir DIR)", "Back up a running or stopped member.",
     "It takes the first endpoint that gives a sound and current file. --endpoints has neither a default nor a "
     "variable here. If FILE is a backup of another cluster, or the cluster has lost data since, that backup is kept "
     "as FILE.former-N. With --keep, it fails if the revision has fallen, or the alarm CORRUPT is raised. Exit status "
     "3 means that an immediate repetition could do harm.",
     "PROGRAM snapshot save backup.db --data-dir default.metastore", {save, json, connection}},
    {server, "snapshot status", "FILE", "", "Check a backup, and show its hash, revision, keys and size.",
     "On standard error, or with -w json, it also names the members and says whether authentication is on.",
     "PROGRAM snapshot status backup.db -w table", {status}},
    {server, "snapshot restore", "FILE", "", "Make a member of a new cluster from a backup.",
     "Run it for each member, with the same file, --initial-cluster and --initial-cluster-token. As with etcdutl, "
     "environment variables are ignored.",
     "PROGRAM snapshot restore backup.db --data-dir restored", {new_member, restore}},

    {server, "archive", "", "", "Read the archive of --archive-dir, for point-in-time recovery.",
     "Each DIR is the --archive-dir of one or more members, a copy of it, or a folder of such copies. The members may "
     "be running. A restore or a forced start begins a new timeline, which the output calls a history.\n"
     "Large values go through a scratch file: beside FILE, or in $TMPDIR, or in the first writable one of /var/tmp, "
     "/tmp, DIR and /dev/shm."},
    {server, "archive status", "DIR...", "", "Show the spans that can be restored, and the gaps between them.", "",
     "PROGRAM archive status archive", {history, json_lines}},
    {server, "archive log", "DIR...", "", "Show when keys have changed, and by which user.", about_points,
     "PROGRAM archive log archive --prefix config/ --from '10 minutes ago'", {archive_log, history, json_lines}},
    {server, "archive verify", "DIR...", "", "Read every file, apply the entries, and compare the hashes.", "",
     "PROGRAM archive verify archive", {history, json_lines}},
    {server, "archive export", "DIR... FILE", "--to POINT",
     "Write the state at a point as a snapshot, and print how to restore it.", about_points,
     "PROGRAM archive export archive before.db --to 3", {archive_export, history, json}},

    {server, "bench", "", "--dir DIR", "Measure MetaStore on this machine, beside etcd.",
     "It starts its own members on 127.0.0.1, and removes them afterwards. It takes all cores, and a few GiB of the "
     "disk. Progress goes to standard error.",
     "PROGRAM bench --dir /mnt/ssd --etcd /usr/bin/etcd", {bench, json}},
    {server, "preflight", "", "", "Check whether a member of etcd can be converted.",
     "Give it the flags and variables of the etcd member, in Go's syntax; 'metastore --help' lists them. It changes "
     "nothing, and etcd may be running.\nExit status: 0 if all checks pass, 1 if not.",
     "PROGRAM preflight --name one --data-dir one.etcd", {json}, true},
    {server, "migrate", "", "--from DIR", "Make a new cluster from the data of a stopped member of etcd.", "",
     "PROGRAM migrate --from one.etcd --data-dir migrated", {migrate, new_member, json}},
    {server, "revert", "", "--data-dir DIR", "Convert a stopped member back to etcd.", "",
     "PROGRAM revert --data-dir one.metastore --etcd-version 3.6", {revert, json}},

    {simulator, "", "", "", "The deterministic simulator of MetaStore.",
     "It runs whole clusters in one process and in simulated time, with injected faults. A seed determines the whole "
     "run. Flags without a command mean 'run'. 'PROGRAM help COMMAND' describes a command.",
     "PROGRAM --seed 1", {version}},
    {simulator, "run", "", needs_one_run, "Run one simulation.",
     "A terminal gets a summary; a pipe or a file gets all settings instead.\n"
     "The last lines say PASS, FAIL or UNDECIDED, and how to reproduce a failure.\n"
     "Exit status: 0 if the run passed, 1 if not, 2 for a bad command line.",
     "PROGRAM run --seed 5 --members 3 --trace --until 2", {one_run, drawing, run}},
    {simulator, "swarm", "", "", "Run many seeds on all cores.",
     "Without --seeds it starts at a random seed, stops at the first failure, minimizes it and prints the name of the "
     "scenario. With --seeds it runs them all and prints a table.\n"
     "Exit status: 0 if all passed, 1 if a seed failed or exceeded its time or memory, 2 for a bad command line.",
     "PROGRAM swarm --seeds 1..3 --profile single", {drawing, swarm}},
    {simulator, "crowd", "", "", "Check that slow and paused clients do not stop others.",
     "One member with a memory limit serves a few prompt clients, beside hundreds of slow, paused and fast neighbours. "
     "Each seed also runs without the neighbours, and the times of the prompt calls are compared.\n"
     "Exit status: 0 if all seeds passed, 1 if not, 2 for a bad command line.",
     "PROGRAM crowd --seed 1 --neighbours 3", {crowd}},
    {simulator, "shrink", "[DIR...]", "", "Minimize a failing run or trace, and save it as a scenario.",
     "It removes every action and setting that the run does not need to fail in the same way. In the example, a "
     "setting makes the run fail: members refuse all linearizable reads.\n"
     "Name the run with --seed, --plan or --speed, or give the traces of real members. The first trace whose failure "
     "comes back in the simulator is used, and its keys, values and names are replaced.\n"
     "Exit status: 0 if the scenario was saved, 1 if the run no longer fails as a scenario, 2 if it does not fail at "
     "all, or for a bad command line.",
     "PROGRAM shrink --seed 4 --profile single --calm --set 'limit reads_pending_max=0'", {one_run, drawing, shrink}},
    {simulator, "report", "[DIR...]", "", "Write an HTML page that shows a run, event by event.",
     "Name the run with --seed, --plan or --speed, or give the traces of real members.\n"
     "Exit status: 0 if the page was written, 2 if not. With traces, the status is that of 'merge'.",
     "PROGRAM report --seed 5 --until 2 -o run.html", {one_run, drawing, report}},
    {simulator, "compare", "", needs_one_run, "Find the first event in which two runs differ.",
     "Exit status: 0 if the runs are equal, 1 if they differ, 2 for a bad command line.",
     "PROGRAM compare --seed 5 --profile single --with other/metastore-sim", {one_run, drawing, compare}},

    {both, "explain", "DIR...", "QUESTION", "Explain a key, lease, lock, client, watch, delay or election from traces.",
     "DIR is a kept trace, or the data directory or --trace-dir of a member, running or stopped. Each member records "
     "only its own clients, so give the traces of all members. Ask one question, and give each flag once.\n"
     "Exit status: 0 for a result, even an empty one; 1 if a trace is damaged or does not replay with this build, so "
     "that the result may be incomplete; 2 for a bad question, or if there is nothing to replay.",
     "PROGRAM explain default.metastore --key config/ --prefix\n"
     "PROGRAM explain default.metastore --slower-than 100ms -w json", {explain, json}},
    {both, "replay", "DIR", "", "Run the trace of a real member again, and check it.",
     "It compares the effects of each turn of the event loop with the recorded ones. Oracles check the responses and "
     "watch events, and name the first violation. DIR is a kept trace, or the data directory or --trace-dir of a "
     "member, running or stopped. 'metastore-sim merge' takes several traces.\n"
     "Exit status: 0 if all is bit-exact and correct, up to --until; 1 for a violation, a difference, damage or a "
     "failed assertion; 2 if there is nothing to replay. With --follow, it runs until SIGTERM or SIGINT, and then "
     "exits with 1 if it has found a violation. It exits with 3 when the member's build changes.",
     "PROGRAM replay default.metastore\nPROGRAM replay default.metastore --until 9 --dump", {replay}},
    {simulator, "merge", "DIR...", "", "Write an HTML page that shows the traces of several members.",
     "The traces are aligned by their wall clocks. A clock is corrected if messages would arrive before they were "
     "sent. Oracles check each member, that the members agree, and that no read is stale.\n"
     "Exit status: 0 if all is bit-exact and correct, 1 for a violation, a difference or damage, 2 if no page was "
     "written.",
     "PROGRAM merge *.metastore -o cluster.html", {merge}},
    {simulator, "fork", "DIR", "--at WHEN --seed N", "Continue a trace with simulated clients, peers and faults.",
     "The fork begins after the turn at --at, or after a snapshot or backup that is in progress then. The recorded "
     "member is member 1 and keeps all its state. Its peers start as copies of its committed state. Oracles check both "
     "parts.\nExit status: 0 if the run passed, 1 if not, 2 if it cannot begin.",
     "PROGRAM fork default.metastore --at 9 --seed 1", {fork}},

    {server, "trace", "", "", "Copy or redact a trace of the flight recorder."},
    {server, "trace save", "DIR", "", "Copy the trace of a stopped member into the new directory DIR.", "",
     "PROGRAM trace save incident --data-dir default.metastore", {trace_save, json}},
    {server, "trace redact", "FROM DIR", "", "Copy a trace without its values, password hashes and client addresses.",
     "Each value is replaced by another one of the same length. Keys are not replaced.",
     "PROGRAM trace redact default.metastore redacted", {json}},
    {server, "wal", "", "", "Inspect a write-ahead log."},
    {server, "wal dump", "DIR", "", "Print each record of a write-ahead log.",
     "DIR is a data directory of MetaStore or etcd, or its member/wal.",
     "PROGRAM wal dump default.metastore", {json_lines}},

    {server, "pod", "", "", "List, copy and remove files in a container without a shell.",
     "Run these with 'kubectl exec'. None of them overwrites a file or deletes a member's current data."},
    {server, "pod list", "DIR", "", "Print the size and the name of each file.", "",
     "PROGRAM pod list default.metastore", {json_lines}},
    {server, "pod read", "FILE", "", "Copy the file to standard output.", "", "PROGRAM pod read backup.db >copy.db"},
    {server, "pod write", "FILE", "", "Copy standard input to a new file.", "",
     "PROGRAM pod write upload.db <backup.db"},
    {server, "pod remove", "PATH", "", "Delete a backup, a kept trace, or files that were put aside.",
     "A backup's name ends in .db. Its mark and its unfinished downloads can be deleted too.",
     "PROGRAM pod remove data.former-1", {json}},
    {server, "pod auth", "DIR", "", "Say whether authentication is on in a member's data directory.",
     "The member may be running. The answer can be a few seconds old.", "PROGRAM pod auth default.metastore", {json}},
    {server, "pod replace", "DIR", "", "Rename a stopped member's DIR to DIR.former-N, and DIR.restoring to DIR.", "",
     "PROGRAM pod replace data", {json}},
    {server, "pod keep-trace", "PID DIR", "", "Make a running member copy its trace DIR to DIR/kept-signal, and wait.",
     "", "PROGRAM pod keep-trace 1 data/member/trace"},
    {server, "pod sleep", "SECONDS", "", "Do nothing for so long, as a hook before a pod stops.", "",
     "PROGRAM pod sleep 1"},
    {server, "pod wait", "", "", "Do nothing until SIGTERM, so that other commands can run in this container.", "",
     "PROGRAM pod wait"},

    {both, "help", "[COMMAND...]", "", "Describe a command.", "",
     "PROGRAM help explain\nPROGRAM help -w man >PROGRAM.1", {help_formats}},
    {both, "version", "", "", "Print the version.", "", "PROGRAM version -w json", {json}},
    {both, "completion", "bash|zsh", "", "Print the completion script for a shell.",
     "Source it in ~/.bashrc, or in ~/.zshrc after compinit. The Debian package installs both scripts.",
     "source <(PROGRAM completion bash)"},
};
// clang-format on

}  // namespace rows
}  // namespace

std::string Program::name_of(const CommandRow& command) const {
  return name() + (command.name.empty() ? "" : " ") + std::string(command.name);
}

std::string Program::fill_in(std::string_view text) const {
  constexpr std::string_view mark = "PROGRAM";
  std::string filled(text);
  for (std::size_t at = 0; (at = filled.find(mark, at)) != std::string::npos;) filled.replace(at, mark.size(), name());
  return filled;
}

std::vector<const CommandRow*> Program::commands() const {
  std::vector<const CommandRow*> found;
  for (const CommandRow& row : rows::commands) {
    if (row.home == home || row.home == Home::both) found.push_back(&row);
  }
  return found;
}

std::vector<const CommandRow*> Program::commands_in(const CommandRow& group) const {
  std::vector<const CommandRow*> found = commands();
  std::erase_if(found, [&](const CommandRow* row) { return row->name.empty() || row->group() != group.name; });
  return found;
}

const CommandRow& Program::command(std::string_view wanted) const {
  for (const CommandRow* row : commands()) {
    if (row->name == wanted) return *row;
  }
  UNREACHABLE();
}

std::vector<std::string_view> Program::choices(const FlagRow& flag) const {
  if (flag.kind == ValueKind::profile) return profiles;
  if (flag.is_boolean()) return {"true", "false"};
  return split(!flag.placeholder.contains('|') ? "" : flag.placeholder, '|');
}

std::span<const FlagRow> member_flags() { return rows::member; }

std::vector<const FlagRow*> flags_of(const CommandRow& command) {
  std::vector<const FlagRow*> found;
  const auto add = [&](std::span<const FlagRow> flags) {
    for (const FlagRow& flag : flags) found.push_back(&flag);
  };
  for (const CommandRow& row : rows::commands) {
    if (&row == &command || (!command.name.empty() && row.group() == command.name))
      std::ranges::for_each(row.flags, add);
  }
  if (command.has_go_syntax) add(member_flags());
  return found;
}

const FlagRow* find_flag(const CommandRow& command, std::string_view name) {
  const std::vector<const FlagRow*> flags = flags_of(command);
  const auto found = std::ranges::find(flags, name, &FlagRow::name);
  return found == flags.end() ? nullptr : *found;
}

bool is_flag_of_any_command(std::string_view name) {
  const auto has_it = [&](std::span<const FlagRow> flags) {
    return std::ranges::contains(flags, name, &FlagRow::name);
  };
  return has_it(member_flags()) || std::ranges::any_of(rows::commands, [&](const CommandRow& row) {
           return std::ranges::any_of(row.flags, has_it);
         });
}

std::string variable_of(std::string_view prefix, std::string_view flag) {
  std::string name = std::string(prefix) + upper_case(flag);
  std::ranges::replace(name, '-', '_');
  return name;
}

}  // namespace metastore::cli
