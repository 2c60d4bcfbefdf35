// The one table of limits (law 9). Each limit has a unit and a reason; `metastore --help-limits` prints the table. The
// values are data, so that the simulator can draw tiny ones for each seed. Under a small memory limit some defaults are
// lower (memory.h). docs/reference/limitations.md compares them with the largest real use.
#ifndef METASTORE_CORE_BASE_LIMITS_H_
#define METASTORE_CORE_BASE_LIMITS_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace metastore {

/// The default of a limit that only repeats a share of the memory (memory.h). It can be multiplied without an overflow.
inline constexpr std::uint64_t no_bound = std::uint64_t{1} << 40;

/// name, default, unit, reason.
#define METASTORE_LIMITS(X)                                                                                            \
  X(memory_bytes_max, 1'099'511'627'776, "bytes", "all memory of the member; --memory-limit")                          \
  X(request_bytes_max, 1'572'864, "bytes", "one request, so one log entry; etcd's --max-request-bytes")                \
  X(receive_slack_bytes, 524'288, "bytes",                                                                             \
    "a received gRPC message may exceed request_bytes_max by this much, as in etcd")                                   \
  X(txn_ops_max, 128, "operations", "bounds the work of one apply; etcd's --max-txn-ops")                              \
  X(unapplied_entries_max, 5'000, "entries",                                                                           \
    "committed but not yet applied; beyond it: too many requests, as in etcd")                                         \
  X(proposals_pending_max, no_bound, "requests", "proposals that wait for their commit; beyond it: too many requests") \
  X(reads_pending_max, no_bound, "requests", "linearizable reads that wait; beyond it: too many requests")             \
  X(txn_keys_at_once, 10'000, "keys", "a transaction that compares more keys waits for its turn")                      \
  X(apply_bytes_a_step, 1'048'576, "bytes", "entries applied in one step, which keeps a step near 1 ms")               \
  X(compact_records_a_step, 2'000, "records",                                                                          \
    "records that compaction looks at in one step, which keeps a step near 1 ms")                                      \
  X(log_entries_kept, 5'000, "entries", "applied entries kept in memory for slow followers")                           \
  X(state_hash_entries, 1'000, "entries", "interval of the members' state hash comparisons; 0: never")                 \
  X(mark_entries, 10'000, "entries", "interval of snapshot marks, which free old WAL files; --snapshot-count")         \
  X(mark_bytes, 67'108'864, "bytes", "log size between snapshot marks, so large entries do not fill the disk")         \
  X(checkpoint_bytes, 2'097'152, "bytes", "changes that start a checkpoint before its interval is over")               \
  X(checkpoint_waiting_bytes_max, 268'435'456, "bytes",                                                                \
    "changes that wait for the running checkpoint; beyond it: too many requests")                                      \
  X(value_cache_bytes, 33'554'432, "bytes",                                                                            \
    "cache of large values; other large values are read from disk; --value-cache-bytes")                               \
  X(small_value_bytes, 384, "bytes", "a value up to this size stays in memory with its key; at most 1,024")            \
  X(fetch_bytes, 1'048'576, "bytes", "values read from disk in one batch, unless one request needs more")              \
  X(held_values_bytes_max, no_bound, "bytes",                                                                          \
    "values read from disk to sort or compare by value; beyond it: too many requests")                                 \
  X(log_bytes_max, 67'108'864, "bytes", "applied entries kept in memory for slow followers")                           \
  X(snapshot_part_bytes, 131'072, "bytes", "rows in one message of a snapshot; a single larger row is sent alone")     \
  X(snapshot_window_bytes, 8'388'608, "bytes", "snapshot data sent to a peer and not yet written there")               \
  X(snapshot_keys_a_step, 5'000, "keys", "keys scanned for snapshots in one step, which keeps it near 1 ms")           \
  X(backups_max, 20, "calls", "concurrent Snapshot calls; one more ends a stalled one, or gets: too many requests")    \
  X(upkeep_slice_bytes, 1'048'576, "bytes",                                                                            \
    "rows that the engine checks, copies or exports between two checkpoints; it erases four times as much")            \
  X(upkeep_rest_us, 2'000, "microseconds", "pause between upkeep slices while checkpoints are written")                \
  X(scrub_interval_ms, 86'400'000, "milliseconds", "interval of checks of the member's files for damage; 0: never")    \
  X(retention_look_ms, 300'000, "milliseconds", "interval of auto-compaction in revision mode; as in etcd")            \
  X(promotion_lag_entries_max, 1'000, "entries", "committed entries that a learner may always lack at its promotion")  \
  X(peer_settled_ms, 5'000, "milliseconds",                                                                            \
    "a member connected for this long counts when members are changed; as in etcd")                                    \
  X(append_message_bytes_max, 1'048'576, "bytes",                                                                      \
    "entries in one message to a peer; a single larger entry is sent alone")                                           \
  X(append_window_bytes_max, 8'388'608, "bytes", "entries sent to one peer and not yet acknowledged")                  \
  X(raft_messages_held_max, 4'096, "messages",                                                                         \
    "messages that wait for this member's own disk; beyond it they are dropped")                                       \
  X(wal_segment_bytes, 67'108'864, "bytes", "one WAL file; a new one begins at a record boundary")                     \
  X(wal_files_kept, 5, "files", "WAL segments kept although a checkpoint covers them; 0: all; etcd's --max-wals")      \
  X(wal_zeroed_entries_min, 4, "entries", "mean batch size from which the WAL is zeroed ahead; 0: always")             \
  X(wal_batch_bytes_max, 8'388'608, "bytes", "log writes joined into one fdatasync")                                   \
  X(engine_file_bytes_max, 549'755'813'888, "bytes", "the engine's file; beyond it the member stops and logs why")     \
  X(connection_write_bytes, 262'144, "bytes", "one write to a connection; newer data waits for no more than this")     \
  X(turn_requests, 64, "requests", "requests read from one connection in one turn of the event loop")                  \
  X(connection_streams_max, 4'294'967'295, "streams",                                                                  \
    "HTTP/2 streams of one connection; etcd's --max-concurrent-streams")                                               \
  X(range_keys_a_step, 5'000, "keys", "keys scanned for ranges in one step, which keeps it near 1 ms")                 \
  X(range_bytes_a_step, 1'048'576, "bytes", "response data built or written in one step, to keep it near 1 ms")        \
  X(range_chunk_bytes, 131'072, "bytes", "one chunk of a large response")                                              \
  X(ranges_held_bytes, no_bound, "bytes", "requests and sorted keys of ranges; beyond it: too many requests")          \
  X(reply_bytes_max, 2'147'483'647, "bytes", "one response; gRPC clients accept no more, and etcd sends no more")      \
  X(pinned_bytes_max, 2'147'483'648, "bytes",                                                                          \
    "compacted history or log kept for readers, by default the quota; beyond it the oldest reader is canceled")        \
  X(stream_credit_bytes, 1'048'576, "bytes", "backpressure: data of one stream that waits for its connection")         \
  X(header_bytes_max, 65'536, "bytes", "request headers of one stream or HTTP/1.1 request")                            \
  X(clients_bytes_max, no_bound, "bytes",                                                                              \
    "memory for clients' requests; beyond it large ones are refused. It bounds responses too")                         \
  X(answers_bytes_max, no_bound, "bytes", "memory for unread responses; from three quarters on, large ones wait")      \
  X(client_stall_ms, 3'000, "milliseconds",                                                                            \
    "time after which a stalled or slow client may lose its stream or connection, if memory is short")                 \
  X(client_deadline_ms, 60'000, "milliseconds", "timeout of a stalled partial request; its connection is closed")      \
  X(stream_window_bytes, 65'535, "bytes",                                                                              \
    "HTTP/2 flow control: sent ahead on one stream; a larger request needs room")                                      \
  X(connection_window_bytes, 4'194'304, "bytes", "HTTP/2 flow control: sent ahead on one connection")                  \
  X(resets_burst_max, 100'000, "resets", "streams that a client resets at once; beyond it: GOAWAY")                    \
  X(resets_a_second, 10'000, "resets", "streams that a client resets, sustained; beyond it: GOAWAY")                   \
  X(lease_expiries_a_step, 1'000, "leases", "revocations proposed in one step, which keeps a step near 1 ms")          \
  X(lease_checkpoint_ms, 300'000, "milliseconds",                                                                      \
    "interval of lease checkpoints, which store the remaining TTL; 0: none, else at least 1 s")                        \
  X(lease_checkpoints_a_step, 1'000, "leases",                                                                         \
    "lease checkpoints in one step, which keeps a step near 1 ms; as many as in etcd")                                 \
  X(watchers_bytes_max, no_bound, "bytes", "keys and positions of all watchers; beyond it new watchers are canceled")  \
  X(watchers_freed_a_step, 1'000, "watchers", "watchers of closed streams that are freed in one step")                 \
  X(watch_pinned_bytes_max, 134'217'728, "bytes",                                                                      \
    "compacted history kept for watchers that were up to date; beyond it those furthest behind are canceled; 0: none") \
  X(watch_catch_up_records, 1'000, "records", "history read for lagging watchers in one step")                         \
  X(watch_responses_a_step, 1'000, "responses", "live responses to a stream in one step; beyond it they are merged")   \
  X(watch_response_bytes, 262'144, "bytes",                                                                            \
    "history read for watchers in one step; a larger revision is sent in parts")                                       \
  X(tokens_max, 500'000, "tokens", "auth tokens of one member; beyond it the least recently used is dropped")          \
  X(passwords_pending_max, 20'000, "passwords", "queue for hashing and checking; beyond it: too many requests")        \
  X(password_cache_ms, 60'000, "milliseconds", "a successful password check is remembered this long; 0: never")        \
  X(admission_bytes_max, no_bound, "bytes", "stream requests that wait for a token to be known; then: refused")        \
  X(lock_calls_bytes_max, no_bound, "bytes", "open calls of Lock and Election; beyond it: too many requests")          \
  X(streams_max, no_bound, "streams", "open streaming calls of all clients; beyond it new ones are refused")           \
  X(connections_max, 1'000'000, "connections", "client connections of one member")                                     \
  X(probe_connections_max, 200, "connections",                                                                         \
    "connections for health and metrics, besides connections_max; beyond it the oldest is closed")                     \
  X(peer_frame_bytes_max, 8'388'608, "bytes", "one message to a peer; larger if request_bytes_max requires it")        \
  X(peer_urgent_bytes_max, 4'194'304, "bytes",                                                                         \
    "small messages that wait for one peer; beyond it the newest are dropped")                                         \
  X(peer_bulk_bytes_max, 16'777'216, "bytes",                                                                          \
    "large messages that wait for one peer; beyond it the newest are dropped")                                         \
  X(peer_bulk_bytes, 65'536, "bytes", "larger messages to a peer use a separate bulk connection")                      \
  X(peer_hello_ms, 2'000, "milliseconds",                                                                              \
    "base of the timeouts for connecting to a peer; it grows with --election-timeout")                                 \
  X(peer_silence_ms, 5'000, "milliseconds",                                                                            \
    "idle timeout of a connection to a peer; four times as long for its bulk connection")                              \
  X(connections_refused_max, 100, "connections", "connections beyond connections_max that still get an error")

/// The smallest --memory-limit.
inline constexpr std::uint64_t memory_bytes_min = 32 << 20;

struct Limits {
#define METASTORE_LIMIT_FIELD(name, value, unit, reason) std::uint64_t name = value;
  METASTORE_LIMITS(METASTORE_LIMIT_FIELD)
#undef METASTORE_LIMIT_FIELD
  // What METASTORE_FIELDS writes for other classes.
#define METASTORE_LIMIT_NAME(name, value, unit, reason) #name ", "
#define METASTORE_LIMIT_ITEM(name, value, unit, reason) , name
  void list_fields(auto& visit) {
    visit(METASTORE_LIMITS(METASTORE_LIMIT_NAME) METASTORE_LIMITS(METASTORE_LIMIT_ITEM));
  }
  void list_fields(auto& visit) const {
    visit(METASTORE_LIMITS(METASTORE_LIMIT_NAME) METASTORE_LIMITS(METASTORE_LIMIT_ITEM));
  }
#undef METASTORE_LIMIT_NAME
#undef METASTORE_LIMIT_ITEM
  bool operator==(const Limits&) const = default;
};

/// One of the limits, such as &Limits::streams_max.
using Limit = std::uint64_t Limits::*;

/// Null if no limit has this name.
Limit limit_named(std::string_view name);
std::string_view name(Limit limit);
/// How an operator sets it: "--limits=streams_max".
std::string flag_of(Limit limit);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_LIMITS_H_
