// The values that Raft works with: entries, hard state, configuration, log writes, messages. An entry's data is opaque
// here. Entry types have the numbers of etcd's raftpb, because they are stored in the log on disk.
#ifndef METASTORE_CORE_RAFT_TYPES_H_
#define METASTORE_CORE_RAFT_TYPES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"
#include "core/base/variant.h"

namespace metastore::raft {

enum class EntryType : std::uint8_t { normal = 0, conf_change = 1 };

/// Why a leader gives up its role without having seen a later term.
enum class Resignation : std::uint8_t {
  // It steps down.
  silent_quorum,
  stalled_disk,
  frozen,
  removed,
  blocked_entries,
  // It begins a transfer.
  better_voter,
  damaged,
  stopping,
  requested,
};
std::string_view describe(Resignation cause);

struct Entry {
  Term term;
  LogIndex index;
  EntryType type = EntryType::normal;
  Bytes data;  ///< Empty for the first entry of a leader's term.
  bool operator==(const Entry&) const = default;
  METASTORE_FIELDS(term, index, type, data);
};

/// It must be durable before a message that claims it is sent (thesis 3.8).
struct HardState {
  Term term;
  MemberId vote;  ///< 0 if this member has not voted in this term.
  LogIndex commit;
  bool operator==(const HardState&) const = default;
  METASTORE_FIELDS(term, vote, commit);
};

/// The voters and learners of a configuration, each list sorted by id. Etcd's ConfState also has three fields for joint
/// configurations (thesis 4.3). Members change one at a time here, so every encoding writes these fields empty, and the
/// decoders refuse anything else.
struct ConfState {
  std::vector<MemberId> voters;
  std::vector<MemberId> learners;
  bool operator==(const ConfState&) const = default;
  METASTORE_FIELDS(voters, learners);
};

/// A point of the log. A checkpoint or a snapshot replaces all entries up to it.
struct Mark {
  LogIndex index;
  Term term;
  ConfState conf_state;
  bool operator==(const Mark&) const = default;
  METASTORE_FIELDS(index, term, conf_state);
};

/// One atomic change of the durable log. An appended entry replaces all entries at and after its index. Writes are
/// executed in the order of their ids. Several writes may share one fdatasync.
struct LogWrite {
  LogWriteId id;
  std::optional<HardState> hard_state;
  std::vector<Entry> append;  ///< Consecutive indexes.
  std::optional<Mark> mark;   ///< A durable checkpoint has everything up to here. Written behind `append`.
  /// Once this write is durable, segments with entries up to here only may be removed. Unless it is 0, a disk that is
  /// nearly full may remove them up to `mark`.
  LogIndex release_to;
  bool operator==(const LogWrite&) const = default;
  METASTORE_FIELDS(id, hard_state, append, mark, release_to);
};

/// Asks for committed entries that have left memory, to send them to `peer`. They all have one term, which tells them
/// from the entries that they have replaced in the durable log.
struct LogRead {
  MemberId peer;
  Term term;
  LogIndex first;
  LogIndex last;
  bool operator==(const LogRead&) const = default;
  METASTORE_FIELDS(peer, term, first, last);
};

struct VoteRequest {
  Term term;  ///< The term of the campaign. A pre-vote has the next term, which has not begun.
  LogIndex last_index;
  Term last_term;
  bool pre_vote = false;
  bool leader_transfer = false;  ///< Members grant it although their leader is alive (thesis 4.2.3).
  bool operator==(const VoteRequest&) const = default;
  METASTORE_FIELDS(term, last_index, last_term, pre_vote, leader_transfer);
};

struct VoteReply {
  Term term;
  Term campaign_term;  ///< That of the request. A late grant thus counts for no other campaign.
  bool pre_vote = false;
  bool granted = false;
  bool operator==(const VoteReply&) const = default;
  METASTORE_FIELDS(term, campaign_term, pre_vote, granted);
};

struct AppendRequest {
  Term term;
  LogIndex previous_index;
  Term previous_term;
  std::vector<Entry> entries;
  LogIndex commit;
  std::uint64_t read_round = 0;  ///< The leader's newest ReadIndex round (thesis 6.4). The reply repeats it.
  /// Such a request only asks whether the entries up to `previous_index` have arrived, so it should not overtake them.
  bool is_loss_check() const { return entries.empty() && commit == LogIndex() && previous_index != LogIndex(); }
  bool operator==(const AppendRequest&) const = default;
  METASTORE_FIELDS(term, previous_index, previous_term, entries, commit, read_round);
};

struct AppendReply {
  Term term;
  bool accepted = false;
  LogIndex match_index;     ///< If accepted: up to here the log is durable and equals the leader's.
  LogIndex rejected_index;  ///< If rejected: the previous_index that did not match.
  LogIndex hint_index;      ///< If rejected: the newest index that may match.
  Term hint_term;           ///< If rejected: the term at hint_index.
  std::uint64_t read_round = 0;
  bool operator==(const AppendReply&) const = default;
  METASTORE_FIELDS(term, accepted, match_index, rejected_index, hint_index, hint_term, read_round);
};

/// The leader tells its successor to campaign at once (thesis 3.10).
struct TimeoutNow {
  Term term;  ///< Of the leader that hands over.
  bool operator==(const TimeoutNow&) const = default;
  METASTORE_FIELDS(term);
};

/// A follower asks the leader of `term` which index its reads must wait for (thesis 6.4).
struct ReadIndexRequest {
  Term term;
  std::uint64_t context = 0;  ///< The newest read. The answer also counts for all earlier ones.
  bool operator==(const ReadIndexRequest&) const = default;
  METASTORE_FIELDS(term, context);
};

struct ReadIndexReply {
  Term term;  ///< That of the request.
  std::uint64_t context = 0;
  bool confirmed = false;  ///< False if the receiver does not lead that term.
  LogIndex index;          ///< If confirmed.
  bool operator==(const ReadIndexReply&) const = default;
  METASTORE_FIELDS(term, context, confirmed, index);
};

/// The leader offers a snapshot to a peer that needs entries which have left the leader's memory (thesis 5).
struct SnapshotOffer {
  Term term;
  Mark mark;                     ///< The snapshot replaces the log up to here.
  std::uint64_t image = 0;       ///< Identifies the snapshot, so that a broken transfer can resume.
  std::uint64_t size_bytes = 0;  ///< An estimate, for logs only.
  bool operator==(const SnapshotOffer&) const = default;
  METASTORE_FIELDS(term, mark, image, size_bytes);
};

struct SnapshotReply {
  Term term;  ///< That of the offer if the snapshot is wanted, else the sender's.
  std::uint64_t image = 0;
  bool wanted = false;
  std::uint64_t parts = 0;  ///< If wanted: the number of parts that are written here.
  Incarnation incarnation;  ///< If wanted: the receiver's. The next incarnation starts from part 0.
  bool operator==(const SnapshotReply&) const = default;
  METASTORE_FIELDS(term, image, wanted, parts, incarnation);
};

using Message = Variant<VoteRequest, VoteReply, AppendRequest, AppendReply, TimeoutNow, ReadIndexRequest,
                        ReadIndexReply, SnapshotOffer, SnapshotReply>;

struct Envelope {
  MemberId from;
  MemberId to;
  Message message;
  bool operator==(const Envelope&) const = default;
  METASTORE_FIELDS(from, to, message);
};

void encode(Encoder& out, const ConfState& state);
/// Returns nothing if encode() writes no such bytes.
std::optional<ConfState> decode_conf_state(Decoder& in);

/// In hexadecimal, as etcd prints member ids.
std::string describe(MemberId id);
std::string describe(const Entry& entry);
std::string describe(const HardState& state);
std::string describe(const ConfState& state);
std::string describe(const LogWrite& write);
std::string describe(const Message& message);
std::string describe(const Envelope& envelope);

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_TYPES_H_
