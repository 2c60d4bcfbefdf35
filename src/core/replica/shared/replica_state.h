// The state that all parts of a replica share: Raft, the applied state and the member table. All other state belongs to
// exactly one part.
#ifndef METASTORE_CORE_REPLICA_SHARED_REPLICA_STATE_H_
#define METASTORE_CORE_REPLICA_SHARED_REPLICA_STATE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/memory.h"
#include "core/kv/applier.h"
#include "core/raft/raft.h"
#include "core/replica/boundary/config.h"
#include "core/replica/boundary/input.h"
#include "core/replica/boundary/metrics.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// What the last comparison with the peers has shown about this member's state (maintenance/state_vote.h).
enum class Standing : std::uint8_t { agreed, tied, outvoted };

struct ReplicaState {
  ReplicaState(const Config& config, Recovered recovered, Instant now);

  const mvcc::Store& store() const { return applier->store(); }
  lease::Lessor& lessor() { return applier->lessor(); }
  const lease::Lessor& lessor() const { return applier->lessor(); }
  const auth::Accounts& accounts() const { return applier->accounts(); }
  /// The hash of the whole replicated state at the last applied entry.
  std::uint64_t hash() const { return applier->hash() + members.hash(); }

  bool is_memory_full(std::uint64_t more_bytes = 0) const { return memory.is_full(more_bytes); }
  bool has_leader() const { return raft.leader() != MemberId(); }
  bool is_leader() const { return raft.role() == raft::Role::leader; }
  bool is_learner() const;
  /// Whether an entry of the current term is applied, and with it all that earlier leaders have committed.
  bool has_applied_current_term() const {
    return applied_index >= raft.compacted_index() && raft.mark_at(applied_index).term == raft.term();
  }
  /// Whether the member table holds this member's current name, client URLs, data id and version.
  bool is_published() const;
  /// What this member publishes as its version (stored/root_set_up.h).
  std::string version() const;

  bool differs() const { return standing != Standing::agreed; }
  /// A member whose state differs serves only what an operator needs to examine it and to repair the cluster.
  std::optional<ErrorCode> refusal_for_difference(const kv::Request& request, const auth::Caller& caller) const;

  /// Whether the caller's token may come from an entry that this member has not applied yet.
  bool is_behind(const auth::Caller& caller) const;
  /// Replaces a token by its user, at the current auth revision. Without authentication, tokens are ignored.
  /// A new password makes the tokens of its user invalid.
  auth::Caller identify(Instant now, const auth::Caller& caller);
  /// Why the applied state denies the request; none if it permits it.
  std::optional<ErrorCode> denial(Instant now, const auth::Caller& caller, const kv::Request::Body& request);
  /// Whether a write must not be proposed, because its entry could be permitted by mistake (auth::EmptyStart). That is
  /// certain only after a ReadIndex round.
  bool denies_on_arrival(Instant now, const ClientRequest& client);
  void expire_tokens(Instant now) { applier->tokens().expire(now - config.token_ttl, config.limits.tokens_max); }

  kv::Header header() const { return {.cluster = config.cluster, .member = config.member, .term = raft.term()}; }
  std::uint64_t next_proposal_id() { return (std::uint64_t{1} << 63) | ++last_proposal_id; }
  /// Appends a proposal that need not survive the end of this member's leadership. Returns its index in the log.
  /// Requires: raft.accepts_proposals().
  LogIndex propose_as_leader(Instant now, Bytes command);
  void send(MemberId to, PeerMessage message) { messages().push_back({config.member, to, std::move(message)}); }
  /// All messages of this turn, Raft's too, in the order in which they were sent.
  std::vector<Envelope>& messages();

  const Config config;
  Memory memory{config.limits};
  raft::Raft raft;
  raft::Output raft_output;              ///< Moved into the effects at the end of the turn.
  std::vector<Envelope> sent;            ///< See messages().
  std::unique_ptr<kv::Applier> applier;  ///< Replaced only when a snapshot is installed.
  mvcc::Holds holds;                     ///< On values of its store.
  Members members;
  std::string cluster_version;  ///< Empty until the leader has set it.
  LogIndex applied_index;
  std::uint64_t unsaved_entries_bytes = 0;           ///< Applied since the last checkpoint was taken.
  std::uint64_t disk_room_bytes = ample_disk_bytes;  ///< See DiskMeasured.
  ReplicaCounts counts;
  std::uint64_t last_proposal_id;
  /// False while its memory is needed for a snapshot. The member then applies nothing, and refuses clients.
  bool has_store = true;
  Standing standing = Standing::agreed;
  std::map<MemberId, std::uint64_t> peer_memory_limits;  ///< The last one that each peer has told this run.
  METASTORE_FIELDS(memory, raft, raft_output, sent, applier, holds, members, cluster_version, applied_index,
                   unsaved_entries_bytes, counts, last_proposal_id, has_store, peer_memory_limits, standing,
                   disk_room_bytes);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SHARED_REPLICA_STATE_H_
