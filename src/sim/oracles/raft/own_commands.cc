#include "sim/oracles/raft/own_commands.h"

#include <algorithm>

#include "core/kv/origin.h"

namespace metastore::sim {

std::vector<kv::Command> OwnCommands::on_turn(const Replica& replica, const Effects& effects) {
  std::vector<kv::Command> commands;
  const auto take = [&](BytesView data) {
    // Only short entries are decoded, to save time.
    std::optional<kv::Command> command = data.size() <= 128 ? kv::decode_command(data) : std::nullopt;
    if (!command || command->caller.kind != auth::Caller::Kind::member || command->id <= newest_id_) return;
    newest_id_ = command->id;
    commands.push_back(*std::move(command));
  };
  const raft::Raft& raft = replica.raft();
  const LogIndex seen = std::max(std::exchange(seen_, raft.last_index()), raft.compacted_index());
  for (LogIndex at = seen.next(); raft.role() == raft::Role::leader && at <= raft.last_index(); at = at.next()) {
    const raft::Entry& entry = raft.entry(at);
    if (entry.type == raft::EntryType::normal && entry.term == raft.term() && !kv::origin_of(entry.data.view()))
      take(entry.data.view());
  }
  for (const Envelope& envelope : effects.messages) {
    const auto* forward = get_if<ProposalForward>(&envelope.message);
    if (forward != nullptr && forward->type == raft::EntryType::normal) take(forward->data.view());
  }
  return commands;
}

}  // namespace metastore::sim
