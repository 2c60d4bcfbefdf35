// Serves Lock and Election. It stands between the clients and the replica, takes out the calls of these two services,
// and passes everything else on. Each step of a call's recipe is an ordinary request with the caller's credentials, so
// the services have no rights and no replicated state of their own.
#ifndef METASTORE_API_LOCKS_LOCK_SERVICE_H_
#define METASTORE_API_LOCKS_LOCK_SERVICE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/locks/lock_recipes.h"
#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/host/port/credentials.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

/// The ids of steps lie above those of the clients' calls.
inline constexpr RequestId first_recipe_step{std::uint64_t{1} << 62};

/// Invariants:
/// 1. A call has at most one step under way.
/// 2. A call that has ended for its caller stays until its unary step is answered and its clean-up is done. Steps
///    therefore have no deadline but the replica's own.
/// 3. The clean-up of a failed call begins after the caller was told, so a caller that still waits has its key.
class LockService final : public port::Inbox, public port::ClientExecutor, private port::Task {
 public:
  /// `loop`, `store` and `facts` outlive this.
  LockService(const Limits& limits, port::Loop& loop, port::Inbox& store, const port::MemberFacts& facts)
      : limits_(limits), loop_(loop), store_(store), facts_(facts) {}
  ~LockService() override { loop_.cancel(*this); }
  /// Must be called before the first call is posted.
  void answer_to(port::ClientExecutor& clients) { clients_ = &clients; }
  /// Where refusals by a limit are reported.
  void log_to(port::Logger& log) { log_ = &log; }

  void post(Event event) override { post_call(std::move(event), {}); }
  void post_call(Event event, const port::Credentials& credentials) override;
  void storage_failed(const port::StorageError& error) override { store_.storage_failed(error); }

  void serve() override { clients_->serve(); }
  void send_away(bool is_away) override { clients_->send_away(is_away); }
  void set_stale(bool is_stale) override { clients_->set_stale(is_stale); }
  void on_turn(const port::Capacity& capacity) override { clients_->on_turn(capacity); }
  void reply(std::vector<Reply> replies) override;
  void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) override;

  /// Of all calls, as limits.lock_calls_bytes_max counts them.
  std::uint64_t held_bytes() const { return held_bytes_; }

 private:
  struct Call {
    StreamOpened opened;
    port::Credentials credentials;
    std::uint64_t held_bytes = 0;
    std::optional<Recipe> recipe = {};   ///< Once the request has arrived.
    std::optional<RequestId> step = {};  ///< Under way.
    bool is_watching = false;            ///< The step is a stream.
    std::string arriving = {};           ///< The chunks of one message of the step.
    std::uint64_t message_bytes = 0;
    /// They wait while `responses` do. Each has the bytes for which its watch has had no credit yet.
    std::deque<std::pair<StoreAnswer, std::uint64_t>> answers = {};
    std::deque<Bytes> responses = {};  ///< They wait for credit.
    std::uint64_t undrained_bytes = 0;
    bool has_ended = false;  ///< For the caller.
    bool has_succeeded = false;
    bool is_error_queued = false;  ///< In `ends_`.
    int clean_ups = 0;
    Bytes detail = {};  ///< Of the last step's error.
  };

  /// Ends overdue calls, and hands the responses to the clients.
  void run() override;

  void open(const StreamOpened& opened, const port::Credentials& credentials);
  void on_caller_event(Call& call, const Event& event);
  void on_request(Call& call, BytesView request);
  void on_chunk(Call& call, const Chunk& chunk);
  void on_step_end(Call& call, StoreAnswer answer);
  /// Does all that can be done for the call now. This may destroy it.
  void advance(Call& call);
  void follow(Call& call, RecipeStep step);
  void begin_step(Call& call, std::vector<StoreRequest> requests);
  void forget_step(Call& call);
  void close_watch(Call& call);
  void send_responses(Call& call);
  void end(Call& call, std::optional<ErrorCode> error);
  /// Requires: the call has ended. This may destroy it.
  void clean_up(Call& call);
  /// False if the limit is exceeded: then the call has ended.
  bool hold(Call& call, std::uint64_t bytes);
  /// Null if the step was closed.
  Call* call_of_step(RequestId step);

  const Limits limits_;
  port::Loop& loop_;
  port::Inbox& store_;
  const port::MemberFacts& facts_;
  port::ClientExecutor* clients_ = nullptr;
  port::Logger* log_ = nullptr;
  std::map<RequestId, Call> calls_;
  std::map<RequestId, Call*> steps_;
  std::set<std::pair<Instant, RequestId>> deadlines_;
  RequestId next_step_ = first_recipe_step;
  std::uint64_t held_bytes_ = 0;
  std::vector<Chunk> chunks_;
  std::vector<StreamEnd> ends_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_LOCKS_LOCK_SERVICE_H_
