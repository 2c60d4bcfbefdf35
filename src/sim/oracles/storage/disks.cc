#include "sim/oracles/storage/disks.h"

#include <string>

namespace metastore::sim {

std::optional<Violation> DiskOracle::on_refused(Instant now, std::string_view message, std::string_view damaged,
                                                bool works) const {
  // If a whole segment is in the place of another one, each file looks intact. Then the message names the log.
  const bool is_log = damaged.starts_with("member/wal/");
  // An engine whose newest checkpoint is damaged can open the one before. Then the message names the checkpoint.
  const bool is_engine = damaged.starts_with("member/db/");
  const auto names = [message](std::string_view text) { return message.contains(text); };
  const bool is_refused_by_name =
      !damaged.empty() && (names(damaged) || (is_log && names("the log in member/wal ends at")) ||
                           (is_engine && names("the checkpoint in member/db ends at")));
  if (!works || is_refused_by_name) return std::nullopt;
  return Violation{Oracle::boots_or_refuses, now, "a boot was refused: " + std::string(message)};
}

std::optional<Violation> DiskOracle::on_failure(Instant now, std::string_view message, bool works) const {
  if (!works) return std::nullopt;
  return Violation{Oracle::boots_or_refuses, now, "storage failed on a disk that works: " + std::string(message)};
}

std::optional<Violation> DiskOracle::on_broken(Instant now, bool has_retried) {
  if (broken_since_ == Instant::never()) broken_since_ = now;
  if (has_retried) return Violation{Oracle::boots_or_refuses, now, "what failed on the disk is tried again"};
  // The worker thread notices the failure at once, the loop only when the job is reported.
  if (now <= broken_since_ + report_max_ * 2) return std::nullopt;
  return Violation{Oracle::boots_or_refuses, now, "the member goes on, though its disk has failed"};
}

void DiskOracle::on_paused(Duration length) { broken_since_ = broken_since_ + length; }

}  // namespace metastore::sim
