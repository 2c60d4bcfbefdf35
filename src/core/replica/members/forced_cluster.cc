#include "core/replica/members/forced_cluster.h"

#include "core/raft/membership.h"
#include "core/raft/quorum.h"
#include "core/replica/stored/conf_change.h"

namespace metastore {

raft::ConfState last_configuration(const raft::Recovered& log) {
  raft::ConfState conf = log.compacted.conf_state;
  for (const raft::Entry& entry : log.entries) {
    if (entry.type != raft::EntryType::normal) conf = raft::changed(conf, entry);
  }
  return conf;
}

bool may_have_missed_writes(const raft::Recovered& log, MemberId self) {
  const auto can_do_without = [self](const raft::ConfState& conf) {
    return conf.voters.size() > 2 || !std::ranges::contains(conf.voters, self);
  };
  raft::ConfState conf = log.compacted.conf_state;
  // Only the last change can be uncommitted. The others may then have gone on without it.
  bool could_before = false;
  for (const raft::Entry& entry : log.entries) {
    if (entry.type == raft::EntryType::normal) continue;
    could_before = entry.index > log.hard_state.commit && can_do_without(conf);
    conf = raft::changed(conf, entry);
  }
  return could_before || can_do_without(conf);
}

std::optional<raft::LogWrite> force_new_cluster(Recovered& recovered, MemberId self,
                                                const std::optional<kv::RevisionRaise>& raise) {
  raft::Recovered& log = recovered.log;
  raft::ConfState conf = last_configuration(log);
  const LogIndex last = log.compacted.index.plus(log.entries.size());
  raft::LogWrite write;
  if (raise) {
    // No call waits for it, so its id is the one that stands for none.
    const Bytes command = kv::encode_revision_raise(std::uint64_t{1} << 63, *raise);
    write.append.push_back({log.hard_state.term, last.next(), raft::EntryType::normal, command});
  }
  const auto change = [&](MembershipChange::Kind kind, MemberId member) {
    const LogIndex index = last.plus(write.append.size() + 1);
    write.append.push_back(
        {log.hard_state.term, index, raft::EntryType::conf_change, encode({kind, {.id = member}}, 0)});
    conf = raft::changed(conf, write.append.back());
  };
  if (!std::ranges::contains(conf.voters, self)) change(MembershipChange::Kind::promote, self);
  for (const MemberId other : raft::all_members(conf)) {
    if (other != self) change(MembershipChange::Kind::remove, other);
  }
  if (write.append.empty()) return std::nullopt;

  log.entries.append_range(write.append);
  log.hard_state.commit = write.append.back().index;
  write.hard_state = log.hard_state;
  return write;
}

}  // namespace metastore
