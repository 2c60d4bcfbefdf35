#include "core/host/turn_times.h"

#include <string>

namespace metastore {

void TurnTimes::record_delay(Duration late, MemberId self, const Members& members, std::vector<LogLine>& lines) {
  if (late <= heartbeat_interval) return;
  ++missed_heartbeats;
  for (const auto& [id, member] : members.all()) {
    if (id == self) continue;
    lines.push_back(
        {.level = LogLevel::warn,
         .message =
             "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
         .fields = {{"to", raft::describe(id)},
                    {"heartbeat-interval", duration_field(heartbeat_interval)},
                    {"expected-duration", duration_field(heartbeat_interval * 2)},
                    {"exceeded-duration", duration_field(late - heartbeat_interval)}},
         .is_frequent = true});
  }
}

std::optional<LogLine> TurnTimes::record(const ReplicaProgress& before, const ReplicaProgress& after, Duration took) {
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
