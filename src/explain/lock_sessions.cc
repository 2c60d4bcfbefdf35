#include "explain/lock_sessions.h"

#include "explain/texts.h"
#include "explain/turn_text.h"

namespace metastore::explain {
namespace {

LockSessions::Connection connection_of(const Scene& scene, const Dialogue::Call& call) {
  // The clients of a Unix socket have one address.
  return {scene.trace, std::string(call.caller.address.view()) + "#" + std::to_string(call.caller.connection)};
}

}  // namespace

void LockSessions::add_lease(std::int64_t lease) {
  if (lease == 0) return;
  leases_.insert(lease);
  for (const Connection& connection : by_lease_[lease]) writes_.try_emplace(connection);
}

void LockSessions::add_entry(const Scene& scene, const Dialogue::Applied& applied) {
  if (applied.call == nullptr) return;
  writes_.try_emplace(by_entry_[applied.command->entry.index] = connection_of(scene, *applied.call));
}

void LockSessions::link(std::int64_t lease, Connection connection) {
  if (leases_.contains(lease)) writes_.try_emplace(connection);
  by_lease_[lease].insert(std::move(connection));
}

void LockSessions::on_line(const Scene& scene, const Dialogue::Line& line) {
  kv::LeaseKeepAliveRequest renewal;
  if (line.kind == Dialogue::Line::Kind::asked && line.call->method == kv::Method::lease_keep_alive &&
      kv::read(line.message.view(), renewal)) {
    link(renewal.id, connection_of(scene, *line.call));
  }
}

void LockSessions::on_applied(const Scene& scene, const Dialogue::Applied& applied, const kv::Command& command,
                              bool is_wanted) {
  const auto* const revoke = get_if<kv::LeaseRevokeRequest>(&command.body);
  if (revoke != nullptr && !leases_.contains(revoke->id)) by_lease_.erase(revoke->id);
  if (applied.call == nullptr || applied.command->error) return;
  const Connection connection = connection_of(scene, *applied.call);
  if (const auto* grant = get_if<kv::LeaseGrantRequest>(&command.body)) link(grant->id, connection);
  const std::vector<Trail::Change>& changes = applied.command->changes;
  const auto known = writes_.find(connection);
  if (known == writes_.end() || changes.empty() || !is_wanted) return;
  mvcc::RecordFields first;
  ASSERT(mvcc::parse(changes.front().record.view(), first));
  const std::int64_t revision = applied.command->revision.value();
  const std::string more = changes.size() > 1 ? " and " + count_text(changes.size() - 1, "more change") : "";
  known->second.push_back({revision,
                           {scene.at.wall, scene.name, "wrote",
                            "revision " + std::to_string(revision) + ": " + change_text(changes.front()) + more +
                                ", from " + client_text(*applied.call),
                            JsonFields()
                                .number("revision", revision)
                                .text("key", first.key)
                                .client(applied.call->user, applied.call->caller)}});
}

std::set<LockSessions::Connection> LockSessions::connections_of(LogIndex entry, std::int64_t lease) const {
  std::set<Connection> connections;
  if (const auto found = by_lease_.find(lease); found != by_lease_.end() && lease != 0) connections = found->second;
  if (const auto found = by_entry_.find(entry); found != by_entry_.end()) connections.insert(found->second);
  return connections;
}

}  // namespace metastore::explain
