#include "core/replica/requests/rewrites.h"

#include <algorithm>

#include "core/base/limit_line.h"
#include "core/kv/authorization.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/raft/quorum.h"
#include "core/replica/shared/write_backlog.h"

namespace metastore {
namespace {

/// The lowest known memory limit, and its member. A member that is down counts, because it applies the entry later.
std::pair<std::uint64_t, MemberId> smallest_member(const ReplicaState& state) {
  std::pair smallest(state.memory.limit_bytes(), state.config.member);
  for (const MemberId id : raft::all_members(state.raft.conf_state())) {
    if (const auto told = state.peer_memory_limits.find(id); told != state.peer_memory_limits.end())
      smallest = std::min(smallest, {told->second, id});
  }
  return smallest;
}

}  // namespace

std::optional<ErrorCode> rewrite_refusal(const ReplicaState& state, BytesView command,
                                         std::vector<LogLine>& log_lines) {
  const std::optional<kv::Command> decoded = state.has_store ? kv::decode_command(command) : std::nullopt;
  const auto* txn = decoded ? get_if<kv::TxnRequest>(&decoded->body) : nullptr;
  if (txn == nullptr) return std::nullopt;
  const std::uint64_t value_bytes_max = state.config.limits.request_bytes_max;
  // The entries before it can make each value as large as a request, but cannot add more bytes than they have.
  const std::uint64_t bytes = std::min(kv::rewritten_bytes(state.store(), *txn, value_bytes_max),
                                       kv::rewritten_bytes(state.store(), *txn) + state.raft.unapplied_bytes());
  if (bytes <= 2 * value_bytes_max) return std::nullopt;
  const auto [limit_bytes, member] = smallest_member(state);
  Memory smallest = state.memory;
  smallest.resize(limit_bytes);
  // A value is in the store and in the engine's pages at once. The other half is for all other work.
  if (bytes <= left_of(smallest.usable(), smallest.kept()) / 4) return std::nullopt;
  // The refusal must not tell the size of values to a user who may not write them.
  if (const auto denial = kv::denial(state.applier->accounts(), state.lessor(), *decoded)) return denial;
  std::vector<LogField>& fields = log_lines.emplace_back(limit_line(&Limits::memory_bytes_max)).fields;
  fields.push_back({"member-id", raft::describe(member)});
  fields.push_back({"memory-limit", limit_bytes});
  fields.push_back(
      {"advice", std::string("a transaction with ignore_value rewrites too much for this member; split it")});
  return ErrorCode::too_many_requests;
}

std::optional<std::uint64_t> Rewrites::room() const {
  // An ordinary checkpoint may be about as large as the backlog. A far larger one must end first.
  const std::uint64_t bytes = std::max(state_.store().unsaved_bytes(), checkpoints_.bytes_under_way() / 2);
  const std::uint64_t bytes_max = WriteBacklog(state_).unsaved_bytes_max();
  return bytes > bytes_max ? std::nullopt : std::optional(bytes_max - bytes);
}

bool Rewrites::can_take() const {
  if (queue_.empty()) return false;
  const std::optional<std::uint64_t> bytes = room();
  return bytes && (proposed_.empty() || proposed_bytes_ + queue_.front().rewritten_bytes <= *bytes);
}

std::optional<Proposal> Rewrites::take() {
  for (; has_one_ended(); proposed_.pop_front()) proposed_bytes_ -= proposed_.front().second;
  if (!can_take()) return std::nullopt;
  Proposal next = std::move(queue_.front());
  queue_.pop_front();
  proposed_bytes_ += proposed_.emplace_back(next.key, next.rewritten_bytes).second;
  return next;
}

bool Rewrites::delays_next_entry() const {
  const LogIndex next = state_.applied_index.next();
  // This runs for each entry. A backlog of one checkpoint always has room, and that test is cheap.
  const std::uint64_t backlog = state_.store().unsaved_bytes() + checkpoints_.bytes_under_way() / 2;
  if (backlog <= state_.config.limits.checkpoint_bytes || next > state_.raft.commit_index() || room()) return false;
  if (!state_.has_store || state_.applier->is_half_applied() || next <= state_.raft.compacted_index()) return false;
  const raft::Entry& entry = state_.raft.entry(next);
  const auto command = entry.type == raft::EntryType::normal ? kv::decode_command(entry.data.view()) : std::nullopt;
  return command &&
         visit([this](const auto& body) { return kv::rewritten_bytes(state_.store(), body); }, command->body) > 0;
}

void Rewrites::forget_late() {
  std::erase_if(queue_, [this](const Proposal& proposal) { return !waiting_.contains(proposal.key); });
}

Instant Rewrites::wake_at(Instant now) const {
  return can_take() || (!queue_.empty() && has_one_ended()) ? now : Instant::never();
}

}  // namespace metastore
