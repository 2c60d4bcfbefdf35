// The messages between members: Raft's and the replica's own. Members of the previous release read them, so each
// message keeps its number and its bytes.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_PEER_MESSAGES_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_PEER_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/error.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"
#include "core/base/variant.h"
#include "core/raft/types.h"

namespace metastore {

/// A proposal that a follower forwards. Only the leader of `term` may append it (law 5).
struct ProposalForward {
  Term term;
  Incarnation incarnation;
  std::uint64_t sequence = 0;  ///< Rises within a run. A lower number is late or repeated.
  raft::EntryType type = raft::EntryType::normal;
  Bytes data;
  bool operator==(const ProposalForward&) const = default;
  METASTORE_FIELDS(term, incarnation, sequence, type, data);
};

/// The proposal was not appended and never will be.
struct ProposalRefused {
  Term term;  ///< That of the ProposalForward.
  Incarnation incarnation;
  std::uint64_t sequence = 0;
  ErrorCode reason = ErrorCode::no_leader;
  bool operator==(const ProposalRefused&) const = default;
  METASTORE_FIELDS(term, incarnation, sequence, reason);
};

/// A follower's client asks something that only the leader of `term` knows.
struct LeaderCall {
  Term term;
  std::uint64_t id = 0;  ///< Rises with each call of a run.
  Bytes method;          ///< The name of the call.
  Bytes message;
  bool operator==(const LeaderCall&) const = default;
  METASTORE_FIELDS(term, id, method, message);
};

struct LeaderReply {
  Term term;
  std::uint64_t id = 0;
  bool ok = false;
  ErrorCode error = ErrorCode::no_leader;  ///< If not ok.
  Bytes message;                           ///< If ok.
  bool operator==(const LeaderReply&) const = default;
  METASTORE_FIELDS(term, id, ok, error, message);
};

/// A member reports to the leader of `term` the hash of its state after the entry at `index`. With term 0,
/// it asks any member for its hash there.
struct StateHash {
  Term term;
  LogIndex index;
  std::uint64_t hash = 0;
  bool operator==(const StateHash&) const = default;
  METASTORE_FIELDS(term, index, hash);
};

/// One part of a snapshot that the receiver wants.
struct SnapshotPart {
  Term term;  ///< That of the offer.
  std::uint64_t image = 0;
  std::uint64_t number = 0;  ///< From 0 on.
  bool is_last = false;
  std::uint64_t checksum = 0;    ///< Over the rows of all parts up to this one.
  std::uint64_t state_hash = 0;  ///< In the last part: that of the whole state.
  Bytes rows;
  bool operator==(const SnapshotPart&) const = default;
  METASTORE_FIELDS(term, image, number, is_last, checksum, state_hash, rows);
};

/// The leader of `term` reminds a peer that it has acknowledged the log up to `index` in that term.
struct LogReminder {
  Term term;
  LogIndex index;
  Term entry_term;  ///< That of the entry at `index`; 0 if it has left the leader's memory.
  bool operator==(const LogReminder&) const = default;
  METASTORE_FIELDS(term, index, entry_term);
};

/// What a member says to a process that asks to take a member's place. The numbers are part of the wire format.
enum class RejoinVerdict : std::uint8_t {
  no_leader,  ///< The sender does not lead.
  proposed,
  join,  ///< The process may start under the member's id.
  member_answers,
  other_change,
  leader_lacks_flag,
  unstarted_member,
  no_learners_place,
  no_majority,
  data_id_was_used,  ///< The directory has gone back to the time before that member ran.
};

/// Answers a RejoinAsked. The peer link sends it only to such a process.
struct RejoinReply {
  RejoinVerdict verdict = RejoinVerdict::no_leader;
  DataId data_id = {};  ///< Of the process that has asked.
  bool operator==(const RejoinReply&) const = default;
  // data_id is not sent. It tells the peer link whether that process still answers at the member's URL.
  METASTORE_FIELDS(verdict);
};

/// A running member has found damage in its files, and asks the leader of `term` to replace it.
struct ReplacementRequest {
  Term term;
  bool operator==(const ReplacementRequest&) const = default;
  METASTORE_FIELDS(term);
};

/// New alternatives are added at the end, because the position is the message's number on the wire.
using PeerMessage = Variant<raft::VoteRequest, raft::VoteReply, raft::AppendRequest, raft::AppendReply,
                            raft::TimeoutNow, raft::ReadIndexRequest, raft::ReadIndexReply, ProposalForward,
                            ProposalRefused, raft::SnapshotOffer, raft::SnapshotReply, LeaderCall, LeaderReply,
                            StateHash, SnapshotPart, LogReminder, RejoinReply, ReplacementRequest>;

/// A message from one member to another. It may be lost, repeated, reordered or late.
struct Envelope {
  MemberId from;
  MemberId to;
  PeerMessage message;
  bool operator==(const Envelope&) const = default;
  METASTORE_FIELDS(from, to, message);
};

void encode(Encoder& out, const Envelope& envelope);
/// Returns nothing if `bytes` are not exactly what encode() writes for one envelope, or hold what no correct member
/// sends: entries with gaps, or terms and indexes of 2^63 and more. The entries own their data.
/// Bounds: time and memory are proportional to the size of `bytes`, whatever counts and lengths they contain.
std::optional<Envelope> decode_envelope(BytesView bytes);

std::string describe(const Envelope& envelope);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_PEER_MESSAGES_H_
