// A whole trace runs slowly, and most bugs need little of it. So the search for a failing run begins with the last
// requests on the keys of the failing call, on one member, and widens from there.
#ifndef METASTORE_SIM_SHRINK_EXCERPT_H_
#define METASTORE_SIM_SHRINK_EXCERPT_H_

#include <string>
#include <string_view>
#include <vector>

#include "sim/shrink/draft.h"

namespace metastore::sim {

/// Low values of these limits let a few small requests stall a stream, split a response or cause a snapshot.
inline constexpr std::string_view lowered_limits[] = {
    "stream_credit_bytes", "watch_catch_up_records", "watch_response_bytes", "watch_responses_a_step",
    "range_keys_a_step",   "compact_records_a_step", "txn_keys_at_once",     "lease_expiries_a_step",
    "log_entries_kept",    "mark_entries",           "value_cache_bytes",    "append_window_bytes_max"};

struct Excerpt {
  std::size_t requests = SIZE_MAX;  ///< So many of the last ones are kept, with the older steps that they need.
  bool is_narrow = false;           ///< Only the failing call and the writes to its keys count.
  bool is_cluster = false;
  bool has_low_limits = false;
  /// Otherwise they are revoked where the trace says, because a scenario has another pace, and may lack keep-alives.
  bool lets_leases_expire = false;
  bool has_overlap = false;

  void cut(Draft& draft) const;
  std::string text() const;
};

/// In the order in which to try them.
std::vector<Excerpt> excerpts_of(const Draft& draft);
/// The same for a race. Each of these needs many attempts, so they are shorter.
std::vector<Excerpt> overlapping_excerpts_of(const Draft& draft);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_EXCERPT_H_
