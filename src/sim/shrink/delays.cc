#include "sim/shrink/delays.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {

std::vector<Delays::Delay> Delays::on_turn(const Replica& replica, std::span<const Input> inputs,
                                           const Effects& effects, Instant now) {
  std::vector<Delay> ended;
  const MemberId leader = replica.raft().leader();
  for (const Input& input : inputs) {
    if (const auto* written = get_if<LogWritten>(&input.event); written != nullptr && !unwritten_.empty()) {
      const Instant idle_since = std::exchange(written_at_, now);
      const Instant began = std::max(unwritten_.front().second, idle_since);
      writes_.push_back(now - began);
      if (is_long(replica, now - began)) ended.push_back({Delay::Of::disk, began, now, idle_since});
      std::erase_if(unwritten_, [&](const auto& write) { return write.first <= written->id; });
    }
    const auto* refused = get_if<PeerUnreachable>(&input.event);
    if (refused != nullptr && refused->peer == leader_ && std::exchange(heard_at_, std::nullopt)) leader_gone_at_ = now;
    const auto* envelope = get_if<Envelope>(&input.event);
    if (envelope == nullptr) continue;
    const PeerMessage& message = envelope->message;
    if (holds_alternative<raft::AppendReply>(message) || holds_alternative<raft::ReadIndexReply>(message)) {
      if (const auto asked = asked_at_.extract(envelope->from)) round_trips_.push_back(now - asked.mapped());
    }
    if (leader == MemberId() || (leader != envelope->from && leader != replica.config().member)) continue;
    if (leader_gone_at_) ended.push_back({Delay::Of::leader, *std::exchange(leader_gone_at_, std::nullopt), now});
    if (heard_at_ && is_long(replica, now - *heard_at_)) ended.push_back({Delay::Of::links, *heard_at_, now});
    heard_at_ = now;
  }
  if (leader != MemberId()) leader_ = leader;
  for (const raft::LogWrite& write : effects.log_writes) unwritten_.emplace_back(write.id, now);
  for (const Envelope& sent : effects.messages) {
    // The response to entries also waits for the peer's disk.
    const auto* append = get_if<raft::AppendRequest>(&sent.message);
    if (append != nullptr ? append->entries.empty() : holds_alternative<raft::ReadIndexRequest>(sent.message))
      asked_at_.try_emplace(sent.to, now);
  }
  return ended;
}

std::vector<Delays::Delay> Delays::unfinished(const Replica& replica, Instant now) const {
  std::vector<Delay> open;
  // The scenario may need a little longer to fail.
  const Instant end = now + replica.config().request_timeout();
  if (!unwritten_.empty() && is_long(replica, now - std::max(unwritten_.front().second, written_at_)))
    open.push_back({Delay::Of::disk, std::max(unwritten_.front().second, written_at_), end, written_at_});
  if (leader_gone_at_) open.push_back({Delay::Of::leader, *leader_gone_at_, end});
  if (heard_at_ && is_long(replica, now - *heard_at_)) open.push_back({Delay::Of::links, *heard_at_, end});
  return open;
}

Duration Delays::median(std::vector<Duration> times) {
  // Equal times cannot be told apart, so this is a total order.
  std::ranges::sort(times);
  return times.empty() ? Duration() : times[times.size() / 2];
}

}  // namespace metastore::sim
