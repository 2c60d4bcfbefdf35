#include "sim/oracles/kv/recorded_proposals.h"

#include <algorithm>

#include "core/kv/command.h"
#include "core/kv/origin.h"

namespace metastore::sim {

bool RecordedProposalOracle::RecentIds::is_repeated(std::uint64_t owner, std::uint64_t id) {
  if (newer_.size() == 32'768) older_ = std::exchange(newer_, {});
  return older_.contains({owner, id}) || !newer_.emplace(owner, id).second;
}

std::optional<Finding> RecordedProposalOracle::on_turn(const explain::Dialogue& dialogue, const Effects& effects,
                                                       Instant now) {
  const raft::Raft& raft = replica_.raft();
  if (raft.leader() != MemberId()) leaders_.try_emplace(raft.term(), raft.leader());
  first_revision_ = std::min(first_revision_, state_.revision());
  for (const auto& [key, call] : replica_.trail().proposed) {
    if (proposed_calls_.is_repeated(0, call.value()))
      return Finding{Oracle::strictly_serializable, "proposed-twice",
                     "call " + std::to_string(call.value()) + " is proposed twice", call};
  }
  for (const explain::Dialogue::Applied& applied : dialogue.applied()) {
    if (const Breach wrong = check_applied(applied))
      return Finding{Oracle::strictly_serializable, wrong.rule,
                     "entry " + std::to_string(applied.command->entry.index.value()) + " " + wrong.text};
  }
  if (!replica_.progress().is_leader) return std::nullopt;
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      if (entry.term != raft.term() || entry.type != raft::EntryType::normal) continue;
      const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
      const auto* compaction = command ? get_if<kv::CompactionRequest>(&command->body) : nullptr;
      if (compaction != nullptr && command->caller.kind == auth::Caller::Kind::member &&
          !keeps_retention(compaction->revision, now))
        return Finding{Oracle::keeps_retention, "keeps-too-little",
                       "the automatic compaction at revision " + std::to_string(compaction->revision) +
                           " keeps less than the retention"};
    }
  }
  return std::nullopt;
}

Breach RecordedProposalOracle::check_applied(const explain::Dialogue::Applied& applied) {
  const raft::Entry& entry = applied.command->entry;
  const kv::Command command = *kv::decode_command(entry.data.view());
  // Converted entries may lack an id. Bit 63 is no part of it.
  if (command.id << 1 == 0) return {};
  const std::optional<kv::Origin> origin = kv::origin_of(entry.data.view());
  const MemberId proposer = origin                          ? origin->member
                            : leaders_.contains(entry.term) ? leaders_.at(entry.term)
                                                            : MemberId();
  // The ids of two members may be equal. A term stands for its unknown leader.
  if (applied_.is_repeated(proposer != MemberId() ? proposer.value() : ~entry.term.value(), command.id))
    return {"applied-twice", "repeats a proposal that was applied before"};

  const Config& config = replica_.config();
  if (applied.call != nullptr && applied.call->began.event > began_)
    first_covered_id_ = std::min(first_covered_id_, command.id);
  const bool is_covered = proposer == config.member && (!origin || origin->run_id == config.run_id) &&
                          command.id > first_covered_id_ && !replica_.members().removed().contains(config.member);
  const bool is_clients_write = command.caller.kind != auth::Caller::Kind::member && !applied.command->changes.empty();
  if (is_covered && is_clients_write && !applied.command->key) return {"no-cause", "is a write that no call waits for"};
  return {};
}

bool RecordedProposalOracle::keeps_retention(std::int64_t compacted, Instant now) const {
  const Retention& retention = replica_.config().retention;
  if (compacted > state_.revision()) return false;
  if (retention.period == Duration())
    return retention.revisions > 0 && std::cmp_greater_equal(state_.revision() - compacted, retention.revisions);
  if (compacted <= std::max(first_revision_, state_.compacted())) return true;
  // As in etcd, the period is rounded down to whole looks at the revision.
  const Duration look = std::max(retention.period / 10, Duration::milliseconds(10));
  return state_.change(state_.first_change_from(compacted)).applied + retention.period - look <= now;
}

}  // namespace metastore::sim
