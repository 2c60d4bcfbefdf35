#include "sim/oracles/liveness/excuses.h"

#include <algorithm>
#include <utility>

#include "core/base/limit_line.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/kv/request.h"

namespace metastore::sim {
namespace {

bool rewrites_value(const Replica& replica, LogIndex index) {
  const raft::Entry& entry = replica.raft().entry(index);
  const auto command = entry.type == raft::EntryType::normal ? kv::decode_command(entry.data.view()) : std::nullopt;
  return command &&
         visit([&](const auto& body) { return kv::rewritten_bytes(replica.store(), body); }, command->body) > 0;
}

}  // namespace

void ExcuseOracle::on_input(const Input& input) {
  if (const auto* written = get_if<LogWritten>(&input.event)) write_done_ = written->id;
  if (const auto* fetched = get_if<Fetched>(&input.event)) {
    --fetches_;
    light_fetches_.erase(fetched->id);
  }
  if (const auto* result = get_if<EntriesRead>(&input.event); result != nullptr && result->entries.empty())
    has_lost_entries_ = !subject_.is_damaged && result->read.first > subject_.replica().raft().floor_index();
  const auto* envelope = get_if<Envelope>(&input.event);
  if (envelope != nullptr && holds_alternative<raft::SnapshotOffer>(envelope->message)) offer_ = *envelope;
  const auto* request = get_if<ClientRequest>(&input.event);
  if (request == nullptr) return;
  if (subject_.plan.quota_bytes >= 0)
    causes_.request_cost_max = std::max(causes_.request_cost_max, kv::cost(request->method, request->message.view()));
  kv::MemberRemoveRequest removal;
  if (request->method == kv::Method::member_remove && kv::read(request->message.view(), removal))
    causes_.removals_asked.insert(removal.id);
}

std::string_view ExcuseOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  for (const std::string_view wrong :
       {check_workers(effects), check_fetches(status, effects), check_queues(effects), check_snapshots(status, effects),
        check_held_entries(effects), check_held_records(effects), check_offer(status, effects), check_alarms(status),
        check_removal(effects)}) {
    if (!wrong.empty()) return wrong;
  }
  return {};
}

std::string_view ExcuseOracle::check_workers(const Effects& effects) {
  const WorkerView& workers = subject_.workers;
  const bool is_write_left = write_done_ < write_begun_ && workers.log->is_idle();
  const bool is_fetch_left = fetches_ > 0 && workers.light_fetches->is_idle() && workers.bulk_fetches->is_idle();
  if (!effects.log_writes.empty()) write_begun_ = effects.log_writes.back().id;
  fetches_ += effects.fetches.size();
  if (is_write_left) return "waits for a log write while its disk is idle";
  return is_fetch_left ? "waits for a value while its disk is idle" : std::string_view();
}

std::string_view ExcuseOracle::check_fetches(const ReplicaStatus& status, const Effects& effects) {
  for (const mvcc::Fetch& fetch : effects.fetches) {
    if (!fetch.is_bulk) light_fetches_.insert(fetch.id);
  }
  const Replica& replica = subject_.replica();
  const bool awaits_snapshot = pressure_.may_lack_store() || status.applied_index < replica.raft().compacted_index();
  if (effects.wake_at <= subject_.loop->now() || awaits_snapshot || effects.lost_record) return {};
  const bool is_engine_busy = effects.checkpoint || !subject_.workers.engine->is_idle() ||
                              status.applied_index > replica.raft().persisted_index();
  if (status.applied_index < status.commit_index && light_fetches_.empty() &&
      !(is_engine_busy && rewrites_value(replica, status.applied_index.next())))
    return "leaves a committed entry waiting although it fetches no value for it";
  // Only a read that waits for a value sets this floor.
  const bool does_read_need_value = replica.holds().floor() != mvcc::unpinned;
  if (replica.calls().reads.has_ready() || (does_read_need_value && light_fetches_.empty()))
    return "leaves a read waiting although it fetches no value for it";
  return {};
}

std::string_view ExcuseOracle::check_queues(const Effects& effects) {
  // Late messages enter the queues between the turns.
  const MessageFaultRates& faults = subject_.plan.peers.messages;
  if (faults.late_permille + faults.repeated_permille > 0) return {};
  const net::PeerLink& link = subject_.member->peer_link();
  const Limits& limits = subject_.limits;
  const bool has_overflowed =
      std::exchange(overflowed_, link.counts().messages_overflowed) < link.counts().messages_overflowed;
  const bool had_room = queued_bytes_ <= std::min(limits.peer_urgent_bytes_max, limits.peer_bulk_bytes_max);
  queued_bytes_ = effects.messages.empty() ? 0 : link.held_bytes();
  for (const Envelope& envelope : effects.messages) queued_bytes_ += net::size_bytes(envelope);
  return has_overflowed && had_room ? "drops a message although its queue has room" : std::string_view();
}

std::string_view ExcuseOracle::check_snapshots(const ReplicaStatus& status, const Effects& effects) {
  const Replica& replica = subject_.replica();
  const Limits& limits = subject_.limits;
  const LogIndex before = std::exchange(compacted_, replica.raft().compacted_index());
  const bool has_room = limits.memory_bytes_max >= no_bound &&
                        replica.raft().applied_bytes() + 2 * limits.request_bytes_max < limits.log_bytes_max;
  if (before < compacted_ && compacted_ <= status.applied_index && has_room &&
      status.applied_index < compacted_.plus(limits.log_entries_kept))
    return "drops entries that its limits keep for slow followers";
  for (const Envelope& envelope : effects.messages) {
    if (!holds_alternative<raft::SnapshotOffer>(envelope.message)) continue;
    for (const raft::PeerStatus& peer : replica.peers()) {
      if (peer.id == envelope.to && peer.match_index >= compacted_) return "sends a snapshot although its log suffices";
    }
  }
  return {};
}

std::string_view ExcuseOracle::check_held_entries(const Effects& effects) {
  if (has_lost_entries_) return "cannot read entries that it keeps on disk for a peer";
  const Replica& replica = subject_.replica();
  if (!replica.config().has_engine || subject_.limits.pinned_bytes_max < Limits().pinned_bytes_max) return {};
  std::erase_if(offered_, [&](const auto& offer) {
    return std::ranges::none_of(replica.peers(), [&](const raft::PeerStatus& peer) {
      return peer.id == offer.first && peer.is_snapshotted && replica.metrics().counts.snapshots_sent[peer.id].began &&
             subject_.loop->now() < peer.heard + replica.config().election_timeout;
    });
  });
  for (const Envelope& envelope : effects.messages) {
    const auto* offer = get_if<raft::SnapshotOffer>(&envelope.message);
    if (offer != nullptr && offer->mark.index >= replica.raft().floor_index())
      offered_[envelope.to] = offer->mark.index;
  }
  const auto is_in_vain = [&](const auto& offer) { return offer.second < replica.raft().floor_index(); };
  return std::ranges::any_of(offered_, is_in_vain) ? "drops entries that a peer needs after its snapshot" : "";
}

std::string_view ExcuseOracle::check_held_records(const Effects& effects) {
  // With sockets, the clients can make the memory tight.
  if (subject_.plan.limits.memory_bytes_max >= no_bound || subject_.plan.uses_sockets) return {};
  const Replica& replica = subject_.replica();
  std::uint64_t failures = 0;
  for (const auto& [peer, counts] : replica.metrics().counts.snapshots_sent)
    failures += std::ranges::contains(replica.raft().conf_state().voters, peer) ? counts.failures : 0;
  const bool has_failed = std::exchange(failed_snapshots_, failures) < failures;
  // A refused call names this limit too, but only the end of a pin names a cause.
  const bool is_for_memory = std::ranges::any_of(effects.log_lines, [](const LogLine& line) {
    return limit_of(line) == &Limits::memory_bytes_max && std::ranges::contains(line.fields, "cause", &LogField::key);
  });
  return has_failed && is_for_memory && !pressure_.may_be_full(12)
             ? "gives up a voter's snapshot although it has memory"
             : "";
}

std::string_view ExcuseOracle::check_offer(const ReplicaStatus& status, const Effects& effects) const {
  if (!offer_) return {};
  const auto& offer = get_as<raft::SnapshotOffer>(offer_->message);
  if (offer.term < status.term || offer.mark.index <= status.commit_index) return {};
  if (causes_.damaged_snapshots.contains({offer.term, offer.image})) return {};
  const auto refuses = [&](const Envelope& envelope) {
    const auto* reply = get_if<raft::SnapshotReply>(&envelope.message);
    return reply != nullptr && !reply->wanted && envelope.to == offer_->from && reply->image == offer.image;
  };
  return std::ranges::any_of(effects.messages, refuses) ? "refuses a snapshot that it needs" : std::string_view();
}

std::string_view ExcuseOracle::check_alarms(const ReplicaStatus& status) {
  const auto disarms = [](const kv::Command& command) {
    const auto* alarm = get_if<kv::AlarmRequest>(&command.body);
    return alarm != nullptr && alarm->action == kv::AlarmAction::deactivate &&
           alarm->alarm.type == kv::AlarmType::nospace;
  };
  is_still_full_ = (is_still_full_ || subject_.replica().is_memory_full()) && pressure_.is_nearly_full();
  if (is_still_full_ && std::ranges::any_of(subject_.own_commands, disarms))
    return "disarms its alarm although its memory is full";
  const Plan& plan = subject_.plan;
  causes_.store_bytes_max = std::max(causes_.store_bytes_max, status.size_bytes);
  causes_.has_memory_filled = causes_.has_memory_filled || pressure_.may_be_full(2);
  if (!std::ranges::contains(status.alarms, kv::AlarmType::nospace, &kv::Alarm::type)) return {};
  if (causes_.has_memory_filled) return {};
  // A size that can shrink by itself may have had its peak within a turn.
  const std::int64_t full_bytes = plan.tuning.heals_quota ? plan.quota_bytes / 2 : plan.quota_bytes;
  if (plan.quota_bytes >= 0 && std::cmp_greater_equal(causes_.store_bytes_max + causes_.request_cost_max, full_bytes))
    return {};
  return "has a space alarm although no member has reached the quota or its memory limit";
}

std::string_view ExcuseOracle::check_removal(const Effects& effects) const {
  // A replacement and a forced cluster remove members too.
  if (!effects.leave || subject_.plan.tuning.rejoins || subject_.plan.forced_clusters > 0) return {};
  return causes_.removals_asked.contains(subject_.id) ? "" : "leaves the cluster although no operator has removed it";
}

}  // namespace metastore::sim
