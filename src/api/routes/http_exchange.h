// One HTTP request and its response, whichever version of HTTP carries them. Metrics and versions are answered at once.
// A health page reads a key as a client would, through the table of calls. Requests under /v3/ and /keys/ become an
// HttpCall.
#ifndef METASTORE_API_ROUTES_HTTP_EXCHANGE_H_
#define METASTORE_API_ROUTES_HTTP_EXCHANGE_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "api/calls/call_table.h"
#include "api/calls/session_options.h"
#include "api/http/http_message.h"
#include "api/routes/health.h"
#include "api/routes/http_call.h"
#include "api/routes/page_call.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/host/port/call_sink.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

/// Pages served since the start, over all connections.
struct PageCounts {
  HealthCounts health;
  std::uint64_t metrics = 0;
};

/// What the requests of one connection use. All of it outlives them.
struct ConnectionContext {
  const SessionOptions& options;
  const port::MemberFacts& facts;
  PageCounts& counts;
  CallTable& calls;
  port::Task& flush;  ///< To be run when there is something to write.
  Account& account;
  Admission admission;
  bool is_encrypted;
  port::Credentials client;  ///< What the connection itself tells of its callers.
};

class HttpExchange final : public port::CallSink {
 public:
  /// `on_ready` runs when there is more to do for send_requests() or take_response(). It must not call them.
  HttpExchange(const ConnectionContext& context, port::Task& on_ready) : context_(context), on_ready_(on_ready) {}
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  /// `is_open`: more of its body follows.
  void begin(HttpRequest request, Instant now, bool is_open = false);
  /// See HttpCall, for all three.
  bool wants_requests() const { return call_ && call_->wants_requests(); }
  void add_requests(std::optional<std::string> messages, bool is_last = false) {
    call_->add_requests(std::move(messages), is_last);
  }
  void send_requests();
  /// What is ready of the response, with about `bytes_max` of its body.
  ResponseParts take_response(std::uint64_t bytes_max);
  /// The client has gone.
  void cancel();

  std::uint64_t unsent_bytes() const { return call_ ? call_->unsent_bytes() : 0; }
  std::uint64_t held_bytes() const { return call_ ? call_->held_bytes() : 0; }
  void check(Recount& recount) const {
    if (call_) call_->check(recount);
  }

 private:
  void send(port::CallTag, std::optional<std::uint64_t>, std::span<Bytes>) override {}
  /// A probe of the health check has ended.
  void finish(port::CallTag call, std::optional<ErrorCode> error, BytesView) override;

  void answer_page(const HttpRequest& request);
  void call_accounting(const HttpRequest& request);
  void call_json(HttpRequest& request, Instant now, bool is_open);
  void call_keys(const HttpRequest& request, Instant now);
  void call(HttpCall::Format format, const HttpRequest& request, Instant now);
  /// A page is built whole, and only while its pool has room.
  bool refuses_page();
  void respond(HttpResponse response);
  /// Sends the health check's next probe, or its result.
  void continue_check();

  const ConnectionContext& context_;
  port::Task& on_ready_;
  std::string access_headers_;
  std::optional<HealthCheck> check_;
  RequestId probe_;
  std::optional<HttpCall> call_;
  std::optional<PageCall> page_;
  ResponseParts response_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_HTTP_EXCHANGE_H_
