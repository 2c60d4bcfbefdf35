#include "core/host/turn_times.h"

#include <string>

namespace metastore {

std::optional<LogLine> TurnTimes::record(const ReplicaProgress& before, const ReplicaProgress& after, Duration late,
                                         Duration took) {
  if (before.is_leader && late > heartbeat_interval) ++missed_heartbeats;
  if (after.records_compacted > before.records_compacted)
    compaction_nanoseconds.record(static_cast<std::uint64_t>(took.nanoseconds()));
  if (after.applied == before.applied || took <= slow_apply) return std::nullopt;
  ++slow_applies;
  return LogLine{LogLevel::warn,
                 "apply request took too long",
                 {{"took", std::to_string(took.milliseconds()) + "ms"},
                  {"expected-duration", std::to_string(slow_apply.milliseconds()) + "ms"},
                  {"first-index", before.applied.next().value()},
                  {"last-index", after.applied.value()}}};
}

}  // namespace metastore
