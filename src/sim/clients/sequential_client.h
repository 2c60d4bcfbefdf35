// The only client of a scenario with `sequential=1`. It sends any request as any user, and reports when an action has
// completed. Only the calls of actions that are marked `later` overlap with others. It checks nothing, because the
// oracles of a replay check the members.
#ifndef METASTORE_SIM_CLIENTS_SEQUENTIAL_CLIENT_H_
#define METASTORE_SIM_CLIENTS_SEQUENTIAL_CLIENT_H_

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/client.h"
#include "sim/cluster/machine.h"

namespace metastore::sim {

class SequentialClient {
 public:
  SequentialClient(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines,
                   port::Task& completed)
      : stage_(stage), transports_(transports), machines_(machines), completed_(completed) {}

  /// Returns false for an action on machines or the network, which the caller must then perform. In both cases,
  /// `completed` runs once the action has had its effect and all calls have ended, unless `is_later`.
  /// Requires: `completed` is not due for the former action.
  bool perform(const ActionKind& action, bool is_later);
  /// The result of the last action, for a transcript.
  const std::string& result() const { return result_; }

 private:
  struct Stream final : port::Task {
    void run() override;
    std::optional<ClientCall> call;
    bool is_reading = true;
  };

  struct Unary final : port::Task {
    explicit Unary(SequentialClient& of) : client(of) {}
    void run() override { client.on_response(*this); }
    SequentialClient& client;
    Operation* operation = nullptr;  ///< If the call is a request of the history.
    std::uint64_t login = 0;         ///< If the call is a login: the number of its token.
    std::optional<ClientCall> call;
    Timer timeout;
  };

  /// Leaves `call` empty if the member is down.
  void open(std::optional<ClientCall>& call, std::uint64_t member, kv::Method method, const Caller& caller,
            const CallTerms& terms, port::Task& news);
  /// Null if the member is down.
  Unary* ask(std::uint64_t member, kv::Method method, const std::string& message, const Caller& caller,
             Duration patience);
  void send(std::uint64_t watcher, const std::string& message);
  void on_response(Unary& unary);
  void await_members();
  /// Whether no member is starting or stopping. Without a quorum, no start can complete.
  bool are_members_steady() const;
  /// Waits for the open calls. Then it leaves time for followers to apply a write, and for watchers to get it.
  void complete();

  Stage& stage_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  port::Task& completed_;
  Calling<&SequentialClient::await_members> awaiting_{*this};
  std::list<Unary> calls_;
  bool awaits_calls_ = false;
  Instant awaits_until_;
  std::string result_;
  std::map<std::uint64_t, Stream> watchers_;
  Stream renewal_;
  std::map<std::uint64_t, std::string> tokens_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_SEQUENTIAL_CLIENT_H_
