#include "sim/oracles/suite/oracles.h"

namespace metastore::sim {

void Oracles::conclude(const History& history, std::span<ArchiveDisk* const> archives, Instant now) {
  Truth truth;
  take(check_serializability(history, plan_.limits.txn_ops_max, serializability_, &truth));
  take(check_watches(watch_sessions_, truth.model, history.compactions(), watches_));
  take(check_leases(history, truth, lease_terms_, leases_));
  take(check_hashes(history, hashes_));
  take(check_locks(history.claims(), truth.model, locks_));
  for (const HolderReport& report : history.reports()) {
    if (!violation()) take(check_report(report, truth.model, history.newest_compaction(), locks_));
  }
  if (!violation()) take(check_releases(history, truth.model, locks_));
  take(check_retention(history, {plan_.retention_period, plan_.retention_revisions, plan_.clock_pace_ppm}));
  // Each alone, and then all together.
  for (std::size_t i = 0; i < archives.size() + (archives.size() > 1 ? 1 : 0) && !violation(); ++i) {
    const std::string fault = archives_.check(i < archives.size() ? archives.subspan(i, 1) : archives, truth.model);
    if (!fault.empty()) fail({Oracle::exact_export, now, fault});
  }
}

void Oracles::count(Counts& counts) const {
  const bool is_cluster = plan_.machines() > 1;
  count_excuses(counts);
  if (plan_.tuning.archives) archives_.count(counts);
  counts.add("judged: O1 commits of leaders", raft_.commits.by_leaders());
  counts.add("judged: O1 leaders", raft_.elections.leaders());
  counts.add("judged: O2 states met again", replay_.checked());
  counts.add("judged: O2 hashes", hashes_.hashes);
  counts.add("judged: O2 hashes of the state told again", replay_.told_again());
  counts.add("judged: O2 hashes of compacted revisions", hashes_.at_compaction);
  counts.add("judged: O2 hashes refused as compacted", hashes_.refused);
  counts.add("judged: O3 replies", durability_.checked());
  counts.add("judged: O4 replies", serializability_.replies_checked);
  counts.add("judged: O4 unknown writes placed", serializability_.unknown_writes_placed);
  counts.add("judged: O5 watch events", watches_.events);
  counts.add("judged: O5 watch fragments", watches_.fragments);
  counts.add("judged: O5 watches refused", watches_.refused);
  counts.add("judged: O5 words of progress", watches_.progress);
  counts.add("judged: O5 watches ended by a compaction", watches_.compacted);
  counts.add("judged: O6 promises of leases", leases_.promises);
  counts.add("judged: O6 leases found gone", leases_.ends);
  counts.add("judged: O6 leases that expired", leases_.expiries);
  counts.add("judged: O6 ends that took keys along", serializability_.lease_ends_placed);
  counts.add("judged: O6 times to live", leases_.times_to_live);
  counts.add("judged: O6 keys of leases", leases_.keys);
  counts.add("judged: O6 lists of leases", leases_.lists);
  counts.add("judged: O8 times that a quorum had a leader after a fault", service_.silent());
  for (const auto& [member, replies] : replies_) counts.add("judged: O10 and law 5 replies", replies.checked());
  counts.add("judged: prompt answers", promptness_.checked());
  if (plan_.lock_clients > 0) {
    counts.add("judged: locks held", locks_.claims);
    counts.add("judged: locks that passed on", locks_.passed_on);
    counts.add("judged: holders that the services named", locks_.reported);
    counts.add("judged: keys that the services deleted", locks_.releases);
  }
  if (plan_.has_users()) access_.count(counts);
  if (!is_cluster) return;
  counts.add("judged: O1 commits of others", raft_.commits.by_others());
  counts.add("judged: O1 entries of followers", raft_.logs.checked());
  counts.add("judged: O1 votes", raft_.elections.votes());
  counts.add("judged: O1 messages of leaders", raft_.elections.orders());
  counts.add("judged: O1 entries written again", raft_.elections.entries_met_again());
  counts.add("judged: O2 hashes told by several members", hashes_.of_several);
  counts.add("judged: O8 leaders that left and were followed", service_.announced());
  if (plan_.leader_transfers > 0) {
    counts.add("judged: O1 moves of leadership that were done", raft_.elections.moves_done());
    counts.add("judged: O1 moves of leadership that were refused", raft_.elections.moves_refused());
  }
}

}  // namespace metastore::sim
