#include "core/replica/boundary/effects.h"

namespace metastore {
namespace {

std::string describe(const Reply& reply) {
  std::string line = "reply #" + std::to_string(reply.id.value()) + ": ";
  if (const Bytes* message = get_if<Bytes>(&reply.result)) return line + std::to_string(message->size()) + " bytes";
  return line + std::string(name(get_as<ErrorCode>(reply.result)));
}

std::string describe(const Chunk& chunk) {
  std::size_t bytes = 0;
  for (const Bytes& part : chunk.parts) bytes += part.size();
  const std::string place =
      chunk.message_bytes > 0 ? "message of " + std::to_string(chunk.message_bytes) + " bytes: " : "more: ";
  return "stream #" + std::to_string(chunk.id.value()) + ": " + place + std::to_string(bytes) + " bytes";
}

std::string describe(const ImageStep& step) {
  const std::string image = "image " + std::to_string(step.image);
  if (step.kind == ImageStep::Kind::install) return image + ": install";
  if (step.kind == ImageStep::Kind::drop) return image + ": drop";
  return image + ": part " + std::to_string(step.parts) + ", " + std::to_string(step.rows.size()) + " bytes" +
         (step.kind == ImageStep::Kind::last_rows ? ", the last" : "");
}

std::string describe(const BackupStep& step) {
  const std::string backup = "backup #" + std::to_string(step.id.value());
  if (step.kind == BackupStep::Kind::rows) return backup + ": " + std::to_string(step.rows.size()) + " bytes of rows";
  return backup + (step.kind == BackupStep::Kind::read ? ": read" : ": drop");
}

std::string describe(const Peer& peer) {
  std::string line = "peer " + raft::describe(peer.id);
  for (const std::string& url : peer.urls) line += " " + url;
  return line + (peer.is_removed ? " removed" : "");
}

std::string describe(const StreamEnd& end) {
  const std::string how = end.error.has_value() ? std::string(name(*end.error)) : "ok";
  return "stream #" + std::to_string(end.id.value()) + " ends: " + how;
}

}  // namespace

std::string_view describe(AwayCause cause) {
  constexpr std::string_view texts[] = {"it has no leader", "its link to the leader drops large packets",
                                        "it applies nothing, although it is behind", "no read is confirmed"};
  return texts[static_cast<std::size_t>(cause)];
}

std::string describe(const HealthReport& report) {
  return std::string(report.serves ? "serves" : "does not serve") + ", has applied " +
         std::to_string(report.applied.value()) + ", and reaches " + std::to_string(report.reached.size()) +
         (report.can_lead   ? ""
          : report.can_vote ? "; cannot lead"
                            : "; cannot vote") +
         (report.is_blocked ? "; a connection is blocked" : "");
}

std::string describe(const Effects& effects) {
  std::string lines;
  for (const raft::LogWrite& write : effects.log_writes) lines += "log write " + raft::describe(write) + "\n";
  for (const raft::LogRead& read : effects.log_reads)
    lines += "read entries " + std::to_string(read.first.value()) + " to " + std::to_string(read.last.value()) + "\n";
  for (const Envelope& message : effects.messages) lines += "send " + describe(message) + "\n";
  for (const Reply& reply : effects.replies) lines += describe(reply) + "\n";
  for (const Chunk& chunk : effects.chunks) lines += describe(chunk) + "\n";
  for (const StreamEnd& end : effects.stream_ends) lines += describe(end) + "\n";
  for (const PasswordCheck& check : effects.password_checks) {
    lines +=
        "check the password of #" + std::to_string(check.id.value()) + ", login " + std::to_string(check.login) + "\n";
  }
  if (effects.checkpoint.has_value()) {
    lines += "checkpoint up to entry " + std::to_string(effects.checkpoint->applied_index.value()) + ", " +
             std::to_string(effects.checkpoint->size_bytes()) + " bytes\n";
  }
  for (const ImageStep& step : effects.image_steps) lines += describe(step) + "\n";
  for (const BackupStep& step : effects.backup_steps) lines += describe(step) + "\n";
  if (effects.defragment) lines += "defragment\n";
  for (const mvcc::Fetch& fetch : effects.fetches) {
    lines += "fetch " + std::to_string(fetch.id) + ": " + std::to_string(fetch.records.size()) + " values, " +
             std::to_string(fetch.bytes()) + " bytes\n";
  }
  if (effects.peers.has_value()) {
    lines += "peers: " + std::to_string(effects.peers->size()) + "\n";
    for (const Peer& peer : *effects.peers) lines += describe(peer) + "\n";
  }
  if (effects.reports) {
    lines += "report: " + describe(effects.reports->common) + "\n";
    for (const MemberId id : effects.reports->blocked) lines += "report a blocked link to " + raft::describe(id) + "\n";
  }
  if (effects.serve) lines += "serve\n";
  if (effects.send_away) lines += *effects.send_away ? "send clients away\n" : "take clients again\n";
  if (effects.stale_watches) lines += *effects.stale_watches ? "end stale watches\n" : "watches work again\n";
  if (effects.stop_as_corrupt != Corruption::none) lines += "stop as corrupt\n";
  if (effects.lost_record.has_value()) lines += "stop for a lost record\n";
  if (effects.log_loss.has_value()) lines += "stop for a log that went back in time\n";
  if (effects.leave) lines += "leave\n";
  if (effects.wake_at != Instant::never()) {
    lines += "wake at " + std::to_string(effects.wake_at.nanoseconds() / 1'000) + " us\n";
  }
  return lines;
}

}  // namespace metastore
