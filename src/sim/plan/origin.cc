#include "sim/plan/origin.h"

#include "core/raft/quorum.h"
#include "core/replica/stored/image_reader.h"
#include "core/replica/stored/state_rows.h"
#include "storage/recovery.h"

namespace metastore::sim {
namespace {

/// As the peer has published it, in an applied entry or a later one.
DataId data_id_of(MemberId peer, const Replica& replica) {
  const Member* const member = replica.members().find(peer);
  if (member != nullptr && member->data_id.is_known()) return member->data_id;
  const raft::Raft& raft = replica.raft();
  for (LogIndex index = replica.status().applied_index.next(); index <= raft.last_index(); index = index.next()) {
    const std::optional<kv::Command> command = kv::decode_command(raft.entry(index).data.view());
    const auto* published = command ? get_if<kv::MemberAttributes>(&command->body) : nullptr;
    if (published != nullptr && published->member == peer) return published->data_id;
  }
  return DataId(peer.value());
}

}  // namespace

std::vector<MemberId> members_of(const Replica& replica) {
  std::vector<MemberId> members = raft::all_members(replica.raft().conf_state());
  for (const auto& [id, member] : replica.members().all()) {
    if (!std::ranges::contains(members, id)) members.push_back(id);
  }
  std::erase(members, replica.config().member);
  members.insert(members.begin(), replica.config().member);
  return members;
}

Plan ForkOrigin::plan(std::uint64_t seed, bool has_faults) {
  const Plan drawn = draw_plan(seed, members.size(), "cluster");
  Plan forked = without_faults(drawn);
  if (has_faults) {
    forked.fault_weights = drawn.fault_weights;
    forked.disaster_weights = drawn.disaster_weights;
    forked.disk = drawn.disk;
    forked.peers = drawn.peers;
  }
  const Config& config = replica->config();
  forked.origin = this;
  forked.limits = config.limits;
  forked.limits.wal_segment_bytes = drawn.limits.wal_segment_bytes;
  forked.heartbeat_interval = config.heartbeat_interval;
  forked.election_timeout = config.election_timeout;
  forked.watch_progress_interval = config.watch_progress_interval;
  forked.checkpoint_interval = config.checkpoint_interval;
  forked.tuning = {.checks_recordings = true};
  forked.uses_sockets = forked.has_checkup = forked.inquires = false;
  forked.users = forked.lock_clients = forked.traffic_percent = 0;
  return forked;
}

void ForkOrigin::write_disk(std::uint64_t number, port::Files& files, port::Engines& engines) const {
  const raft::Raft& raft = replica->raft();
  const Config& config = replica->config();
  const MemberId id = members[number - 1];
  const bool is_recorded = id == config.member;
  // A start raises the incarnation. That of a peer must be above all that the recorded member has seen.
  const storage::Identity identity =
      is_recorded ? storage::Identity{config.data_id, Incarnation(config.incarnation.value() - 1)}
                  : storage::Identity{data_id_of(id, *replica), Incarnation().converted()};
  ASSERT(storage::make_member_directories(files).ok() && storage::write_identity(files, identity).ok());

  const ReplicaStatus status = replica->status();
  const auto engine = engines.open();
  RowWriter applied;
  put_applied(applied, raft.mark_at(status.applied_index));
  for (const Bytes& rows :
       {record_rows(replica->store()), small_tables(replica->applier(), replica->members(), status.cluster_version),
        applied.take()}) {
    ASSERT(engine.value()->write({status.applied_index, rows}).ok());
  }

  // A peer also has the entries that it has acknowledged.
  LogIndex last = is_recorded ? raft.last_index() : raft.commit_index();
  for (const raft::PeerStatus& peer : raft.peers()) {
    if (peer.id == id) last = std::max(last, peer.match_index);
  }
  raft::LogWrite log{.hard_state = raft.hard_state()};
  for (LogIndex index = raft.compacted_index().next(); index <= last; index = index.next())
    log.append.push_back(raft.entry(index));
  const storage::Metadata metadata{id, config.cluster};
  const raft::Mark first = raft.mark_at(raft.compacted_index());
  ASSERT(storage::Wal::create(files, std::string(storage::wal_directory), metadata, log, first).ok());
}

}  // namespace metastore::sim
