// A simulated client that competes for a lock or for leadership, as etcd's clients do it: with a session (a lease that
// is kept alive), a key of its own under a common prefix, and a watch of the key before its own. The client that
// created the first key under the prefix holds the lock. It acts only by actions, through its own client, watcher and
// lease client, so a written-down run reaches the same conclusions from their answers.
// Half of its attempts use the Lock and Election services instead, for the same prefixes.
// Source: the protocol of etcd's clientv3/concurrency (Mutex, Election).
#ifndef METASTORE_SIM_CLIENTS_LOCK_CLIENT_H_
#define METASTORE_SIM_CLIENTS_LOCK_CLIENT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/clients/client.h"
#include "sim/clients/lease_client.h"
#include "sim/clients/lock_caller.h"
#include "sim/clients/watcher.h"
#include "sim/plan/action.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"
#include "sim/world/world.h"

namespace metastore::sim {

struct LockClientCounts {
  std::uint64_t taken_at_once = 0;
  std::uint64_t taken_after_waiting = 0;
  std::uint64_t found_gone = 0;  ///< No key was before its own any more, but its own key had been deleted.
  std::uint64_t proclaimed = 0;
};

class LockClient final : private port::Task {
 public:
  struct Hands {
    Client& client;
    Watcher& watcher;
    LeaseClient& lease_client;
    std::uint64_t watcher_id = 0;
    std::uint64_t lease_client_id = 0;
  };

  LockClient(Stage& stage, ClientTransports& transports, const Hands& hands, std::uint64_t id);

  /// Called by its client.
  void on_answer(const Operation& operation);
  /// Called by its watcher and its caller: an event has arrived, or the stream has ended.
  void on_news();
  void perform(const CallLockService& call) { caller_.perform(call); }
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  /// What it does or waits for.
  enum class Step : std::uint8_t {
    resting,
    granting,
    entering,
    looking,
    waiting,
    confirming,
    holding,
    proclaiming,
    leaving,
    asking_who_leads,
    observing,
    calling,
  };

  // Conclusions from the answers, in drawn and in scripted runs.
  void learn_entry(const Operation& operation, const Txn& txn);
  void learn_look(const Operation& operation, const Get& get);
  void learn_own(const Operation& operation);
  void claim(const Operation& operation);
  void forget_key();

  // Drawn decisions.
  void run() override;
  void go_on();
  void begin();
  void enter();
  void look();
  void wait();
  void confirm();
  void hold();
  void leave();
  void observe();
  void call(CallLockService::Kind kind, const std::string& name, bool is_late = false);
  void call_next();
  void end_session();
  void keep();
  void ask(Request request, Step step);
  template <typename Kind>
  void decide(const Kind& kind);
  void turn_within(Duration longest);
  bool is_at_work() const;

  Stage& stage_;
  ClientTransports& transports_;
  ClientTransport* transport_;
  const Hands hands_;
  const std::uint64_t id_;
  Prng prng_;
  Calling<&LockClient::keep> keeping_{*this};
  Calling<&LockClient::on_news> call_ended_{*this};
  LockCaller caller_{stage_, transports_, call_ended_};
  Timer turn_;
  Timer keeping_timer_;
  LockClientCounts counts_;

  std::string prefix_;
  std::string key_;                   ///< Its own key while it exists, otherwise "".
  std::int64_t create_revision_ = 0;  ///< Of its key.
  bool is_first_ = false;             ///< No other key was before its own when it checked.
  bool holds_ = false;
  bool has_waited_ = false;
  std::string blocker_;  ///< The key before its own; "" if it knows of none.

  Step step_ = Step::resting;
  const Operation* answered_ = nullptr;
  std::int64_t session_ = 0;  ///< Its lease; 0 if none.
  std::int64_t sessions_ = 0;
  std::int64_t ttl_seconds_ = 0;
  bool is_silent_ = false;          ///< It renews no lease.
  std::int64_t seen_revision_ = 0;  ///< From its last answer.
  std::string wanted_key_;
  Instant until_;  ///< Until when it holds, waits or observes.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_LOCK_CLIENT_H_
