// All calls of clients that have not ended, each with the sink that takes its answer. The table hands requests to the
// replica and its answers to the sinks; it knows neither protocols nor connections.
#ifndef METASTORE_API_CALLS_CALL_TABLE_H_
#define METASTORE_API_CALLS_CALL_TABLE_H_

#include <absl/container/btree_map.h>

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "api/accounting/ledger.h"
#include "api/calls/block_queue.h"
#include "api/calls/call_context.h"
#include "api/calls/call_counts.h"
#include "api/calls/log_queue.h"
#include "api/calls/memory_budget.h"
#include "api/calls/session_options.h"
#include "api/calls/store_messages.h"
#include "api/grpc/grpc.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/time.h"
#include "core/host/port/call_sink.h"
#include "core/host/port/credentials.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"
#include "core/kv/method.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"

namespace metastore::api {

/// A call that begins.
struct CallStart {
  RequestId id;
  kv::Method method = kv::Method::range;
  const CallContext& context;
  port::CallSink& sink;
  port::CallTag tag;
  Account* account = nullptr;  ///< Of its connection.
};

/// Invariants:
/// 1. Calls begin in the order of their ids, without a gap.
/// 2. Each ends once: by finish() of its sink or by cancel().
class CallTable final : private port::Task {
 public:
  /// All arguments outlive the table.
  CallTable(const Limits& limits, port::Loop& loop, port::Inbox& inbox, const port::MemberFacts& facts,
            MemoryBudget& budget)
      : limits_(limits), loop_(loop), inbox_(inbox), facts_(facts), budget_(budget), ledger_(loop.now()) {}
  ~CallTable() { loop_.cancel(*this); }
  CallTable(const CallTable&) = delete;
  CallTable& operator=(const CallTable&) = delete;

  RequestIds& ids() { return ids_; }
  bool empty() const { return unary_.empty() && streams_.empty(); }
  const CallCounts& counts() const { return counts_; }
  /// Reading it brings it up to date.
  Ledger& ledger() const { return ledger_; }
  /// For the accounting: the client of a stream, and what it has not taken yet. Both are empty if it is not open.
  std::pair<BytesView, std::uint64_t> backlog_of(RequestId stream) const;
  /// Unary calls that take longer than `slow` get a warning, ten a second at most. With `logs_all` there is no such
  /// cap, and the other unary calls get a debug line.
  void log_calls(port::Logger& log, Duration slow, bool logs_all) {
    log_ = &log;
    slow_ = slow;
    logs_all_ = logs_all;
  }

  /// A unary call and the size of its request. submit() follows, even if the call is canceled before.
  void begin(const CallStart& start, std::uint64_t request_bytes);
  /// Hands the request to the replica. False if it is refused: the call ends in the next answer_refused(), because the
  /// client may have canceled it in the bytes that brought it.
  bool submit(RequestId id, Bytes request, const port::Credentials& credentials);
  void answer_refused();
  /// The replica has had a turn, so a leader may be known.
  void on_turn() {
    if (!held_.empty() && facts_.has_leader()) loop_.run_soon(*this);
  }
  /// Hands on the large requests whose turn has come.
  void post_large();
  bool can_post_large() const { return large_.can_take(); }
  /// Only the response to this request is still to come. That may take as long as its client takes to read.
  void on_executed(RequestId id);
  void on_work(const Work& work);

  /// A request for one of the member's own pages. It is not counted among the clients' calls.
  RequestId probe(StoreRequest request, const port::Credentials& credentials, port::CallSink& sink);

  void begin_stream(const CallStart& start);
  /// These do nothing once the stream has ended.
  void open_stream(RequestId id, const port::Credentials& credentials);
  void send_request(StreamRequest request);
  void end_requests(const StreamRequestsEnded& end);
  /// The requests of backups wait for post_backups(), so that the gateway can first end a stalled backup.
  bool has_new_backups() const { return !backup_requests_.empty(); }
  void post_backups();
  /// The connections of the open backups, and their tags there.
  std::vector<std::pair<std::uint64_t, port::CallTag>> backups() const;
  /// When the last Snapshot call has succeeded.
  std::optional<Instant> backed_up_at() const { return backed_up_at_; }
  /// The client has taken a part of an answer.
  void on_drained(const StreamDrained& event);
  /// While the member sends its clients away, their waiting unary calls end. New calls are refused, except Status and
  /// keep-alives. Open streams and local work continue.
  void send_away(bool is_away);
  /// While its watches are stale too, the streams that wait for events end.
  void set_stale(bool is_stale);
  /// To be called before accounts are destroyed whose calls have not ended.
  void drop_waiting() { large_.clear(); }
  bool sends_away(const Account& client) const { return is_away_ && !client.is_local; }
  /// The client no longer wants an answer.
  void cancel(RequestId id, StatusCode status = StatusCode::canceled);

  /// Requires: each reply is the only one to a request that was submitted here.
  void reply(std::vector<Reply> replies);
  /// The status of a call that ends now with `error`.
  GrpcStatus status_for(ErrorCode error, BytesView detail) const;
  void stream(std::vector<Chunk> chunks, const std::vector<StreamEnd>& ends);
  void check(Recount& recount) const;

 private:
  struct Call {
    port::CallSink* sink = nullptr;  ///< Null once the call is canceled.
    port::CallTag tag = {};
    Account* account = nullptr;  ///< Null once the call is canceled, and for probes.
    kv::Method method = kv::Method::range;
    bool require_leader = false;
    bool is_counted = true;
    bool is_submitted = false;
    bool is_open = false;   ///< A stream that the replica knows.
    bool is_ended = false;  ///< It keeps its place until those before it have ended.
    Instant deadline = {};
    Instant began = {};
    std::uint64_t charged_bytes = 0;   ///< In the budget, while the replica has the request.
    std::uint64_t log_turn = 0;        ///< Of a large request, until it is executed. It waits while nothing is charged.
    std::uint64_t unsent_bytes = 0;    ///< Of a stream.
    std::uint64_t withheld_bytes = 0;  ///< Drained, and not reported yet.
    // For the ledger.
    std::optional<port::Awaited> awaited = {};  ///< Set when `read` is dropped.
    Bytes read = {};                            ///< The request, if it may be a read.
    std::uint32_t received_bytes = 0;
    std::uint64_t sent_bytes = 0;
    Label client = {};
    Label prefix = {};
    Bytes logged = {};  ///< See part_to_log().
  };

  /// A unary call that requires a leader, during an election. The replica itself holds such streams.
  struct Held {
    ClientRequest request;
    port::Credentials credentials;
    Instant until;
  };

  /// Submits or refuses the held calls.
  void run() override;
  void hold(Held held);
  Call& add(const CallStart& start, bool is_counted);
  /// Requires: the unary call has not been removed.
  Call& unary(RequestId id);
  Call take_unary(RequestId id);
  /// The stream that a chunk belongs to: the first one makes a stream of a unary call. Null if it was canceled.
  Call* find_stream(const Chunk& chunk);
  void charge(Call& call, std::uint64_t bytes) { budget_.on_submitted(call.charged_bytes = bytes); }
  void release(Call& call);
  void post_to_stream(RequestId id, const Call& stream, Event event);
  void refuse(RequestId id, ErrorCode error) { refused_.push_back({id, error}); }
  /// Ends the stream in the next answer_refused(), if it must go to another member.
  bool turns_away(RequestId id, const Call& stream);
  static void finish(const Call& call, std::optional<ErrorCode> error, BytesView detail = {}) {
    call.sink->finish(call.tag, error, detail);
  }
  /// `events`: for a watch, the parts from the first event on.
  void on_sent(Call& call, std::uint64_t messages, std::uint64_t bytes, std::span<const Bytes> events);
  void on_end(const Call& call, StatusCode status);
  void log_call(const Call& call, Instant now);
  void log_refusal(const Call& call, ErrorCode error, BytesView detail);
  void add_to_ledger(const Call& call, StatusCode status, Instant now);
  static port::Awaited awaited_by(const Call& call);

  const Limits& limits_;
  port::Loop& loop_;
  port::Inbox& inbox_;
  const port::MemberFacts& facts_;
  MemoryBudget& budget_;
  RequestIds ids_;
  CallCounts counts_;
  mutable Ledger ledger_;
  port::Logger* log_ = nullptr;
  Duration slow_ = Duration::max();
  bool logs_all_ = false;
  Instant warns_again_at_ = Instant::from_nanoseconds(0);
  int warnings_left_ = 0;
  /// Unary calls by id, from `unary_first_` on: they end in nearly the order in which they begin.
  BlockQueue<Call> unary_;
  RequestId unary_first_{1};
  /// Streams, and unary calls that are answered in chunks.
  absl::btree_map<RequestId, Call> streams_;
  std::vector<Reply> refused_;
  std::vector<StreamEnd> refused_streams_;
  bool is_away_ = false;
  bool is_stale_ = false;
  std::vector<Held> held_;
  Instant held_until_ = Instant::never();  ///< The earliest of them.
  LogQueue large_{budget_};
  std::vector<std::pair<RequestId, Event>> backup_requests_;
  std::optional<Instant> backed_up_at_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_CALL_TABLE_H_
