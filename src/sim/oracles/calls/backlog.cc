#include "sim/oracles/calls/backlog.h"

#include <algorithm>
#include <string>

namespace metastore::sim {
namespace {

/// Writes between two checks of the files. Every write or two, one file should be removed.
constexpr std::uint64_t writes_a_look = 8;

}  // namespace

BacklogCounts& BacklogCounts::operator+=(const BacklogCounts& more) {
  logs += more.logs;
  files += more.files;
  queues += more.queues;
  proposals += more.proposals;
  return *this;
}

std::optional<Violation> BacklogOracle::on_turn(Instant now, LogIndex applied, LogIndex compacted, LogIndex persisted,
                                                bool is_held) {
  if (std::exchange(applied_, applied) == applied || is_held) return std::nullopt;
  ++counts_.logs;
  const std::uint64_t kept = applied.value() - compacted.value();
  if (kept <= limits_.log_entries_kept || compacted >= std::min(checkpointed_, persisted)) return std::nullopt;
  return Violation{Oracle::within_limits, now,
                   std::to_string(kept) + " applied entries stay in memory, the limit allows " +
                       std::to_string(limits_.log_entries_kept) + ", and a checkpoint holds all up to " +
                       std::to_string(checkpointed_.value())};
}

std::optional<Violation> BacklogOracle::on_proposals(Instant now, std::uint64_t pending) {
  if (pending > 0) ++counts_.proposals;
  // The member also proposes its own name and URLs, its space alarm, and the comparison of its data at a start.
  if (pending <= limits_.proposals_pending_max + 3) return std::nullopt;
  return Violation{
      Oracle::within_limits, now,
      std::to_string(pending) + " proposals wait, the limit allows " + std::to_string(limits_.proposals_pending_max)};
}

std::optional<Violation> BacklogOracle::on_queue(Instant now, bool is_bulk, std::uint64_t messages,
                                                 std::uint64_t bytes) {
  if (messages > 0) ++counts_.queues;
  const std::uint64_t allowed = is_bulk ? limits_.peer_bulk_bytes_max : limits_.peer_urgent_bytes_max;
  // A single message may be larger than the limit.
  if (messages <= 1 || bytes <= allowed) return std::nullopt;
  return Violation{Oracle::within_limits, now,
                   std::to_string(bytes) + " bytes wait for a peer, the limit allows " + std::to_string(allowed)};
}

void BacklogOracle::on_log_write(LogWriteId id, LogIndex release_to) {
  if (release_to > LogIndex()) releases_.emplace_back(id, release_to);
}

bool BacklogOracle::on_log_written(LogWriteId id) {
  for (; !releases_.empty() && releases_.front().first <= id; releases_.pop_front()) {
    released_ = std::max(released_, releases_.front().second);
  }
  return limits_.wal_files_kept > 0 && ++written_ % writes_a_look == 0;
}

std::optional<Violation> BacklogOracle::on_files(Instant now, const LogFiles& files) {
  const std::optional<std::uint64_t> had_to_go = std::exchange(must_go_, std::nullopt);
  if (files.count <= limits_.wal_files_kept || files.count < 2 || files.second_first > released_) return std::nullopt;
  ++counts_.files;
  must_go_ = files.oldest;
  if (had_to_go != must_go_) return std::nullopt;
  return Violation{Oracle::within_limits, now,
                   std::to_string(files.count) + " files of the log stay, the limit allows " +
                       std::to_string(limits_.wal_files_kept) + ", and a mark stands for all entries up to " +
                       std::to_string(released_.value())};
}

}  // namespace metastore::sim
