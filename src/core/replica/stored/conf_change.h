// Membership changes as configuration entries, and etcd's rules for refusing them (etcd: Cluster). The entry is etcd's
// ConfChange with the member as JSON. Raft takes its configuration from the same entry as the member table, so the two
// cannot differ. A leader judges a change after applying all entries before it, so every change in the log is valid.
#ifndef METASTORE_CORE_REPLICA_STORED_CONF_CHANGE_H_
#define METASTORE_CORE_REPLICA_STORED_CONF_CHANGE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/error.h"
#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/kv/request.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// `proposal_id`: 0 for entries that are written without a proposal.
Bytes encode(const MembershipChange& change, std::uint64_t proposal_id);
/// Decodes an entry that encode() or etcd wrote, and ignores an origin after it (kv/origin.h). None if it is damaged.
std::optional<MembershipChange> decode_membership_change(BytesView entry);
/// A member as etcd stores it in its database.
std::string etcd_json(const Member& member);
/// Reads that form, or a part of it, into `member`. Returns false if the text is not valid.
[[nodiscard]] bool read_etcd_json(BytesView text, Member& member);

/// The change that a client requests. `asked_at`: the id of an added member depends on this time.
/// Requires: the request's consistency is `configured`.
MembershipChange membership_change(const kv::Request& request, WallTime asked_at);

/// Why the member table forbids the change. None if it is allowed.
std::optional<ErrorCode> objection(const Members& members, const MembershipChange& change, std::uint64_t max_learners);

/// Whether the change would leave fewer started voters than a quorum.
bool leaves_too_few_started(const Members& members, const MembershipChange& change);

/// Whether the change must wait, because one of two voters has no data id yet. That voter may start again after a wipe,
/// which is safe only while the other voter is in every quorum (decisions: Replacing a member).
bool needs_both_voters(const Members& members, const MembershipChange& change);

/// The peers to which this member is connected, and since when.
struct Connections {
  MemberId self;
  std::map<MemberId, Instant> since;
  METASTORE_FIELDS(self, since);
};
/// Whether the change would leave fewer connected voters than a quorum. A voter counts if it has been connected since
/// `settled_by` or earlier. This member always counts.
bool leaves_too_few_connected(const Members& members, const MembershipChange& change, const Connections& connections,
                              Instant settled_by);

/// As etcd's peer port lists them. The context of a change has the same form.
std::string members_json(const Members& members);
std::optional<std::vector<Member>> decode_members_json(BytesView text);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_CONF_CHANGE_H_
