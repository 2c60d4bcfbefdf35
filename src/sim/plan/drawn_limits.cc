#include "sim/plan/drawn_limits.h"

#include <string>

#include "core/base/prng.h"
#include "sim/plan/draw_scaled.h"

namespace metastore::sim {
namespace {

enum class Where { whole_cluster, each_member };

/// The bounds for drawing a limit. If it may differ between members, a restart may change it.
struct DrawnLimit {
  std::string_view name;
  std::uint64_t Limits::* limit;
  std::uint64_t low;
  std::uint64_t high;
  Where where = Where::whole_cluster;
  std::uint32_t default_of = 2;  ///< One seed in so many keeps the default.
};

#define METASTORE_DRAWN(limit, ...) {#limit, &Limits::limit, __VA_ARGS__}
constexpr DrawnLimit drawn_limits[] = {
    METASTORE_DRAWN(txn_ops_max, 2, 128),
    METASTORE_DRAWN(unapplied_entries_max, 1, 5'000),
    METASTORE_DRAWN(proposals_pending_max, 1, 1'000),
    METASTORE_DRAWN(reads_pending_max, 1, 1'000),
    METASTORE_DRAWN(apply_bytes_a_step, 1, 100'000, Where::each_member),
    METASTORE_DRAWN(compact_records_a_step, 1, 1'000),
    METASTORE_DRAWN(backups_max, 1, 3),
    METASTORE_DRAWN(lease_expiries_a_step, 1, 10),
    METASTORE_DRAWN(turn_requests, 1, 16),
    METASTORE_DRAWN(log_entries_kept, 1, 5'000, Where::each_member),
    METASTORE_DRAWN(log_bytes_max, 1, 1'000'000, Where::each_member),
    METASTORE_DRAWN(wal_files_kept, 1, 5, Where::each_member),
    METASTORE_DRAWN(wal_segment_bytes, 4'096, 1'048'576, Where::each_member),
    METASTORE_DRAWN(wal_zeroed_entries_min, 1, 2, Where::each_member),
    METASTORE_DRAWN(wal_batch_bytes_max, 1, 100'000),
    METASTORE_DRAWN(clients_bytes_max, 65'536, 10'000'000, Where::each_member),
    METASTORE_DRAWN(client_stall_ms, 10, 3'000),
    METASTORE_DRAWN(stream_window_bytes, 64, 32'768),
    METASTORE_DRAWN(stream_credit_bytes, 1, 100'000),
    METASTORE_DRAWN(watch_catch_up_records, 1, 1'000),
    METASTORE_DRAWN(watch_response_bytes, 1, 100'000),
    METASTORE_DRAWN(watch_responses_a_step, 1, 1'000),
    METASTORE_DRAWN(watchers_freed_a_step, 1, 4),
    METASTORE_DRAWN(mark_entries, 1, 1'000, Where::each_member),
    METASTORE_DRAWN(mark_bytes, 1, 1'000'000, Where::each_member),
    METASTORE_DRAWN(checkpoint_bytes, 1, 100'000, Where::each_member),
    METASTORE_DRAWN(checkpoint_waiting_bytes_max, 1, 1'000'000),
    METASTORE_DRAWN(value_cache_bytes, 1, 20'000, Where::each_member, 8),
    METASTORE_DRAWN(small_value_bytes, 1, 16, Where::each_member, 8),
    METASTORE_DRAWN(fetch_bytes, 1, 100'000),
    METASTORE_DRAWN(upkeep_slice_bytes, 1'000, 100'000, Where::each_member),
    METASTORE_DRAWN(range_keys_a_step, 1, 100),
    METASTORE_DRAWN(range_bytes_a_step, 1, 10'000),
    METASTORE_DRAWN(range_chunk_bytes, 1, 10'000),
    METASTORE_DRAWN(pinned_bytes_max, 1, 1'000'000),
    METASTORE_DRAWN(watch_pinned_bytes_max, 1, 100'000, Where::each_member),
    METASTORE_DRAWN(txn_keys_at_once, 1, 1'000),
    METASTORE_DRAWN(state_hash_entries, 1, 1'000),
    METASTORE_DRAWN(lease_checkpoint_ms, 1, 16'000),
    METASTORE_DRAWN(lease_checkpoints_a_step, 1, 1'000),
    // The next part is sent only after the last one was acknowledged. With thousands of parts, a snapshot would take
    // too long.
    METASTORE_DRAWN(snapshot_part_bytes, 1'000, 100'000, Where::each_member),
    METASTORE_DRAWN(snapshot_window_bytes, 1, 100'000, Where::each_member),
    METASTORE_DRAWN(snapshot_keys_a_step, 16, 1'000),
    METASTORE_DRAWN(append_message_bytes_max, 1, 100'000, Where::each_member),
    METASTORE_DRAWN(append_window_bytes_max, 1, 1'000'000, Where::each_member),
    METASTORE_DRAWN(peer_bulk_bytes, 1, 10'000),
    // Messages that do not fit are sent again with the next heartbeat. With space for a single entry, entries would be
    // added faster than they are sent.
    METASTORE_DRAWN(peer_bulk_bytes_max, 16'384, 1'000'000),
    METASTORE_DRAWN(peer_urgent_bytes_max, 4'096, 1'000'000),
    METASTORE_DRAWN(peer_silence_ms, 2'000, 20'000),
    METASTORE_DRAWN(peer_settled_ms, 1, 5'000),
    METASTORE_DRAWN(promotion_lag_entries_max, 1, 20),
};
#undef METASTORE_DRAWN

void draw_limit(std::uint64_t seed, std::string_view stream, const DrawnLimit& drawn, Limits& limits) {
  Prng prng(seed, std::string(stream) + " " + std::string(drawn.name));
  const std::uint64_t value = draw_scaled(prng, drawn.low, drawn.high);
  if (prng.chance(drawn.default_of - 1, drawn.default_of)) limits.*drawn.limit = value;
}

}  // namespace

Limits draw_limits(std::uint64_t seed) {
  Limits limits;
  // With the default, every member would fill 64 MB with zeros, which is too much for a simulated disk.
  limits.wal_segment_bytes = 262'144;
  for (const DrawnLimit& drawn : drawn_limits) draw_limit(seed, "plan limit", drawn, limits);
  if (Prng prng(seed, "plan scrub"); prng.chance(1, 4)) limits.scrub_interval_ms = draw_scaled(prng, 1'000, 20'000);
  return limits;
}

void redraw_limits(std::uint64_t seed, std::string_view stream, Limits& limits) {
  for (const DrawnLimit& drawn : drawn_limits) {
    if (drawn.where == Where::each_member) draw_limit(seed, stream, drawn, limits);
  }
}

std::uint64_t lowest_drawn(std::string_view name) {
  for (const DrawnLimit& drawn : drawn_limits) {
    if (drawn.name == name) return drawn.low;
  }
  return 1;
}

}  // namespace metastore::sim
