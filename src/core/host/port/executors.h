// The components that execute effects: the log store, the gateway, the peer link and the sink of log lines. The host
// calls each of them once per turn. Their answers come back as events through the Inbox.
#ifndef METASTORE_CORE_HOST_PORT_EXECUTORS_H_
#define METASTORE_CORE_HOST_PORT_EXECUTORS_H_

#include <span>
#include <utility>
#include <vector>

#include "core/base/log_line.h"
#include "core/base/memory.h"
#include "core/host/port/credentials.h"
#include "core/host/port/files.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/boundary/peer_messages.h"

namespace metastore::port {

/// Takes events for the replica. They are stepped in order, in a later turn of the loop.
class Inbox {
 public:
  virtual ~Inbox() = default;
  virtual void post(Event event) = 0;
  /// The event causes no turn of its own.
  virtual void post_for_next_turn(Event event) { post(std::move(event)); }
  /// Takes a ClientRequest or a StreamOpened, with the credentials of its caller.
  virtual void post_call(Event event, const Credentials&) { post(std::move(event)); }
  /// Storage cannot be trusted any more. The member stops now, and no further event is stepped (law 4).
  virtual void storage_failed(const StorageError& error) = 0;
};

class LogExecutor {
 public:
  virtual ~LogExecutor() = default;
  virtual void write(std::vector<raft::LogWrite> writes) = 0;
};

class LogReadExecutor {
 public:
  virtual ~LogReadExecutor() = default;
  virtual void read(const raft::LogRead& read) = 0;
};

/// What the replica can take after a turn. The references are valid during the call only.
struct Capacity {
  const Memory& memory;
  bool is_engine_behind = false;  ///< Large writes should wait, before they must be refused.
  Demand demand = {};
  std::span<const RequestId> executed = {};  ///< See Effects::executed.
  std::span<const Work> work = {};
};

class ClientExecutor {
 public:
  virtual ~ClientExecutor() = default;
  /// Starts to accept clients.
  virtual void serve() = 0;
  /// See Effects::send_away.
  virtual void send_away(bool) {}
  /// See Effects::stale_watches.
  virtual void set_stale(bool) {}
  /// Called after each turn, before its replies.
  virtual void on_turn(const Capacity&) {}
  virtual void reply(std::vector<Reply> replies) = 0;
  /// Sends `chunks` in their order, then `ends`.
  virtual void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) = 0;
};

class PasswordExecutor {
 public:
  virtual ~PasswordExecutor() = default;
  virtual void check(std::vector<PasswordCheck> checks) = 0;
};

class CheckpointExecutor {
 public:
  virtual ~CheckpointExecutor() = default;
  /// Requires: CheckpointWritten has answered the previous call.
  virtual void write(Checkpoint checkpoint) = 0;
  /// Requires: Defragmented has answered the previous call.
  virtual void defragment() = 0;
  virtual void stage(std::vector<ImageStep> steps) = 0;
};

class FetchExecutor {
 public:
  virtual ~FetchExecutor() = default;
  virtual void fetch(std::vector<mvcc::Fetch> fetches) = 0;
};

class BackupExecutor {
 public:
  virtual ~BackupExecutor() = default;
  virtual void take(std::vector<BackupStep> steps) = 0;
};

/// Talks to the other members. It reports events as Envelope, PeerConnected and PeerUnreachable.
class PeerExecutor {
 public:
  virtual ~PeerExecutor() = default;
  /// Any message may be lost. Messages are dropped when too many wait for the same member.
  virtual void send(std::vector<Envelope> messages) = 0;
  /// Replaces the list of peers. Messages that wait for a removed peer are dropped. This member is in the list too, for
  /// peers that do not know its URLs yet.
  virtual void set_peers(std::vector<Peer> peers) = 0;
  virtual void set_reports(const HealthReports&) {}
};

/// Sees every input before it is stepped, and the effects of each turn before they are executed.
class Observer {
 public:
  virtual ~Observer() = default;
  virtual void on_input(const Input& input) = 0;
  virtual void on_effects(const Effects& effects) = 0;
};

/// Adds the inputs about memory. It is asked before each turn.
class Meter {
 public:
  virtual void measure(Instant now, std::vector<Input>& inputs) = 0;

 protected:
  ~Meter() = default;
};

/// For metrics.
struct RecorderCounts {
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;  ///< Of all blocks.
  std::uint64_t drops = 0;
  Duration anchors_took;
  Duration replayable;  ///< Of this run.
};

/// The flight recorder. It gets whole turns, so that the steps do not wait for it.
class Recorder {
 public:
  virtual ~Recorder() = default;
  /// The inputs are about to be stepped. They stay valid until end_turn() returns.
  virtual void begin_turn(std::span<const Input> inputs) = 0;
  /// The effects are about to be executed. The recorder may take the erases and a defragmentation, to run them later.
  virtual void end_turn(Effects& effects) = 0;
  virtual const RecorderCounts& counts() const = 0;
  virtual std::uint64_t held_bytes() const = 0;
};

/// Learns once of each change in the member's life. After a failure, production exits and the simulator crashes the
/// member.
class Supervisor {
 public:
  virtual ~Supervisor() = default;
  /// The member serves clients.
  virtual void member_ready() {}
  virtual void member_failed(const StorageError& error) = 0;
  /// A majority has another state. Each later start must know that.
  virtual void member_outvoted() {}
  /// The member was removed from its cluster. It may finish its pending replies, and is not started again.
  virtual void member_removed() = 0;
};

class Logger {
 public:
  virtual ~Logger() = default;
  virtual void log(const std::vector<LogLine>& lines) = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_EXECUTORS_H_
