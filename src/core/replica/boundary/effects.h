// What a replica asks the host to do, as data: log writes, messages, replies and so on. An effect has no precondition,
// so effects may be executed in any order that the comments of struct Effects allow. Effects are plain values: they
// hold no pointers into the replica, callbacks or handles. docs/internals/architecture.md has the laws.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_EFFECTS_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_EFFECTS_H_

#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/encoder.h"
#include "core/base/error.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/log_line.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/base/work.h"
#include "core/mvcc/holds.h"
#include "core/raft/types.h"
#include "core/replica/boundary/health_report.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/stored/checkpoint.h"
#include "core/watch/bundle.h"

namespace metastore {

struct Reply {
  RequestId id;
  Variant<Bytes, ErrorCode> result;  ///< The response's protobuf message, or the error.
  Bytes detail = {};                 ///< Follows the text of the error.
  bool operator==(const Reply&) const = default;
  // No decision depends on detail.
  METASTORE_FIELDS(id, result);
};

/// A part of a response message: on a stream, or of a unary reply that is too large for one step. The replica keeps the
/// bytes that were sent and not yet drained (StreamDrained) within limits.stream_credit_bytes.
struct Chunk {
  RequestId id;
  /// The size of the whole message, if this chunk begins one. 0: the chunk continues the current message.
  std::uint64_t message_bytes = 0;
  std::vector<Bytes> parts;   ///< To be sent in this order. Streams share the bytes of events and records.
  bool is_of_backup = false;  ///< A trace has only the size of a backup's pages.
  /// Unless it is 0, every second part is a record of the store, and a trace's digest takes this in their place.
  std::uint64_t records_hash = 0;
  /// Unless it is 0, a trace's digest takes this in place of all parts but the first.
  std::uint64_t events_hash = 0;
  /// Unless it is empty, the parts are a whole bundle of `message_bytes`, and not a single message.
  std::vector<watch::BundleShare> bundle = {};
  /// Unless it is 0, later chunks may continue this message, its first part is its head, and its events have this size
  /// as JSON (watch::event_text_size).
  std::uint64_t events_text_bytes = 0;
  bool operator==(const Chunk&) const = default;
  // No decision depends on is_of_backup, records_hash, events_hash, bundle and events_text_bytes.
  METASTORE_FIELDS(id, message_bytes, parts);
};

/// Ends a stream, or a unary reply that was sent in chunks.
struct StreamEnd {
  RequestId id;
  std::optional<ErrorCode> error;  ///< None: the call succeeded.
  Bytes detail = {};               ///< As in a Reply.
  bool operator==(const StreamEnd&) const = default;
  // No decision depends on detail.
  METASTORE_FIELDS(id, error);
};

/// Another member from the member table. The peer link connects to it and accepts its connections.
struct Peer {
  MemberId id;
  std::vector<std::string> urls;
  /// As it published. A peer that comes with another data id has lost its data (decisions: Data id). 0: not published.
  DataId data_id;
  bool is_removed = false;  ///< Do not connect to it. If it connects, tell it that it was removed.
  std::string name = {};    ///< Empty if it is not known.
  bool operator==(const Peer&) const = default;
  METASTORE_FIELDS(id, urls, data_id, is_removed, name);
};

/// A step of installing a snapshot in the engine. The snapshot's rows are staged in a second file, which then replaces
/// the engine's own in one step. Until then, none of its rows are visible (law 3).
struct ImageStep {
  enum class Kind : std::uint8_t {
    rows,       ///< Stage part number `parts`, counted from 1. Part 1 discards everything staged before.
    last_rows,  ///< Stage the last part, then read back and check all staged rows.
    install,    ///< Replace the engine's rows by these. No checkpoint is under way. Answered by ImageInstalled.
    drop,       ///< Discard the staged rows.
  };
  Kind kind = Kind::rows;
  std::uint64_t image = 0;
  std::uint64_t parts = 0;
  Bytes rows;
  bool operator==(const ImageStep&) const = default;
  METASTORE_FIELDS(kind, image, parts, rows);
};

/// Asks whether the password that came with an Authenticate request matches a bcrypt hash.
struct PasswordCheck {
  RequestId id;
  std::uint64_t login = 0;
  std::string hash;
  std::uint64_t auth_revision = 0;
  bool operator==(const PasswordCheck&) const = default;
  METASTORE_FIELDS(id, login, hash, auth_revision);
};

/// A step in making the file for a Snapshot call. None follows a read before its answer.
struct BackupStep {
  enum class Kind : std::uint8_t {
    rows,  ///< Keep these rows, because there is no engine to read them from.
    read,  ///< Make the next slice of the file. Answered by BackupRead or BackupFailed.
    drop,  ///< The call is over.
  };
  Kind kind = Kind::read;
  RequestId id;
  Bytes rows = {};
  /// The store of the checkpoint, in the first read of an engine. It shows whether the engine hides a record.
  struct Expected {
    Revision revision;
    Revision compacted;
    std::uint64_t encoded_bytes = 0;
    bool operator==(const Expected&) const = default;
  };
  std::optional<Expected> expected = {};
  bool operator==(const BackupStep&) const = default;
  // No decision depends on expected.
  METASTORE_FIELDS(kind, id, rows);
};

/// Which log has gone back in time (members/log_loss.h).
enum class LogLoss : std::uint8_t {
  own,        ///< This member lacks entries that it has acknowledged.
  of_leader,  ///< The leader lacks entries that are committed here.
};

/// Why a member stops for its state.
enum class Corruption : std::uint8_t {
  none,
  in_memory,  ///< A key has changed without a write (maintenance/record_check.h).
  outvoted,   ///< A majority has another state, and the member is to be replaced (maintenance/state_vote.h).
};

/// Why a member sends its clients away.
enum class AwayCause : std::uint8_t { no_leader, blocked_link, stuck, unconfirmed_reads };
std::string_view describe(AwayCause cause);

struct Effects {
  std::vector<raft::LogWrite> log_writes;      ///< In order; may be merged. Answered by LogWritten.
  std::vector<raft::LogRead> log_reads;        ///< In any order. Answered by EntriesRead.
  std::vector<Envelope> messages;              ///< In any order; may be lost.
  std::vector<Reply> replies;                  ///< In any order.
  std::vector<Chunk> chunks;                   ///< In order within each call. Answered by StreamDrained.
  std::vector<StreamEnd> stream_ends;          ///< Each after all chunks of its call.
  std::vector<PasswordCheck> password_checks;  ///< In any order. Answered by PasswordChecked.
  std::optional<Checkpoint> checkpoint;        ///< At most one is under way. Answered by CheckpointWritten.
  std::vector<ImageStep> image_steps;          ///< In order. Rows are answered by ImageStaged.
  std::vector<BackupStep> backup_steps;        ///< In order, after the checkpoint and before the image steps.
  bool defragment = false;                     ///< Rewrite the file after the checkpoint. Answered by Defragmented.
  std::vector<mvcc::Fetch> fetches;            ///< In any order. Answered by Fetched.
  std::optional<std::vector<Peer>> peers;      ///< All members. The latest list replaces the earlier ones.
  std::optional<HealthReports> reports;        ///< Pings repeat the latest ones.
  bool serve = false;                          ///< The member is ready: accept clients. Emitted once.
  std::optional<bool> send_away;               ///< Send the clients to other members, or take them again.
  std::optional<bool> stale_watches;           ///< Meanwhile: whether its watches get no events, and must end.
  bool leave = false;                          ///< This member has been removed from the cluster: stop it.
  Corruption stop_as_corrupt = Corruption::none;
  /// The engine lacks the row of this record, although it was never erased: stop the member.
  std::optional<mvcc::RevisionPair> lost_record;
  /// Stop the member, and execute no other effect of this turn.
  std::optional<LogLoss> log_loss;
  /// The member must stop. The store was freed for a snapshot that does not fit either, or that will not come.
  bool lacks_store = false;
  Instant wake_at = Instant::never();  ///< The latest value counts. Answered by Woken.
  std::vector<LogLine> log_lines;      ///< In order. Not part of the hash, like the causes below.
  std::vector<raft::Resignation> resignations;
  std::optional<AwayCause> away_cause;
  bool outvoted = false;            ///< A majority has another state. Store that first, for Recovered::is_outvoted.
  std::vector<RequestId> executed;  ///< Requests that are done, but whose responses are still to come.
  std::vector<Work> work;
  bool operator==(const Effects&) const = default;
  // No decision depends on log_lines, resignations, away_cause, executed and work.
  // Left out, so that kept traces still have their digests: outvoted.
  METASTORE_FIELDS(log_writes, messages, replies, chunks, stream_ends, password_checks, checkpoint, image_steps,
                   backup_steps, defragment, fetches, peers, serve, leave, stop_as_corrupt, lost_record, log_loss,
                   lacks_store, wake_at, log_reads, send_away, stale_watches, reports);
};

std::string describe(const Effects& effects);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_EFFECTS_H_
