// The member table: the ids, names and URLs of all members. It changes only when an entry is applied: a configuration
// entry, or a member's publication of itself. It does not decide which members vote; Raft's configuration does.
#ifndef METASTORE_CORE_REPLICA_STORED_MEMBERS_H_
#define METASTORE_CORE_REPLICA_STORED_MEMBERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"
#include "core/kv/command.h"
#include "core/raft/types.h"

namespace metastore {

struct Member {
  MemberId id;
  std::string name;  ///< Empty until the member has published itself.
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
  DataId data_id;       ///< The id of its data directory, as published.
  std::string version;  ///< As published.
  bool operator==(const Member&) const = default;
  METASTORE_FIELDS(id, name, peer_urls, client_urls, is_learner, data_id, version);
};

struct MembershipChange {
  enum class Kind : std::uint8_t { add, add_learner, promote, remove, update };
  Kind kind = Kind::add;
  Member member;  ///< promote and remove use only the id, update also the peer URLs.
  /// Of a removal: the member that takes this one's place. It stays a learner if it has `is_learner`.
  std::optional<Member> successor = {};
  bool operator==(const MembershipChange&) const = default;
};

/// Lasts from the removal of a member until its successor has the role that it had (replacements.h).
struct Replacement {
  MemberId former;
  Member successor;
  bool operator==(const Replacement&) const = default;
  METASTORE_FIELDS(former, successor);
};

class Members {
 public:
  /// Applies a committed configuration entry and returns its change. Asserts that the entry can be decoded: otherwise
  /// there is a bug, or damage that the log's checksums did not detect.
  MembershipChange apply_conf_change(const raft::Entry& entry);
  /// Stores what a member publishes about itself. Ignored if it is not a member any more.
  void publish(kv::MemberAttributes attributes);

  const std::map<MemberId, Member>& all() const { return members_; }
  const Member* find(MemberId id) const;
  const std::set<MemberId>& removed() const { return removed_; }
  const std::optional<Replacement>& replacement() const { return replacement_; }
  /// Whether a replacement has removed a member, and has not added its successor yet.
  bool lacks_successor() const { return replacement_ && !members_.contains(replacement_->successor.id); }
  /// Whether `id` is a successor that is still to be promoted.
  bool is_successor(MemberId id) const { return replacement_ && replacement_->successor.id == id; }
  /// Restores a member from a checkpoint or snapshot.
  void restore(Member member) {
    hash_.reset();
    members_.insert_or_assign(member.id, std::move(member));
  }
  void restore_removed(MemberId id, std::optional<Member> successor = {}) {
    hash_.reset();
    removed_.insert(id);
    if (successor) replacement_ = {id, *std::move(successor)};
  }
  /// Whether this state was converted from etcd's, and has not taken a baseline since (maintenance/state_baseline.h).
  bool is_provisional() const { return is_provisional_; }
  void restore_provisional() { is_provisional_ = true; }
  /// Takes the attributes and the removed ids of the leader's table. The table is not provisional afterwards.
  void adopt(const Members& leaders);
  /// The ids whose rows adopt() has made obsolete.
  const std::set<MemberId>& dropped() const { return dropped_; }
  /// A hash of the whole table. It does not depend on the order of past changes. It is cached until the next change.
  std::uint64_t hash() const;
  /// Rises with each change.
  std::uint64_t version() const { return version_; }

 private:
  /// Requires: the table does not show the change yet.
  void follow_replacement(const MembershipChange& change);
  std::uint64_t computed_hash() const;

  std::map<MemberId, Member> members_;
  std::set<MemberId> removed_;  ///< Ids of removed members, which are never used again.
  std::set<MemberId> dropped_;
  std::optional<Replacement> replacement_;
  bool is_provisional_ = false;
  std::uint64_t version_ = 0;
  mutable std::optional<std::uint64_t> hash_;  ///< None: to be computed again since the last change.
  METASTORE_FIELDS(members_, removed_, dropped_, replacement_, is_provisional_, version_, hash_);
};

/// The first entries in the log of a new cluster: one configuration change per member, sorted by member id, with term
/// 1, from index 1 on. They count as committed.
std::vector<raft::Entry> bootstrap_entries(std::vector<Member> members);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_MEMBERS_H_
