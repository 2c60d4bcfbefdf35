// The flags of a member, as a part of the table (table.h). They are macros, so that each row also makes a typed field
// of server::Flags. A row has the ValueKind, the field, the name, the value's placeholder, the default and the help.
#ifndef METASTORE_CLI_MEMBER_FLAGS_H_
#define METASTORE_CLI_MEMBER_FLAGS_H_

/// etcd's flags, in the order of the sections of the help.
#define METASTORE_ETCD_FLAGS(X)                                                                                        \
  X(text, config_file, "config-file", "FILE", "",                                                                      \
    "YAML or JSON file with the settings; other flags and variables are then ignored, except root's password file.")   \
  X(text, name, "name", "NAME", "default", "Human-readable name of this member.")                                      \
  X(text, data_dir, "data-dir", "DIR", "${name}.metastore",                                                            \
    "Directory of this member's data; created with mode 0700.")                                                        \
  X(text, wal_dir, "wal-dir", "DIR", "",                                                                               \
    "Directory of the write-ahead log (WAL); the default is member/wal in --data-dir.")                                \
  X(text, listen_client_urls, "listen-client-urls", "URLS", "http://localhost:2379",                                   \
    "URLs to listen on for clients, separated by commas.")                                                             \
  X(text, listen_client_http_urls, "listen-client-http-urls", "URLS", "",                                              \
    "URLs to listen on for HTTP; --listen-client-urls then serves only gRPC.")                                         \
  X(text, listen_metrics_urls, "listen-metrics-urls", "URLS", "",                                                      \
    "Additional URLs that serve only Prometheus metrics and health checks.")                                           \
  X(text, advertise_client_urls, "advertise-client-urls", "URLS", "http://localhost:2379",                             \
    "Client URLs of this member that the cluster advertises.")                                                         \
  X(text, listen_peer_urls, "listen-peer-urls", "URLS", "http://localhost:2380",                                       \
    "URLs to listen on for other members.")                                                                            \
  X(text, feature_gates, "feature-gates", "LIST", "",                                                                  \
    "etcd's feature gates, such as InitialCorruptCheck=true,CompactHashCheck=true.")                                   \
  X(boolean, socket_reuse_port, "socket-reuse-port", "", "false", "Let other processes listen on the same ports.")     \
  X(boolean, socket_reuse_address, "socket-reuse-address", "", "false",                                                \
    "Listen despite connections in TIME_WAIT. This is always on, as in etcd.")                                         \
  X(boolean, memory_mlock, "memory-mlock", "", "false", "Lock the memory, so that it is never swapped out.")           \
  X(boolean, version, "version", "", "false", "Print the version and exit.")                                           \
  X(text, initial_advertise_peer_urls, "initial-advertise-peer-urls", "URLS", "http://localhost:2380",                 \
    "Peer URLs of this member in a new cluster.")                                                                      \
  X(text, initial_cluster, "initial-cluster", "LIST", "${name}=${initial-advertise-peer-urls}",                        \
    "Members of a new cluster: name=url,...; repeat the name for each of its URLs.")                                   \
  X(text, initial_cluster_state, "initial-cluster-state", "new|existing", "new",                                       \
    "'new' for a new cluster, 'existing' to join one.")                                                                \
  X(text, initial_cluster_token, "initial-cluster-token", "TEXT", "etcd-cluster",                                      \
    "Part of member and cluster ids, so that clusters with equal URLs differ.")                                        \
  X(boolean, force_new_cluster, "force-new-cluster", "", "false",                                                      \
    "Make this member the only one, with its data. Use it only if the others are permanently lost.")                   \
  X(text, force_new_cluster_bump_amount, "force-new-cluster-bump-amount", "N", "",                                     \
    "Raise the revision by N at a forced start, and not by the clock. 0 keeps the revision and the history.")          \
  X(boolean, strict_reconfig_check, "strict-reconfig-check", "", "true",                                               \
    "Refuse changes of membership that could cost the cluster its quorum.")                                            \
  X(number, max_learners, "max-learners", "N", "1", "Maximum number of learners in the cluster.")                      \
  X(number, heartbeat_interval, "heartbeat-interval", "N", "100", "Milliseconds between a leader's heartbeats.")       \
  X(number, election_timeout, "election-timeout", "N", "1000", "Milliseconds without a leader before an election.")    \
  X(boolean, pre_vote, "pre-vote", "", "true",                                                                         \
    "Start an election only if it can be won. If false, check that only after a failed election.")                     \
  X(boolean, initial_election_tick_advance, "initial-election-tick-advance", "", "true",                               \
    "Start the first election after a few heartbeat intervals; needs --pre-vote.")                                     \
  X(duration, raft_read_timeout, "raft-read-timeout", "DURATION", "5s",                                                \
    "A connection between members that is silent for this long is closed; at least 5s.")                               \
  X(duration, raft_write_timeout, "raft-write-timeout", "DURATION", "5s",                                              \
    "Like --raft-read-timeout; the longer one counts.")                                                                \
  X(number, max_request_bytes, "max-request-bytes", "N", "1572864",                                                    \
    "Maximum size of a request in bytes, at most 536870912 (512 MiB).")                                                \
  X(number, max_txn_ops, "max-txn-ops", "N", "128", "Maximum number of operations in a transaction.")                  \
  X(number, max_concurrent_streams, "max-concurrent-streams", "N", "4294967295",                                       \
    "Maximum number of HTTP/2 streams on one connection.")                                                             \
  X(duration, grpc_keepalive_min_time, "grpc-keepalive-min-time", "DURATION", "5s",                                    \
    "Minimum time between a client's pings.")                                                                          \
  X(duration, grpc_keepalive_interval, "grpc-keepalive-interval", "DURATION", "2h",                                    \
    "The server pings a connection that is silent for this long; 0: never.")                                           \
  X(duration, grpc_keepalive_timeout, "grpc-keepalive-timeout", "DURATION", "20s",                                     \
    "A connection that does not respond to a ping within this time is closed; 0: never.")                              \
  X(duration, watch_progress_notify_interval, "watch-progress-notify-interval", "DURATION", "10m",                     \
    "How often an idle watcher that asked for progress gets the revision; at least 100ms.")                            \
  X(boolean, enable_grpc_gateway, "enable-grpc-gateway", "", "true", "Serve the JSON gateway under /v3/.")             \
  X(text, cors, "cors", "LIST", "", "Origins whose web pages may use the HTTP routes, separated by commas; *: all.")   \
  X(text, host_whitelist, "host-whitelist", "LIST", "*",                                                               \
    "Host names that HTTP requests without TLS may have, separated by commas; * does not count for browsers.")         \
  X(number, snapshot_count, "snapshot-count", "N", "10000",                                                            \
    "Applied entries after which old log files can be removed.")                                                       \
  X(number, snapshot_catchup_entries, "snapshot-catchup-entries", "N", "5000",                                         \
    "Applied entries kept in memory for slow followers.")                                                              \
  X(integer, quota_backend_bytes, "quota-backend-bytes", "N", "0",                                                     \
    "Maximum size of the state in bytes; beyond it, additions are refused. 0: 2 GiB, negative: no quota.")             \
  X(duration, backend_batch_interval, "backend-batch-interval", "DURATION", "0", "Time between checkpoints; 0: 1s.")   \
  X(text, auto_compaction_mode, "auto-compaction-mode", "periodic|revision", "periodic",                               \
    "Unit of --auto-compaction-retention: 'periodic' for time, 'revision' for revisions.")                             \
  X(text, auto_compaction_retention, "auto-compaction-retention", "TEXT", "0",                                         \
    "History to keep: hours, a duration, or revisions; 0: everything.")                                                \
  X(number, compaction_batch_limit, "compaction-batch-limit", "N", "2000", "Records compacted in one step.")           \
  X(number, max_wals, "max-wals", "N", "5", "Old log files to keep after their entries are checkpointed; 0: all.")     \
  X(boolean, unsafe_no_fsync, "unsafe-no-fsync", "", "false",                                                          \
    "Never call fsync. A power failure then loses or damages data.")                                                   \
  X(number, backend_batch_limit, "backend-batch-limit", "N", "0",                                                      \
    "Changed records that start a checkpoint early; 0: only their size does.")                                         \
  X(duration, compaction_sleep_interval, "compaction-sleep-interval", "DURATION", "0",                                 \
    "Pause between two steps of a compaction; 0: 4ms, or less for smaller steps.")                                     \
  X(number, bootstrap_defrag_threshold_megabytes, "bootstrap-defrag-threshold-megabytes", "N", "0",                    \
    "Defragment at the start if that frees this much; 0: never.")                                                      \
  X(duration, corrupt_check_time, "corrupt-check-time", "DURATION", "0",                                               \
    "How often members compare their states and check their keys in memory; 0: compare only as the log grows.")        \
  X(duration, compact_hash_check_time, "compact-hash-check-time", "DURATION", "1m",                                    \
    "With the feature gate CompactHashCheck: minimum time between hash checks after compactions.")                     \
  X(text, cert_file, "cert-file", "FILE", "", "Server certificate for client connections, in PEM format.")             \
  X(text, key_file, "key-file", "FILE", "", "Key of --cert-file.")                                                     \
  X(text, client_cert_file, "client-cert-file", "FILE", "", "Client certificate for comparing members of etcd.")       \
  X(text, client_key_file, "client-key-file", "FILE", "", "Key of --client-cert-file.")                                \
  X(boolean, client_cert_auth, "client-cert-auth", "", "false", "Serve only clients with a certificate.")              \
  X(text, trusted_ca_file, "trusted-ca-file", "FILE", "",                                                              \
    "CA certificates that verify clients; other clients are refused.")                                                 \
  X(text, client_crl_file, "client-crl-file", "FILE", "", "Revocation list (CRL) for client certificates.")            \
  X(text, client_cert_allowed_hostname, "client-cert-allowed-hostname", "LIST", "",                                    \
    "Serve only clients whose certificate names one of these hosts.")                                                  \
  X(boolean, auto_tls, "auto-tls", "", "false", "Encrypt client traffic with a self-signed certificate.")              \
  X(text, peer_cert_file, "peer-cert-file", "FILE", "", "Certificate for peer connections, in PEM format.")            \
  X(text, peer_key_file, "peer-key-file", "FILE", "", "Key of --peer-cert-file.")                                      \
  X(text, peer_client_cert_file, "peer-client-cert-file", "FILE", "",                                                  \
    "Certificate for connections to other members; the default is --peer-cert-file.")                                  \
  X(text, peer_client_key_file, "peer-client-key-file", "FILE", "", "Key of --peer-client-cert-file.")                 \
  X(boolean, peer_client_cert_auth, "peer-client-cert-auth", "", "false", "Accept only peers with a certificate.")     \
  X(text, peer_trusted_ca_file, "peer-trusted-ca-file", "FILE", "", "CA certificates that verify peers.")              \
  X(text, peer_crl_file, "peer-crl-file", "FILE", "", "Revocation list (CRL) for peer certificates.")                  \
  X(text, peer_cert_allowed_cn, "peer-cert-allowed-cn", "LIST", "",                                                    \
    "Accept only peers with one of these common names.")                                                               \
  X(text, peer_cert_allowed_hostname, "peer-cert-allowed-hostname", "LIST", "",                                        \
    "Accept only peers whose certificate names one of these hosts.")                                                   \
  X(boolean, peer_auto_tls, "peer-auto-tls", "", "false", "Encrypt peer traffic with self-signed certificates.")       \
  X(boolean, peer_skip_client_san_verification, "peer-skip-client-san-verification", "", "false",                      \
    "Accept peers from other hosts than their certificate names.")                                                     \
  X(number, self_signed_cert_validity, "self-signed-cert-validity", "N", "1",                                          \
    "Years for which self-signed certificates are valid.")                                                             \
  X(text, cipher_suites, "cipher-suites", "LIST", "",                                                                  \
    "Cipher suites for TLS 1.2, by Go's names, separated by commas.")                                                  \
  X(text, tls_min_version, "tls-min-version", "TLS1.2|TLS1.3", "TLS1.2", "Oldest accepted version of TLS.")            \
  X(text, tls_max_version, "tls-max-version", "TLS1.2|TLS1.3", "",                                                     \
    "Newest accepted version of TLS; by default there is no limit.")                                                   \
  X(text, auth_token, "auth-token", "TEXT", "simple",                                                                  \
    "Tokens: 'simple', or 'jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m'.")                                 \
  X(number, auth_token_ttl, "auth-token-ttl", "N", "300", "Seconds until an unused simple token expires.")             \
  X(number, bcrypt_cost, "bcrypt-cost", "N", "10", "Cost of new password hashes, 4 to 31; each step doubles it.")      \
  X(text, logger, "logger", "TEXT", "zap", "Format of log lines; only 'zap'.")                                         \
  X(text, log_format, "log-format", "json|console", "json", "Encoding of log lines.")                                  \
  X(text, log_outputs, "log-outputs", "LIST", "default",                                                               \
    "Where to write log lines: 'stderr' (the default), 'stdout', 'systemd/journal' or files, separated by commas.")    \
  X(text, log_level, "log-level", "debug|info|warn|error", "info", "Lowest level to log.")                             \
  X(boolean, enable_log_rotation, "enable-log-rotation", "", "false", "Rotate the files of --log-outputs.")            \
  X(text, log_rotation_config_json, "log-rotation-config-json", "JSON", "{}",                                          \
    "Rotation: maxsize in MiB (100), maxage in days, maxbackups (0: no limit), localtime, compress.")                  \
  X(duration, warning_apply_duration, "warning-apply-duration", "DURATION", "100ms",                                   \
    "Log a warning if applying entries takes longer.")                                                                 \
  X(duration, warning_unary_request_duration, "warning-unary-request-duration", "DURATION", "300ms",                   \
    "Log a warning if a request takes longer.")                                                                        \
  X(text, metrics, "metrics", "basic|extensive", "basic",                                                              \
    "Detail of /metrics: 'basic', or 'extensive' to add call durations.")                                              \
  X(text, discovery_srv, "discovery-srv", "DOMAIN", "", "Domain whose SRV records name the members of a new cluster.") \
  X(text, discovery_srv_name, "discovery-srv-name", "TEXT", "", "Suffix of the service name in the SRV records.")      \
  X(text, discovery_token, "discovery-token", "TEXT", "",                                                              \
    "Name under which the members of a new cluster register at --discovery-endpoints.")                                \
  X(text, discovery_endpoints, "discovery-endpoints", "URLS", "", "Client URLs of the cluster that serves discovery.") \
  X(text, discovery_fallback, "discovery-fallback", "exit|proxy", "exit",                                              \
    "With either value, the process exits if discovery fails, as in etcd.")                                            \
  X(duration, discovery_dial_timeout, "discovery-dial-timeout", "DURATION", "2s",                                      \
    "Timeout for connecting to a discovery endpoint.")                                                                 \
  X(duration, discovery_request_timeout, "discovery-request-timeout", "DURATION", "5s",                                \
    "Timeout of a request to a discovery endpoint.")                                                                   \
  X(duration, discovery_keepalive_time, "discovery-keepalive-time", "DURATION", "2s",                                  \
    "A discovery endpoint that is silent for this long is probed.")                                                    \
  X(duration, discovery_keepalive_timeout, "discovery-keepalive-timeout", "DURATION", "6s",                            \
    "Timeout for the response to a keepalive probe.")                                                                  \
  X(boolean, discovery_insecure_transport, "discovery-insecure-transport", "", "true",                                 \
    "False: use TLS for discovery endpoints without a scheme.")                                                        \
  X(boolean, discovery_insecure_skip_tls_verify, "discovery-insecure-skip-tls-verify", "", "false",                    \
    "Accept any certificate of a discovery endpoint.")                                                                 \
  X(text, discovery_cert, "discovery-cert", "FILE", "", "Client certificate for discovery endpoints.")                 \
  X(text, discovery_key, "discovery-key", "FILE", "", "Key of --discovery-cert.")                                      \
  X(text, discovery_cacert, "discovery-cacert", "FILE", "", "CA certificates that verify discovery endpoints.")        \
  X(text, discovery_user, "discovery-user", "TEXT", "", "NAME or NAME:PASSWORD at the discovery endpoints.")           \
  X(text, discovery_password, "discovery-password", "TEXT", "", "Password of --discovery-user.")                       \
  X(text, backend_bbolt_freelist_type, "backend-bbolt-freelist-type", "TEXT", "map",                                   \
    "Has no effect: there is no bbolt.")                                                                               \
  X(boolean, enable_pprof, "enable-pprof", "", "false", "Has no effect: the server is not written in Go.")             \
  X(duration, downgrade_check_time, "downgrade-check-time", "DURATION", "5s",                                          \
    "Has no effect: there are no downgrades.")                                                                         \
  X(boolean, enable_distributed_tracing, "enable-distributed-tracing", "", "false",                                    \
    "Has no effect: there is no tracing.")                                                                             \
  X(text, distributed_tracing_address, "distributed-tracing-address", "TEXT", "localhost:4317",                        \
    "Has no effect: there is no tracing.")                                                                             \
  X(text, distributed_tracing_service_name, "distributed-tracing-service-name", "TEXT", "etcd",                        \
    "Has no effect: there is no tracing.")                                                                             \
  X(text, distributed_tracing_instance_id, "distributed-tracing-instance-id", "TEXT", "",                              \
    "Has no effect: there is no tracing.")                                                                             \
  X(number, distributed_tracing_sampling_rate, "distributed-tracing-sampling-rate", "N", "0",                          \
    "Has no effect: there is no tracing.")

/// Flags that etcd does not have. The short form is --cluster and the flags that need it.
#define METASTORE_OWN_FLAGS(X)                                                                                       \
  X(text, cluster, "cluster", "URLS", "",                                                                            \
    "Short form of --initial-cluster and --listen-peer-urls: every member's URL.")                                   \
  X(number, id, "id", "N", "0",                                                                                      \
    "Short form: the position of this member's URL in --cluster, from 1; the member is named m1, m2, ...")           \
  X(text, grpc_addr, "grpc-addr", "ADDRESS", "",                                                                     \
    "Short form of --listen-client-urls: [https://]HOST:PORT, or :PORT for all addresses.")                          \
  X(number, port, "port", "N", "0", "Short form: also serve clients at this port, and /keys/NAME as /NAME.")         \
  X(boolean, join, "join", "", "false", "Short form of --initial-cluster-state=existing.")                           \
  X(text, client_cert_allowed_cn, "client-cert-allowed-cn", "LIST", "",                                              \
    "Serve only clients with one of these common names.")                                                            \
  X(boolean, enable_keys_routes, "enable-keys-routes", "", "true", "Serve the routes under /keys/.")                 \
  X(boolean, console, "console", "", "false", "Serve the console, a web page, at /console/ on the client port.")     \
  X(boolean, auto_disarm_nospace, "auto-disarm-nospace", "", "false",                                                \
    "Clear the alarm NOSPACE once less than 90% of the quota is in use, without a defragmentation.")                 \
  X(text, prefix_quotas, "prefix-quotas", "LIST", "",                                                                \
    "Quotas such as /registry/*/=25%,/jobs/=1GiB,/jobs/=100000keys. A full prefix refuses new keys.")                \
  X(boolean, auto_rejoin, "auto-rejoin", "", "false",                                                                \
    "If the data directory is empty, damaged or an older copy, ask the cluster to replace this member.")             \
  X(boolean, avoid_sick_members, "avoid-sick-members", "", "true",                                                   \
    "Move clients and leadership away from a member with a hung disk or a broken link.")                             \
  X(text, initial_root_password_file, "initial-root-password-file", "FILE", "",                                      \
    "A new cluster creates root with this password, and enables authentication before it serves.")                   \
  X(boolean, eager_watch_progress, "eager-watch-progress", "", "true",                                               \
    "Remember early progress requests, and notify a watch stream that polls for progress after its client's reads.") \
  X(boolean, discard_v2_keys, "discard-v2-keys", "", "false",                                                        \
    "Convert etcd's data directory even if it has keys of the v2 API, which are then lost.")                         \
  X(number, metrics_heaviest, "metrics-heaviest", "N", "0",                                                          \
    "Number of the heaviest prefixes and clients to name in /metrics, which needs no login; at most 100.")           \
  X(text, io_threads, "io-threads", "N", "auto",                                                                     \
    "Threads that encrypt and send large outputs. auto: half of the usable cores, at most 8; 0 below 3 cores.")      \
  X(text, limits, "limits", "LIST", "",                                                                              \
    "Limits of --help-limits to change, such as clients_bytes_max=256MiB,client_stall_ms=10s.")                      \
  X(text, engine, "engine", "lmdb|memory", "lmdb", "Storage engine: 'lmdb', or 'memory' to store nothing on disk.")  \
  X(text, memory_limit, "memory-limit", "SIZE", "",                                                                  \
    "All memory of the member, such as 512MiB or 8GiB. The default is the memory of its cgroup or machine.")         \
  X(size, value_cache_bytes, "value-cache-bytes", "SIZE", "0",                                                       \
    "Size of the cache of large values; other large values are read from disk. 0: 32MiB, if there is room.")         \
  X(text, archive_dir, "archive-dir", "DIR", "",                                                                     \
    "Directory for an archive of all writes, for point-in-time recovery; see 'metastore help archive'.")             \
  X(period, archive_retention, "archive-retention", "DURATION", "24h",                                               \
    "How far back the archive reaches, such as 36h or 7d.")                                                          \
  X(text, archive_size, "archive-size", "SIZE", "",                                                                  \
    "Maximum size of this member's archive, such as 50GiB. The default is half of the room on its disk.")            \
  X(text, trace_dir, "trace-dir", "DIR", "",                                                                         \
    "Directory of the flight recorder; the default is member/trace in --data-dir, or none with --engine=memory.")    \
  X(period, trace_retention, "trace-retention", "DURATION", "168h",                                                  \
    "Remove what the flight recorder has recorded longer ago than this; 0 leaves only --trace-size as the limit.")   \
  X(size, trace_size, "trace-size", "SIZE", "512MiB",                                                                \
    "Size of the flight recorder's trace; 0 turns it off. The default grows to 1/20 of the disk, up to 8GiB.")       \
  X(boolean, help_limits, "help-limits", "", "false", "Print the limits with their defaults and meanings, and exit.")

#define METASTORE_FLAGS(X) METASTORE_ETCD_FLAGS(X) METASTORE_OWN_FLAGS(X)

#endif  // METASTORE_CLI_MEMBER_FLAGS_H_
