#include "sim/oracles/liveness/pressure.h"

#include <algorithm>
#include <utility>

#include "core/kv/cost.h"
#include "core/raft/log.h"

namespace metastore::sim {
namespace {

/// The frames, headers and queue entry of one part of a response.
constexpr std::uint64_t part_overhead_bytes = 128;

}  // namespace

void Pressure::on_input(const Input& input) {
  const Event& event = input.event;
  if (const auto* charged = get_if<MemoryCharged>(&event)) {
    if (charged->use == Use::gaps) run_.gap_bytes = charged->bytes;
    if (charged->use != Use::answers || subject_.plan.uses_sockets) return;
    run_.has_backlog = charged->bytes > 0;
    run_.short_at = subject_.world.now();
  }
  const auto* envelope = get_if<Envelope>(&event);
  if (envelope != nullptr && holds_alternative<raft::SnapshotOffer>(envelope->message)) run_.is_staging = true;
  if (holds_alternative<ImageInstalled>(event)) run_.is_staging = false;
  if (!subject_.plan.uses_sockets) return;
  if (const auto* call = get_if<ClientRequest>(&event)) run_.addresses[call->id] = call->caller.address.view();
  if (const auto* stream = get_if<StreamOpened>(&event)) run_.addresses[stream->id] = stream->caller.address.view();
  if (const auto* closed = get_if<StreamClosed>(&event)) run_.addresses.erase(closed->id);
}

void Pressure::on_turn(const Effects& effects) {
  if (subject_.plan.uses_sockets) {
    see_backlog(effects);
    run_.short_at = short_at();
    std::erase_if(run_.unread,
                  [this](const auto& one) { return unread_until(one.first, one.second) < subject_.world.now(); });
    for (const Chunk& chunk : effects.chunks) {
      for (const Bytes& part : chunk.parts) produce(chunk.id, part.size());
    }
    for (const Reply& reply : effects.replies) {
      if (const auto* message = get_if<Bytes>(&reply.result)) produce(reply.id, message->size());
      run_.addresses.erase(reply.id);
    }
    for (const StreamEnd& end : effects.stream_ends) run_.addresses.erase(end.id);
  }
  if (subject_.plan.limits.memory_bytes_max >= no_bound) return;
  const std::uint64_t before = std::exchange(run_.last_room_percent, room_percent());
  run_.room_percent = std::min(before, run_.last_room_percent);
  run_.room_percent_max = std::max(before, run_.last_room_percent);
  run_.may_lack_store = std::exchange(run_.was_staging, run_.is_staging) || run_.is_staging;
}

void Pressure::see_backlog(const Effects& effects) {
  const Replica& replica = subject_.replica();
  if (effects.checkpoint) run_.entries_bytes = replica.raft().unapplied_bytes();
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) run_.entries_bytes += raft::size_bytes(entry);
  }
  // Large writes wait while more than a checkpoint's worth is unsaved, and a checkpoint waits for the log.
  const bool awaits_log =
      replica.progress().applied > replica.raft().persisted_index() &&
      std::max(run_.entries_bytes, replica.store().unsaved_bytes()) > subject_.limits.checkpoint_bytes &&
      subject_.verdict.excuses(Excuse::unread_request);
  run_.awaited_log_at = awaits_log ? Instant::never() : std::min(run_.awaited_log_at, subject_.world.now());
}

void Pressure::produce(RequestId id, std::uint64_t bytes) {
  const auto address = run_.addresses.find(id);
  if (address == run_.addresses.end()) return;
  Unread& unread = run_.unread[address->second];
  unread = {unread.bytes + bytes + part_overhead_bytes, subject_.world.now()};
}

Instant Pressure::unread_until(const std::string& address, const Unread& unread) const {
  // The gateway writes in a task of its own, and then reports to the replica in another one.
  return std::max({unread.produced_at, subject_.steady_since, subject_.network->flowing_at(address)}) +
         subject_.plan.tuning.task_lag * 4 + subject_.plan.network.delay_min;
}

Instant Pressure::short_at() const {
  if (run_.has_backlog) return subject_.world.now();
  if (!subject_.has_small_budget()) return run_.short_at;
  // The pool also holds copies of the responses, and their JSON form.
  const std::uint64_t short_bytes = subject_.pool_bytes_min() / 4;
  std::uint64_t bytes = 0;
  for (const auto& [address, unread] : run_.unread) bytes += unread.bytes;
  if (bytes < short_bytes) return run_.short_at;
  // The member stays short until so many connections have become idle that the others hold too little.
  std::multimap<Instant, std::uint64_t> ends;
  for (const auto& [address, unread] : run_.unread) ends.emplace(unread_until(address, unread), unread.bytes);
  auto end = ends.begin();
  while ((bytes -= end->second) >= short_bytes) ++end;
  return std::clamp(end->first, run_.short_at, subject_.world.now());
}

bool Pressure::may_fill_connection(RequestId id) const {
  const auto address = run_.addresses.find(id);
  const auto unread = address == run_.addresses.end() ? run_.unread.end() : run_.unread.find(address->second);
  // Whatever the memory, 32 windows of streams may wait for one link.
  const std::uint64_t full_bytes = std::max(32 * subject_.plan.limits.stream_credit_bytes, api::light_bytes);
  return unread != run_.unread.end() && unread->second.bytes >= full_bytes / 4;
}

Instant Pressure::unread_requests_at() const {
  if (!subject_.plan.uses_sockets) return {};
  const Replica& replica = subject_.replica();
  if (replica.progress().applied < replica.raft().last_index()) return subject_.world.now();
  return std::max({subject_.workers.engine->busy_at(), std::min(run_.awaited_log_at, subject_.world.now()),
                   subject_.has_small_budget() ? subject_.network->clients_flowing_at(subject_.machine) : Instant()});
}

std::uint64_t Pressure::room_bytes() const {
  // The store may take five eighths of a small limit, without the room for work or for a delete of all keys.
  const std::uint64_t limit = subject_.plan.limits.memory_bytes_max;
  return left_of(limit * 5 / 8, std::max(limit * 9 / 32, subject_.replica().store().deletion_bytes()));
}

std::uint64_t Pressure::room_percent() const {
  const Replica& replica = subject_.replica();
  const std::uint64_t room = room_bytes();
  const std::uint64_t kept = kv::resident_bytes(replica.applier(), replica.config().has_engine) +
                             replica.quota_usage().memory_bytes() + run_.gap_bytes;
  return left_of(room, kept) * 100 / (room + 1);
}

}  // namespace metastore::sim
