// The command line and the environment as typed values, in the syntax of Go's flag package, as etcd's users write them
// (etcd: Flags). One table holds every flag with its type, default and help. This file only parses flags;
// configuration.h checks how they fit together.
#ifndef METASTORE_SERVER_FLAGS_FLAGS_H_
#define METASTORE_SERVER_FLAGS_FLAGS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "server/flags/absent_flags.h"

namespace metastore::server {

using FlagText = std::string;
using FlagNumber = std::uint64_t;
using FlagInteger = std::int64_t;
using FlagBoolean = bool;
using FlagDuration = Duration;

/// etcd's flags: type, field, flag, default as typed, help. They stand in the order of the groups of --help (flags.cc).
#define METASTORE_ETCD_FLAGS(X)                                                                                       \
  X(FlagText, config_file, "config-file", "",                                                                         \
    "YAML or JSON file with the settings; all other flags and variables are then ignored.")                           \
  X(FlagText, name, "name", "default", "Human-readable name of this member.")                                         \
  X(FlagText, data_dir, "data-dir", "${name}.metastore", "Directory of this member's data; created with mode 0700.")  \
  X(FlagText, wal_dir, "wal-dir", "", "Directory of this member's log; the default is member/wal in --data-dir.")     \
  X(FlagText, listen_client_urls, "listen-client-urls", "http://localhost:2379",                                      \
    "URLs to serve clients at, separated by commas.")                                                                 \
  X(FlagText, listen_client_http_urls, "listen-client-http-urls", "",                                                 \
    "URLs to serve HTTP at; --listen-client-urls then serves only gRPC.")                                             \
  X(FlagText, listen_metrics_urls, "listen-metrics-urls", "",                                                         \
    "URLs that serve only metrics and health, besides --listen-client-urls.")                                         \
  X(FlagText, advertise_client_urls, "advertise-client-urls", "http://localhost:2379",                                \
    "Client URLs of this member that the cluster advertises.")                                                        \
  X(FlagText, listen_peer_urls, "listen-peer-urls", "http://localhost:2380", "URLs to listen at for other members.")  \
  X(FlagText, feature_gates, "feature-gates", "",                                                                     \
    "etcd's feature gates, such as InitialCorruptCheck=true,CompactHashCheck=true.")                                  \
  X(FlagBoolean, socket_reuse_port, "socket-reuse-port", "false", "Let other processes listen on the same ports.")    \
  X(FlagBoolean, socket_reuse_address, "socket-reuse-address", "false",                                               \
    "Listen despite connections in TIME_WAIT; always so, as in etcd.")                                                \
  X(FlagBoolean, memory_mlock, "memory-mlock", "false", "Lock the memory, so that it is never swapped out.")          \
  X(FlagBoolean, version, "version", "false", "Print the version and exit.")                                          \
  X(FlagText, initial_advertise_peer_urls, "initial-advertise-peer-urls", "http://localhost:2380",                    \
    "Peer URLs of this member in a new cluster.")                                                                     \
  X(FlagText, initial_cluster, "initial-cluster", "${name}=${initial-advertise-peer-urls}",                           \
    "Members of a new cluster: name=url,...; repeat the name for each of its URLs.")                                  \
  X(FlagText, initial_cluster_state, "initial-cluster-state", "new",                                                  \
    "'new' for a new cluster, 'existing' to join one.")                                                               \
  X(FlagText, initial_cluster_token, "initial-cluster-token", "etcd-cluster",                                         \
    "Part of member and cluster ids, so that clusters with equal URLs differ.")                                       \
  X(FlagBoolean, force_new_cluster, "force-new-cluster", "false",                                                     \
    "Continue as the only member, with this data directory: the others are lost for good.")                           \
  X(FlagBoolean, strict_reconfig_check, "strict-reconfig-check", "true",                                              \
    "Refuse changes of membership that could cost the cluster its quorum.")                                           \
  X(FlagNumber, max_learners, "max-learners", "1", "Maximum number of learners in the cluster.")                      \
  X(FlagNumber, heartbeat_interval, "heartbeat-interval", "100", "Milliseconds between a leader's heartbeats.")       \
  X(FlagNumber, election_timeout, "election-timeout", "1000", "Milliseconds without a leader before an election.")    \
  X(FlagBoolean, pre_vote, "pre-vote", "true", "Start an election only if it can be won.")                            \
  X(FlagBoolean, initial_election_tick_advance, "initial-election-tick-advance", "true",                              \
    "Start the first election after a few heartbeat intervals; needs --pre-vote.")                                    \
  X(FlagDuration, raft_read_timeout, "raft-read-timeout", "5s",                                                       \
    "A connection between members that is silent for this long is closed; at least 5s.")                              \
  X(FlagDuration, raft_write_timeout, "raft-write-timeout", "5s", "Like --raft-read-timeout; the longer one counts.") \
  X(FlagNumber, max_request_bytes, "max-request-bytes", "1572864", "Maximum size of a request in bytes.")             \
  X(FlagNumber, max_txn_ops, "max-txn-ops", "128", "Maximum number of operations in a transaction.")                  \
  X(FlagNumber, max_concurrent_streams, "max-concurrent-streams", "4294967295",                                       \
    "Maximum HTTP/2 streams a connection.")                                                                           \
  X(FlagDuration, grpc_keepalive_min_time, "grpc-keepalive-min-time", "5s", "Least time between a client's pings.")   \
  X(FlagDuration, grpc_keepalive_interval, "grpc-keepalive-interval", "2h",                                           \
    "The server pings a connection that is silent for this long; 0: never.")                                          \
  X(FlagDuration, grpc_keepalive_timeout, "grpc-keepalive-timeout", "20s",                                            \
    "A connection that does not answer a ping within this time is closed; 0: never.")                                 \
  X(FlagDuration, watch_progress_notify_interval, "watch-progress-notify-interval", "10m",                            \
    "How often an idle watcher that asked for progress gets the revision; at least 100ms.")                           \
  X(FlagBoolean, enable_grpc_gateway, "enable-grpc-gateway", "true", "Serve the JSON gateway under /v3/.")            \
  X(FlagText, cors, "cors", "*", "Origins whose pages may use the HTTP routes, separated by commas.")                 \
  X(FlagText, host_whitelist, "host-whitelist", "*",                                                                  \
    "Host names that HTTP requests without TLS may have, separated by commas.")                                       \
  X(FlagNumber, snapshot_count, "snapshot-count", "10000",                                                            \
    "Applied entries after which old log files can be removed.")                                                      \
  X(FlagNumber, snapshot_catchup_entries, "snapshot-catchup-entries", "5000",                                         \
    "Applied entries kept in memory for slow followers.")                                                             \
  X(FlagInteger, quota_backend_bytes, "quota-backend-bytes", "0",                                                     \
    "Maximum size of the state in bytes; beyond it, additions are refused. 0: 2 GiB, negative: no quota.")            \
  X(FlagDuration, backend_batch_interval, "backend-batch-interval", "0", "Time between checkpoints; 0: 1s.")          \
  X(FlagText, auto_compaction_mode, "auto-compaction-mode", "periodic",                                               \
    "Unit of --auto-compaction-retention: 'periodic' for time, 'revision' for revisions.")                            \
  X(FlagText, auto_compaction_retention, "auto-compaction-retention", "0",                                            \
    "History to keep: hours, a duration, or revisions; 0: everything.")                                               \
  X(FlagNumber, compaction_batch_limit, "compaction-batch-limit", "2000", "Records compacted in one step.")           \
  X(FlagNumber, max_wals, "max-wals", "5", "Old log files to keep after their entries are checkpointed; 0: all.")     \
  X(FlagBoolean, unsafe_no_fsync, "unsafe-no-fsync", "false",                                                         \
    "Never wait for the disk. A power cut then loses or damages data.")                                               \
  X(FlagNumber, backend_batch_limit, "backend-batch-limit", "0",                                                      \
    "Changed records that start a checkpoint early; 0: only their size does.")                                        \
  X(FlagDuration, compaction_sleep_interval, "compaction-sleep-interval", "0",                                        \
    "Pause between two steps of a compaction; 0: 4ms, or less for smaller steps.")                                    \
  X(FlagNumber, bootstrap_defrag_threshold_megabytes, "bootstrap-defrag-threshold-megabytes", "0",                    \
    "Defragment at the start if that frees this much; 0: never.")                                                     \
  X(FlagDuration, corrupt_check_time, "corrupt-check-time", "0",                                                      \
    "Members compare their states at least this often; 0: only as the log grows.")                                    \
  X(FlagDuration, compact_hash_check_time, "compact-hash-check-time", "1m",                                           \
    "With the gate CompactHashCheck: least time between comparisons after compactions.")                              \
  X(FlagText, cert_file, "cert-file", "", "Certificate that clients see, in PEM format.")                             \
  X(FlagText, key_file, "key-file", "", "Key of --cert-file.")                                                        \
  X(FlagText, client_cert_file, "client-cert-file", "", "Not needed: no connection to a client URL is opened.")       \
  X(FlagText, client_key_file, "client-key-file", "", "Key of --client-cert-file.")                                   \
  X(FlagBoolean, client_cert_auth, "client-cert-auth", "false", "Serve only clients with a certificate.")             \
  X(FlagText, trusted_ca_file, "trusted-ca-file", "", "Authorities whose clients are served; others are refused.")    \
  X(FlagText, client_crl_file, "client-crl-file", "", "Client certificates that have been revoked.")                  \
  X(FlagText, client_cert_allowed_hostname, "client-cert-allowed-hostname", "",                                       \
    "Serve only clients whose certificate names one of these hosts.")                                                 \
  X(FlagBoolean, auto_tls, "auto-tls", "false", "Encrypt client traffic with a certificate that this member makes.")  \
  X(FlagText, peer_cert_file, "peer-cert-file", "", "Certificate that other members see, in PEM format.")             \
  X(FlagText, peer_key_file, "peer-key-file", "", "Key of --peer-cert-file.")                                         \
  X(FlagText, peer_client_cert_file, "peer-client-cert-file", "",                                                     \
    "Certificate for connections to other members; the default is --peer-cert-file.")                                 \
  X(FlagText, peer_client_key_file, "peer-client-key-file", "", "Key of --peer-client-cert-file.")                    \
  X(FlagBoolean, peer_client_cert_auth, "peer-client-cert-auth", "false", "Accept only peers with a certificate.")    \
  X(FlagText, peer_trusted_ca_file, "peer-trusted-ca-file", "", "Authorities whose peers are accepted.")              \
  X(FlagText, peer_crl_file, "peer-crl-file", "", "Peer certificates that have been revoked.")                        \
  X(FlagText, peer_cert_allowed_cn, "peer-cert-allowed-cn", "", "Accept only peers with one of these common names.")  \
  X(FlagText, peer_cert_allowed_hostname, "peer-cert-allowed-hostname", "",                                           \
    "Accept only peers whose certificate names one of these hosts.")                                                  \
  X(FlagBoolean, peer_auto_tls, "peer-auto-tls", "false", "Encrypt peer traffic with a certificate that each makes.") \
  X(FlagBoolean, peer_skip_client_san_verification, "peer-skip-client-san-verification", "false",                     \
    "Accept peers from other hosts than their certificate names.")                                                    \
  X(FlagNumber, self_signed_cert_validity, "self-signed-cert-validity", "1",                                          \
    "Years that such certificates are valid.")                                                                        \
  X(FlagText, cipher_suites, "cipher-suites", "", "Cipher suites for TLS 1.2, by Go's names, separated by commas.")   \
  X(FlagText, tls_min_version, "tls-min-version", "TLS1.2", "Oldest version of TLS: TLS1.2 or TLS1.3.")               \
  X(FlagText, tls_max_version, "tls-max-version", "", "Newest version of TLS; the default is the newest there is.")   \
  X(FlagText, auth_token, "auth-token", "simple",                                                                     \
    "Tokens: 'simple', or 'jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m'.")                                \
  X(FlagNumber, auth_token_ttl, "auth-token-ttl", "300", "Seconds until an unused simple token expires.")             \
  X(FlagNumber, bcrypt_cost, "bcrypt-cost", "10", "Cost of new password hashes, 4 to 31; each step doubles it.")      \
  X(FlagText, logger, "logger", "zap", "Format of log lines; only 'zap'.")                                            \
  X(FlagText, log_format, "log-format", "json", "Encoding of log lines: 'json' or 'console'.")                        \
  X(FlagText, log_outputs, "log-outputs", "default",                                                                  \
    "Where to write log lines: 'stderr' (the default), 'stdout', 'systemd/journal' or files, separated by commas.")   \
  X(FlagText, log_level, "log-level", "info", "Lowest level to log: debug, info, warn or error.")                     \
  X(FlagBoolean, enable_log_rotation, "enable-log-rotation", "false", "Rotate the files of --log-outputs.")           \
  X(FlagText, log_rotation_config_json, "log-rotation-config-json", "{}",                                             \
    "Rotation: maxsize in MiB (100), maxage in days, maxbackups (0: no limit), localtime, compress.")                 \
  X(FlagDuration, warning_apply_duration, "warning-apply-duration", "100ms",                                          \
    "Log a warning if applying entries takes longer.")                                                                \
  X(FlagDuration, warning_unary_request_duration, "warning-unary-request-duration", "300ms",                          \
    "Log a warning if a request takes longer.")                                                                       \
  X(FlagText, metrics, "metrics", "basic", "Detail of /metrics: 'basic', or 'extensive' to add call durations.")      \
  X(FlagText, discovery_srv, "discovery-srv", "", "Domain whose SRV records name the members of a new cluster.")      \
  X(FlagText, discovery_srv_name, "discovery-srv-name", "", "Suffix of the service name in those records.")           \
  X(FlagText, discovery_token, "discovery-token", "",                                                                 \
    "Name under which the members of a new cluster register at --discovery-endpoints.")                               \
  X(FlagText, discovery_endpoints, "discovery-endpoints", "", "Client URLs of the cluster where they register.")      \
  X(FlagText, discovery_fallback, "discovery-fallback", "exit",                                                       \
    "'exit' or 'proxy'; a failed discovery ends the process with both, as in etcd.")                                  \
  X(FlagDuration, discovery_dial_timeout, "discovery-dial-timeout", "2s", "Time to connect to a discovery endpoint.") \
  X(FlagDuration, discovery_request_timeout, "discovery-request-timeout", "5s",                                       \
    "Time for a request to a discovery endpoint.")                                                                    \
  X(FlagDuration, discovery_keepalive_time, "discovery-keepalive-time", "2s",                                         \
    "A discovery endpoint that is silent for this long is probed.")                                                   \
  X(FlagDuration, discovery_keepalive_timeout, "discovery-keepalive-timeout", "6s",                                   \
    "Time for the answer to that probe.")                                                                             \
  X(FlagBoolean, discovery_insecure_transport, "discovery-insecure-transport", "true",                                \
    "False: use TLS for discovery endpoints without a scheme.")                                                       \
  X(FlagBoolean, discovery_insecure_skip_tls_verify, "discovery-insecure-skip-tls-verify", "false",                   \
    "Accept any certificate of a discovery endpoint.")                                                                \
  X(FlagText, discovery_cert, "discovery-cert", "", "Certificate that discovery endpoints see.")                      \
  X(FlagText, discovery_key, "discovery-key", "", "Key of --discovery-cert.")                                         \
  X(FlagText, discovery_cacert, "discovery-cacert", "", "Authorities whose discovery endpoints are accepted.")        \
  X(FlagText, discovery_user, "discovery-user", "", "NAME or NAME:PASSWORD at the discovery endpoints.")              \
  X(FlagText, discovery_password, "discovery-password", "", "Password of --discovery-user.")                          \
  X(FlagText, backend_bbolt_freelist_type, "backend-bbolt-freelist-type", "map", "Has no effect: there is no bbolt.") \
  X(FlagBoolean, enable_pprof, "enable-pprof", "false", "Has no effect: the server is not written in Go.")            \
  X(FlagDuration, downgrade_check_time, "downgrade-check-time", "5s", "Has no effect: there are no downgrades.")      \
  X(FlagBoolean, enable_distributed_tracing, "enable-distributed-tracing", "false",                                   \
    "Has no effect: there is no tracing.")                                                                            \
  X(FlagText, distributed_tracing_address, "distributed-tracing-address", "localhost:4317",                           \
    "Has no effect: there is no tracing.")                                                                            \
  X(FlagText, distributed_tracing_service_name, "distributed-tracing-service-name", "etcd",                           \
    "Has no effect: there is no tracing.")                                                                            \
  X(FlagText, distributed_tracing_instance_id, "distributed-tracing-instance-id", "",                                 \
    "Has no effect: there is no tracing.")                                                                            \
  X(FlagNumber, distributed_tracing_sampling_rate, "distributed-tracing-sampling-rate", "0",                          \
    "Has no effect: there is no tracing.")

/// Flags that etcd does not have. The short form is --cluster and the flags that need it.
#define METASTORE_OWN_FLAGS(X)                                                                                       \
  X(FlagText, cluster, "cluster", "", "Short form of --initial-cluster and --listen-peer-urls: every member's URL.") \
  X(FlagNumber, id, "id", "0",                                                                                       \
    "Short form: the position of this member's URL in --cluster, from 1; the member is named m1, m2, ...")           \
  X(FlagText, grpc_addr, "grpc-addr", "",                                                                            \
    "Short form of --listen-client-urls: [https://]HOST:PORT, or :PORT for all addresses.")                          \
  X(FlagNumber, port, "port", "0", "Short form: also serve clients, /keys/ and /health at this port.")               \
  X(FlagBoolean, join, "join", "false", "Short form of --initial-cluster-state=existing.")                           \
  X(FlagText, client_cert_allowed_cn, "client-cert-allowed-cn", "",                                                  \
    "Serve only clients with one of these common names.")                                                            \
  X(FlagBoolean, enable_keys_routes, "enable-keys-routes", "true", "Serve the routes under /keys/.")                 \
  X(FlagBoolean, console, "console", "false", "Serve the console, a web page, at /console/ on the client port.")     \
  X(FlagBoolean, auto_disarm_nospace, "auto-disarm-nospace", "false",                                                \
    "Clear the alarm NOSPACE once less than 90% of the quota is in use, without a defragmentation.")                 \
  X(FlagBoolean, auto_rejoin, "auto-rejoin", "false",                                                                \
    "If the data directory is empty, damaged or an older copy, ask the cluster to replace this member.")             \
  X(FlagBoolean, eager_watch_progress, "eager-watch-progress", "true",                                               \
    "Keep early requests for progress, and notify a watch stream that keeps asking after its client's reads.")       \
  X(FlagBoolean, discard_v2_keys, "discard-v2-keys", "false",                                                        \
    "Convert etcd's data directory even if it has keys of the v2 API, which are then lost.")                         \
  X(FlagNumber, metrics_heaviest, "metrics-heaviest", "0",                                                           \
    "Name so many of the heaviest prefixes and clients in /metrics, which needs no login.")                          \
  X(FlagText, limits, "limits", "", "Limits of --help-limits to change: name=value,...")                             \
  X(FlagText, engine, "engine", "lmdb", "Storage engine: 'lmdb', or 'memory' to store nothing on disk.")             \
  X(FlagText, memory_limit, "memory-limit", "",                                                                      \
    "All memory of the member, such as 512MiB or 8GiB. The default is that of its control group or machine.")        \
  X(FlagNumber, value_cache_bytes, "value-cache-bytes", "0",                                                         \
    "Bytes of large values that stay in memory; older ones are read from disk. 0: 32 MiB, if there is room.")        \
  X(FlagText, archive_dir, "archive-dir", "",                                                                        \
    "Directory for an archive of all writes, from which any second can be restored; see 'metastore archive'.")       \
  X(FlagDuration, archive_retention, "archive-retention", "24h", "How far back the archive reaches.")                \
  X(FlagText, archive_size, "archive-size", "",                                                                      \
    "Bytes that this member's archive keeps, such as 50GiB. The default is half of the room on its disk.")           \
  X(FlagText, trace_dir, "trace-dir", "",                                                                            \
    "Directory of the flight recorder; the default is member/trace in --data-dir, or none with --engine=memory.")    \
  X(FlagNumber, trace_size, "trace-size", "536870912",                                                               \
    "Bytes that the flight recorder keeps; 0 turns it off. The default grows to 1/20 of the disk, up to 8 GiB.")     \
  X(FlagBoolean, help_limits, "help-limits", "false", "Print the limits with their units and reasons, and exit.")

#define METASTORE_FLAGS(X) METASTORE_ETCD_FLAGS(X) METASTORE_OWN_FLAGS(X)

struct Flags {
  Flags();

#define METASTORE_FLAG_FIELD(type, field, flag, initial, help) type field;
  METASTORE_FLAGS(METASTORE_FLAG_FIELD)
#undef METASTORE_FLAG_FIELD

  std::set<std::string_view> given;               ///< Flags that the user has set.
  std::vector<AbsentSetting> absent;              ///< Absent flags that were set. Of repetitions only the last is here.
  std::vector<std::string> warnings;              ///< To be logged: what was ignored.
  std::map<std::string_view, std::size_t> lines;  ///< Where --config-file sets a flag.
};

/// Empty if the value has the flag's type, else Go's error text.
using Complaint = std::string_view;

struct FlagRow {
  std::string_view flag;
  std::string_view initial;
  std::string_view help;
  bool is_boolean = false;
  bool is_duration = false;
  bool is_text = false;
  bool is_own = false;  ///< etcd does not have it.
  Complaint (*set)(Flags& flags, std::string_view text) = nullptr;
};

std::span<const FlagRow> flag_rows();

/// These parse a value as flags do, and return whether it is valid.
bool parse_value(std::string_view text, FlagBoolean& value);
bool parse_value(std::string_view text, FlagNumber& value);

/// The parts of a comma-separated list, without empty ones.
std::vector<std::string> list_of(std::string_view text);
/// Parses Go's words: "true", "F", "1". Nothing if `text` is invalid.
std::optional<bool> parse_boolean(std::string_view text);
/// Parses Go's format: "1h15m", "-1.5s", "0". Nothing if `text` is invalid.
std::optional<Duration> parse_duration(std::string_view text);

/// The process ends without serving, with this status and output. Statuses are Go's and etcd's: 2 for a flag that is
/// unknown or has the wrong type, 1 for any other mistake.
struct Exit {
  int status = 0;
  std::string to_stdout;
  std::string to_stderr;
};

/// `arguments` without the program's name; `environment` as in environ(7). The command line takes precedence over the
/// environment. Of repeated flags the last one counts.
Result<Flags, Exit> parse_flags(std::span<const std::string_view> arguments,
                                std::span<const std::string_view> environment);

/// How the process ends on a configuration mistake.
Exit bad_configuration(std::string_view sentence);
/// A refused start also prints the warnings, because a misspelled name often is its cause.
Exit after_warnings(const std::vector<std::string>& warnings, Exit exit);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_FLAGS_H_
