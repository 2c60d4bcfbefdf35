// Everything that can happen to a replica, as data. The host decodes bytes before they become an input. Inputs have one
// canonical encoding, which the rolling hash and recordings use. docs/internals/architecture.md has the laws.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_INPUT_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_INPUT_H_

#include <optional>
#include <string>

#include "core/auth/caller.h"
#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/memory.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/kv/method.h"
#include "core/replica/boundary/health_report.h"
#include "core/replica/boundary/peer_messages.h"

namespace metastore {

/// The time of the last Effects::wake_at has come or passed.
struct Woken {
  bool operator==(const Woken&) const = default;
};

/// SIGTERM: hand over leadership, and end the streams that would not end by themselves.
struct Stopping {
  bool operator==(const Stopping&) const = default;
};

/// This member is connected to the peer, and was not before.
struct PeerConnected {
  MemberId peer;
  bool operator==(const PeerConnected&) const = default;
  METASTORE_FIELDS(peer);
};

/// The connection to this peer was refused or reset, so its process has probably ended (decisions: One loop thread).
struct PeerUnreachable {
  MemberId peer;
  bool operator==(const PeerUnreachable&) const = default;
  METASTORE_FIELDS(peer);
};

/// The connection to this peer ended in another way: the peer is silent, or rejects this member's hello.
struct PeerLost {
  MemberId peer;
  bool operator==(const PeerLost&) const = default;
  METASTORE_FIELDS(peer);
};

/// A report waits for the next turn, so that it wakes no idle member. `at` is when it arrived.
struct PeerReported {
  MemberId peer;
  Instant at;
  HealthReport report;
  bool operator==(const PeerReported&) const = default;
  METASTORE_FIELDS(peer, at, report);
};

/// What this member's connections show about the link to a peer has changed (net/peer/health_exchange.h).
struct LinkChanged {
  MemberId peer;
  bool is_blocked = false;  ///< The peer's reports arrive, but a connection to it carries nothing.
  bool is_probed = false;   ///< Its large packets have arrived lately.
  bool operator==(const LinkChanged&) const = default;
  METASTORE_FIELDS(peer, is_blocked, is_probed);
};

/// A peer has told its memory limit for the first time, or a new one.
struct PeerMemoryLimit {
  MemberId peer;
  std::uint64_t bytes = 0;
  bool operator==(const PeerMemoryLimit&) const = default;
  METASTORE_FIELDS(peer, bytes);
};

/// The scrub has got a finding, or has lost it.
struct ScrubEnded {
  bool has_finding = false;
  bool operator==(const ScrubEnded&) const = default;
  METASTORE_FIELDS(has_finding);
};

/// A peer reports that this member has been removed from the cluster.
struct Expelled {
  MemberId by;
  bool operator==(const Expelled&) const = default;
  METASTORE_FIELDS(by);
};

/// A process without data has just answered at the URL of `member`, and asks to take its place. Answered by
/// RejoinReply. If `member` is this member, it asks for its own replacement, because the scrub has found damage.
struct RejoinAsked {
  MemberId member;
  DataId data_id;                    ///< Of the directory that the process will make.
  bool is_member_connected = false;  ///< The member itself has a connection to this one.
  bool operator==(const RejoinAsked&) const = default;
  METASTORE_FIELDS(member, data_id, is_member_connected);
};

/// All log writes up to `id` are durable.
struct LogWritten {
  LogWriteId id;
  bool operator==(const LogWritten&) const = default;
  METASTORE_FIELDS(id);
};

/// The result of a LogRead.
struct EntriesRead {
  raft::LogRead read;
  std::vector<raft::Entry> entries;  ///< All of them, or none.
  std::string failure;               ///< The reason as a sentence. Empty on success.
  bool operator==(const EntriesRead&) const = default;
  METASTORE_FIELDS(read, entries, failure);
};

/// One unary RPC. It gets exactly one Reply, or one message in chunks.
struct ClientRequest {
  RequestId id;  ///< Never repeated within one run of the member.
  kv::Method method = kv::Method::range;
  Bytes message;  ///< The request's protobuf message, as received, but without a password.
  Instant deadline = Instant::never();
  WallTime asked_at = {};  ///< Set for member_add only: the new member's id depends on it.
  auth::Caller caller = {};
  bool operator==(const ClientRequest&) const = default;
  METASTORE_FIELDS(id, method, message, deadline, asked_at, caller);
};

/// A streaming RPC begins. All later inputs and effects of the stream carry its id. It ends with one StreamEnd or one
/// StreamClosed.
struct StreamOpened {
  RequestId id;  ///< Numbered together with the ids of ClientRequest.
  kv::Method method = kv::Method::watch;
  Instant deadline = Instant::never();
  bool require_leader = false;  ///< The stream must end when no leader is known (etcd: Every call).
  auth::Caller caller = {};
  bool takes_bundles = false;  ///< It is a gRPC stream. See watch/bundle.h.
  bool operator==(const StreamOpened&) const = default;
  METASTORE_FIELDS(id, method, deadline, require_leader, caller, takes_bundles);
};

/// One request message on a stream, as received.
struct StreamRequest {
  RequestId id;
  Bytes message;
  bool operator==(const StreamRequest&) const = default;
  METASTORE_FIELDS(id, message);
};

/// The client has sent its last request on the stream. It still reads responses.
struct StreamRequestsEnded {
  RequestId id;
  bool operator==(const StreamRequestsEnded&) const = default;
  METASTORE_FIELDS(id);
};

/// The connection has taken `bytes` of the call's chunks since the last such event. At most one per call and turn.
struct StreamDrained {
  RequestId id;
  std::uint64_t bytes = 0;
  bool operator==(const StreamDrained&) const = default;
  METASTORE_FIELDS(id, bytes);
};

/// The client has closed a stream, or a unary call whose reply is sent in chunks. No effect for it may follow.
struct StreamClosed {
  RequestId id;
  bool operator==(const StreamClosed&) const = default;
  METASTORE_FIELDS(id);
};

/// The client no longer waits for this unary call. The call still gets its reply, which may now be deadline_exceeded.
struct RequestCanceled {
  RequestId id;
  bool operator==(const RequestCanceled&) const = default;
  METASTORE_FIELDS(id);
};

/// The host now holds so much memory for this use.
struct MemoryCharged {
  Use use = Use::answers;
  std::uint64_t bytes = 0;
  bool operator==(const MemoryCharged&) const = default;
  METASTORE_FIELDS(use, bytes);
};

/// The limit of the cgroup has changed. It replaces Limits::memory_bytes_max.
struct MemoryResized {
  std::uint64_t bytes = 0;
  bool operator==(const MemoryResized&) const = default;
  METASTORE_FIELDS(bytes);
};

/// More than any disk has, and what a member assumes until it has measured.
inline constexpr std::uint64_t ample_disk_bytes = std::uint64_t{1} << 60;

/// The engine can take so much more: in the free pages of its file, and on the disk beyond the reserve.
struct DiskMeasured {
  std::uint64_t room_bytes = 0;
  bool operator==(const DiskMeasured&) const = default;
  METASTORE_FIELDS(room_bytes);
};

/// Whether a connection holds its share of the memory for answers. While it does, it gets only small ones.
struct ConnectionFull {
  std::uint64_t connection = 0;
  bool is_full = false;
  bool operator==(const ConnectionFull&) const = default;
  METASTORE_FIELDS(connection, is_full);
};

/// The checkpoint up to `applied_index` is durable in the engine.
struct CheckpointWritten {
  LogIndex applied_index;
  bool operator==(const CheckpointWritten&) const = default;
  METASTORE_FIELDS(applied_index);
};

/// The first `parts` parts of the image are written. If they include the last part, all rows are durable, and were read
/// back and checked.
struct ImageStaged {
  std::uint64_t image = 0;
  std::uint64_t parts = 0;
  bool operator==(const ImageStaged&) const = default;
  METASTORE_FIELDS(image, parts);
};

/// The image has durably replaced the engine's state.
struct ImageInstalled {
  std::uint64_t image = 0;
  bool operator==(const ImageInstalled&) const = default;
  METASTORE_FIELDS(image);
};

/// The engine's file was rewritten without its unused space. If that failed, the file is unchanged.
struct Defragmented {
  std::string failure;  ///< The reason as a sentence. Empty on success.
  bool operator==(const Defragmented&) const = default;
  METASTORE_FIELDS(failure);
};

/// The result of a PasswordCheck, with its login and auth revision.
struct PasswordChecked {
  std::uint64_t login = 0;
  std::uint64_t auth_revision = 0;
  std::optional<ErrorCode> error;  ///< None: the password matches.
  std::string token_digest;        ///< Of the simple token to issue. Empty for a JWT, which needs no entry.
  bool operator==(const PasswordChecked&) const = default;
  METASTORE_FIELDS(login, auth_revision, error, token_digest);
};

/// The next slice of the file for a Snapshot call.
struct BackupRead {
  RequestId id;
  Bytes pages;                        ///< May be empty.
  std::uint64_t remaining_bytes = 0;  ///< Of the pages after these.
  Bytes digest;                       ///< The hash of all pages, in the last slice only.
  bool operator==(const BackupRead&) const = default;
  METASTORE_FIELDS(id, pages, remaining_bytes, digest);
};

/// The engine could not read the next slice for a Snapshot call.
struct BackupFailed {
  RequestId id;
  Bytes cause = {};  ///< For the client.
  bool operator==(const BackupFailed&) const = default;
  METASTORE_FIELDS(id, cause);
};

/// The messages of a Fetch, in its order. Each has its digest, or is empty if the engine has no such row.
struct Fetched {
  std::uint64_t id = 0;
  std::vector<Bytes> messages;

  bool operator==(const Fetched&) const = default;
  METASTORE_FIELDS(id, messages);
};

/// The end of a turn: the host has stepped all waiting events. The proposals, reads and acknowledgements that they
/// gathered now leave together, as one log write, one message per peer and one ReadIndex round.
struct BatchEnded {
  bool operator==(const BatchEnded&) const = default;
};

using Event = Variant<Woken, Stopping, Envelope, LogWritten, ClientRequest, BatchEnded, StreamOpened, StreamRequest,
                      StreamRequestsEnded, StreamDrained, StreamClosed, CheckpointWritten, Defragmented, PeerConnected,
                      PeerUnreachable, PeerLost, Expelled, ImageStaged, ImageInstalled, PasswordChecked, BackupRead,
                      RequestCanceled, MemoryCharged, Fetched, ConnectionFull, RejoinAsked, MemoryResized, EntriesRead,
                      PeerReported, LinkChanged, ScrubEnded, BackupFailed, PeerMemoryLimit, DiskMeasured>;

struct Input {
  Instant now;
  Event event;
  bool operator==(const Input&) const = default;
  METASTORE_FIELDS(now, event);
};

std::string describe(const Input& input);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_INPUT_H_
