#include "sim/oracles/liveness/promptness_observer.h"

#include <algorithm>
#include <utility>

#include "core/base/encoder.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/kv/request.h"
#include "core/kv/txn.h"

namespace metastore::sim {

namespace {

bool writes_remaining_time(const Effects& effects, LeaseId id) {
  const auto is_of_lease = [id](const lease::Remaining& left) { return left.id == id && left.seconds > 0; };
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      const auto command = entry.type == raft::EntryType::normal ? kv::decode_command(entry.data.view()) : std::nullopt;
      const auto* checkpoint = command ? get_if<kv::LeaseCheckpoint>(&command->body) : nullptr;
      if (checkpoint != nullptr && std::ranges::any_of(checkpoint->leases, is_of_lease)) return true;
    }
  }
  return false;
}

bool may_have_long_response(kv::Method method) {
  using enum kv::Method;
  return method == range || method == range_stream || method == put || method == delete_range || method == txn ||
         method == hash_kv;
}

bool has_long_list(const lease::Lessor& lessor) {
  std::uint64_t bytes = 0;
  for (const LeaseId id : lessor.list()) bytes += 3 + varint_size(static_cast<std::uint64_t>(id.value()));
  return bytes > small_answer_bytes;
}

bool has_comparison(const kv::TxnRequest& txn) {
  const auto compares = [](const kv::Operation& operation) {
    const auto* nested = get_if<kv::TxnRequest>(&operation.request);
    return nested != nullptr && has_comparison(*nested);
  };
  return !txn.compare.empty() || std::ranges::any_of(txn.success, compares) ||
         std::ranges::any_of(txn.failure, compares);
}

}  // namespace

std::optional<Need> PromptnessObserver::need_of(const ClientRequest& request) const {
  const bool may_be_held = request.caller.proven_at != 0 && request.caller.proven_at != auth::ageless;
  switch (request.method) {
    case kv::Method::range:
    case kv::Method::range_stream:
    case kv::Method::status:
    case kv::Method::hash_kv:
      return Need::confirmation;
    case kv::Method::lease_time_to_live:
    case kv::Method::lease_leases:
      return Need::renewal;
    case kv::Method::member_add:
    case kv::Method::member_remove:
    case kv::Method::member_update:
    case kv::Method::member_promote:
    case kv::Method::move_leader:
    case kv::Method::defragment:
      return std::nullopt;
    case kv::Method::put:
    case kv::Method::txn: {
      const Limits& limits = subject_.limits;
      const Result<kv::Request> decoded = kv::decode(request.method, request.message, limits);
      if (!decoded) break;
      const auto* txn = get_if<kv::TxnRequest>(&decoded.value().body());
      // The keys of a held transaction are counted later.
      if (txn != nullptr && has_comparison(*txn) &&
          (may_be_held || kv::keys_to_compare(store(), *txn, limits.txn_keys_at_once) > limits.txn_keys_at_once))
        return std::nullopt;
      const auto rewrites = [&](const auto& body) { return kv::rewritten_bytes(store(), body, may_be_held) > 0; };
      if (visit(rewrites, decoded.value().body())) return Need::rewrite;
      break;
    }
    default:
      break;
  }
  // A write to a full prefix waits for a read index first.
  const bool may_create = request.method == kv::Method::put || request.method == kv::Method::txn;
  if (may_create && !subject_.replica().config().prefix_quotas.empty()) return Need::entries;
  // A write beyond the quota waits for an alarm.
  return may_be_held || kv::is_auth(request.method) || subject_.plan.quota_bytes >= 0 ? Need::entries : Need::entry;
}

void PromptnessObserver::on_request(const ClientRequest& request) {
  run_.calls.emplace(request.id, request.method);
  const std::optional<Need> need = need_of(request);
  if (need) promptness_.on_call(subject_.world.now(), subject_.id, request.id, *need);
  if (need != Need::confirmation) return;
  run_.unconfirmed.insert(request.id);
  kv::RangeRequest range;
  const bool is_range = request.method == kv::Method::range || request.method == kv::Method::range_stream;
  if (!is_range || (kv::read(request.message.view(), range) && range.serializable)) run_.local.push_back(request.id);
}

void PromptnessObserver::on_input(const Input& input) {
  const Instant now = subject_.world.now();
  const Event& event = input.event;
  if (const auto* request = get_if<ClientRequest>(&event)) {
    on_request(*request);
  } else if (const auto* opened = get_if<StreamOpened>(&event)) {
    if (opened->method == kv::Method::lease_keep_alive) run_.keep_alives[opened->id] = 0;
  } else if (const auto* message = get_if<StreamRequest>(&event)) {
    const auto stream = run_.keep_alives.find(message->id);
    if (stream != run_.keep_alives.end() && stream->second++ == 0)
      promptness_.on_call(now, subject_.id, message->id, Need::renewal);
  } else if (const auto* closed = get_if<StreamClosed>(&event)) {
    forget(closed->id);
  } else if (holds_alternative<LogWritten>(event)) {
    promptness_.on_log_moved(now);
  } else if (holds_alternative<ImageInstalled>(event)) {
    run_.worked_at = now;
    promptness_.on_installed(now, subject_.id);
    // Only a read that waits for a value sets this floor.
    installs_beside_reads_ += subject_.replica().holds().floor() != mvcc::unpinned;
  }
}

bool PromptnessObserver::stop_timing(RequestId id) {
  run_.unconfirmed.erase(id);
  return promptness_.on_over(subject_.id, id);
}

void PromptnessObserver::forget(RequestId id) {
  stop_timing(id);
  run_.keep_alives.erase(id);
  if (run_.calls.erase(id) > 0) run_.held_at = subject_.world.now();
}

void PromptnessObserver::on_turn(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.world.now();
  // The oracle calls/whole-responses checks the rest of a response in parts.
  for (const Chunk& chunk : effects.chunks) {
    stop_timing(chunk.id);
    const auto stream = run_.keep_alives.find(chunk.id);
    if (stream != run_.keep_alives.end() && --stream->second > 0)
      promptness_.on_call(now, subject_.id, chunk.id, Need::renewal);
  }
  for (const Reply& reply : effects.replies) forget(reply.id);
  for (const StreamEnd& end : effects.stream_ends) forget(end.id);
  if (effects.wake_at <= subject_.loop->now() && subject_.plan.tuning.task_lag > Duration()) run_.worked_at = now;
  check_overtaking(effects);
  see_reads();
  see_waits_for_clients(status);
  see_log(status, effects);
}

void PromptnessObserver::check_overtaking(const Effects& effects) {
  const KeepAlives& keep_alives = subject_.replica().calls().keep_alives;
  const std::set<Waiting::Key> waited = std::exchange(run_.renewable, {});
  // The permission of a keep-alive may depend on that entry.
  if (subject_.replica().applier().is_half_applied()) return;
  for (const RequestId stream : keep_alives.answerable()) {
    const KeepAlives::Asked& first = keep_alives.front(stream);
    run_.renewable.insert(first.key);
    if (!waited.contains(first.key) || !writes_remaining_time(effects, first.lease)) continue;
    subject_.verdict.defer(
        Violation{Oracle::prompt_responses, subject_.world.now(),
                  "a checkpoint of lease " + std::to_string(first.lease.value()) + " overtakes its keep-alive"});
  }
}

void PromptnessObserver::see_reads() {
  const Calls& calls = subject_.replica().calls();
  if (!run_.unconfirmed.empty() && !calls.reads.has_gathered() && calls.reads.taken() == calls.reads.begun())
    run_.local.assign(run_.unconfirmed.begin(), run_.unconfirmed.end());
  for (const RequestId id : run_.local) {
    if (!calls.admissions.holds(id) && run_.unconfirmed.erase(id) > 0)
      promptness_.on_call(subject_.world.now(), subject_.id, id, Need::nothing);
  }
  run_.local.clear();
}

void PromptnessObserver::see_waits_for_clients(const ReplicaStatus& status) {
  const bool is_short = !run_.calls.empty() && pressure_.is_short();
  for (const auto& [id, method] : run_.calls) {
    const bool may_be_long = may_have_long_response(method) ||
                             (method == kv::Method::lease_leases && has_long_list(subject_.replica().lessor()));
    const bool may_lack_room = may_be_long && (is_short || pressure_.may_fill_connection(id));
    const bool may_be_pinned = method == kv::Method::compact && !store().is_compacted();
    if ((may_lack_room || may_be_pinned) && stop_timing(id))
      subject_.verdict.excuses(may_lack_room ? Excuse::no_room : Excuse::pinned_compaction);
  }
  // This alarm refuses the revocation for which the keep-alive of an expired lease waits.
  if (!std::ranges::contains(status.alarms, kv::AlarmType::corrupt, &kv::Alarm::type)) return;
  for (const auto& [id, waiting] : run_.keep_alives)
    subject_.verdict.excuses(Excuse::alarmed_keep_alive, stop_timing(id));
}

void PromptnessObserver::see_log(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.world.now();
  const raft::Raft& raft = subject_.replica().raft();
  const bool has_applied = std::exchange(run_.applied, status.applied_index) != status.applied_index;
  const bool has_committed = std::exchange(run_.committed, status.commit_index) != status.commit_index;
  if (has_applied || has_committed || !effects.log_writes.empty()) promptness_.on_log_moved(now);
  // The first entry of a term proves the loss of all earlier proposals.
  if (has_applied && run_.applied_term != status.term && !is_installing()) {
    run_.applied_term = raft.mark_at(status.applied_index).term;
    promptness_.on_proposed_again(now, subject_.id);
  }
  for (const Envelope& envelope : effects.messages) {
    const PeerMessage& message = envelope.message;
    if (has_applied && holds_alternative<ProposalForward>(message)) promptness_.on_proposed_again(now, subject_.id);
    if (holds_alternative<ProposalRefused>(message)) promptness_.on_refused(now, envelope.to);
    if (holds_alternative<SnapshotPart>(message) || net::size_bytes(envelope) > subject_.plan.limits.peer_bulk_bytes)
      promptness_.on_large_message(now);
    const auto* reply = get_if<raft::AppendReply>(&message);
    if (reply != nullptr && !reply->accepted) promptness_.on_rejected(now);
  }
}

Instant PromptnessObserver::busy_at() const {
  if (is_installing()) return subject_.world.now();
  const WorkerView& workers = subject_.workers;
  return std::max({subject_.steady_since, run_.worked_at, workers.light_fetches->busy_at(),
                   workers.bulk_fetches->busy_at(), workers.crypto->busy_at()});
}

Instant PromptnessObserver::call_excused_at() const {
  return run_.calls.empty() ? std::max(run_.held_at, request_excused_at()) : subject_.world.now();
}

void PromptnessObserver::count(Counts& counts) const {
  if (subject_.plan.reads_during_install)
    counts.add("mark: snapshots installed while a get waited for its value", installs_beside_reads_);
}

}  // namespace metastore::sim
