// One simulated client. It pauses, sends one request, waits for the answer or gives up, and records the result. The
// surveyor is a client too: it reads the revisions that no reply explains, so that the oracles learn the outcome of
// requests that were not answered.
#ifndef METASTORE_SIM_CLIENTS_CLIENT_H_
#define METASTORE_SIM_CLIENTS_CLIENT_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/clients/workload.h"
#include "sim/history/history.h"
#include "sim/oracles/liveness/promptness_observer.h"
#include "sim/oracles/liveness/silence.h"
#include "sim/oracles/suite/oracles.h"
#include "sim/plan/action.h"
#include "sim/plan/plan.h"
#include "sim/transport/client_call.h"
#include "sim/world/calling.h"
#include "sim/world/trace_log.h"
#include "sim/world/world.h"

namespace metastore::sim {

class LockClient;
class ClientTransport;
class ClientTransports;

/// What all clients of a run share.
struct Stage {
  const Plan& plan;
  World& world;
  History& history;
  Workload& workload;
  Oracles& oracles;
  TraceLog& trace;
  ActionLog& actions;
  std::uint64_t operations_left = 0;
  std::uint64_t work = 0;               ///< See Plan::work_max.
  std::uint64_t revisions_watched = 0;  ///< How often an event has moved a watch to a later revision.
  /// The workload has ended. The surveyor now reads what is still unknown, and the newest revision.
  bool is_final = false;
  Instant final_since = {};
  /// How long all leases that may end must be left alone until they have ended. Later requests may renew them, but do
  /// not extend this time, because liveness/quorum-serves sets its bound when the faults end.
  Duration silence = {};
  bool writes_on = false;                                ///< The writer goes on writing after its first success.
  Duration write_pause_max = Duration::milliseconds(1);  ///< Between those writes.
  /// When the first write or linearizable read that was sent since then was answered.
  std::optional<Instant> answered_at = {};
};

class Client {
 public:
  /// A worker sends the drawn requests. A surveyor reads unexplained revisions. Once the workload has ended, the
  /// auditor asks for every lease until those that may end have ended, and the writer writes until one write is
  /// acknowledged. A hand sends what another object decides.
  enum class Role : std::uint8_t { worker, surveyor, auditor, writer, hand };

  Client(Stage& stage, ClientTransports& transports, Role role, std::uint64_t id);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  std::uint64_t id() const { return id_; }
  bool is_idle() const { return operation_ == nullptr && waiting_.empty(); }
  /// The workload has ended. Requires: this is the writer, and it has no request under way.
  void start();
  /// How many writes of the writer were acknowledged.
  std::uint64_t written() const { return written_; }
  /// The surveyor has read the newest revision since the workload ended.
  bool has_concluded() const {
    return has_concluded_ && stage_.history.settled_revision() == stage_.history.newest_revision();
  }
  /// How many of the known leases the auditor need not ask for again.
  std::size_t audited() const { return audited_; }
  /// Sends the request as soon as it can, unless its patience runs out first. Requires: this client acts only by
  /// actions.
  void perform(const Ask& ask);
  void report_to(LockClient& lock_client) { lock_client_ = &lock_client; }
  /// Gives up its request, and sends no more.
  void stop();
  /// The machine that has its request; 0: none.
  std::uint64_t asked_machine() const;
  /// Checks that the gateway passes the request and the response on. `member`: see Machine::serving().
  void check_promptness(const PromptnessObserver* member, Duration bound);

 private:
  bool is_told() const { return role_ == Role::hand || (role_ == Role::worker && stage_.plan.is_scripted); }
  void pause();
  void pause_for(Duration longest);
  void ask();
  void ask_as_told();
  void begin(Request request, Duration patience);
  /// Takes the answer, or gives up.
  void finish();
  void record(Operation& operation);
  std::optional<Request> next_request();
  std::optional<Request> next_survey();
  std::optional<Request> next_audit();
  std::optional<Request> next_write() const;
  void learn(const Operation& operation);

  Stage& stage_;
  ClientTransports& transports_;
  ClientTransport* transport_;  ///< To the member that it asks.
  Role role_;
  std::uint64_t id_;
  Prng prng_;
  Calling<&Client::ask> turn_{*this};
  Calling<&Client::finish> finishing_{*this};
  Timer turn_timer_;
  Timer patience_timer_;
  struct Waiting {
    Ask ask;
    Instant until;
  };
  std::deque<Waiting> waiting_;        ///< Requests that it was told to send.
  LockClient* lock_client_ = nullptr;  ///< The lock client that gets the answers, if any.
  Operation* operation_ = nullptr;
  std::optional<ClientCall> call_;
  Silence silence_;
  /// The gap that the surveyor found last. It reads a gap only if it still exists at the next check.
  std::int64_t gap_ = 0;
  bool has_concluded_ = false;
  std::size_t audited_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t final_errors_ = 0;  ///< In a row, since the final phase began.
  bool has_been_silent_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_CLIENT_H_
