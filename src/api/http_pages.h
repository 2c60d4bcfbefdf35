// Routes the requests of one HTTP/1.1 connection. Metrics and versions are answered at once. A health page reads a key
// as a client would, through the table of calls. Requests under /v3/ and /keys/ become an HttpCall.
#ifndef METASTORE_API_HTTP_PAGES_H_
#define METASTORE_API_HTTP_PAGES_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "api/call_table.h"
#include "api/health.h"
#include "api/http1_session.h"
#include "api/http_call.h"
#include "api/session_options.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/host/port/call_sink.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

class ClientConnection;

/// Pages served since the start, over all connections.
struct PageCounts {
  HealthCounts health;
  std::uint64_t metrics = 0;
};

class HttpPages final : public port::CallSink {
 public:
  /// All references outlive this; `connection` is notified when there is something to write.
  HttpPages(const SessionOptions& options, const port::MemberFacts& facts, PageCounts& counts, CallTable& calls,
            ClientConnection& connection)
      : http1_(options), options_(options), facts_(facts), counts_(counts), calls_(calls), connection_(connection) {}
  HttpPages(const HttpPages&) = delete;
  HttpPages& operator=(const HttpPages&) = delete;

  void reject(int status, std::string_view reason) { http1_.reject(status, reason); }
  void receive(BytesView bytes, Instant now);
  /// Goes on with requests that were sent ahead.
  void begin_turn(Instant now);
  void submit_waiting() {}
  std::uint64_t requests_taken() const { return 0; }
  bool has_waiting() const { return false; }
  bool has_asked() const { return has_asked_; }

  /// Appends about `bytes_max`. What is written is always a reply.
  bool write_to(std::string& out, std::uint64_t bytes_max);
  std::uint64_t unsent_reply_bytes() const { return call_ ? call_->unsent_bytes() : 0; }
  std::uint64_t held_bytes() const { return http1_.held_bytes() + (call_ ? call_->held_bytes() : 0); }
  bool is_backed_up(bool) const;
  std::optional<Instant> unfinished_since() const { return unfinished_since_; }
  /// HTTP/1.1 has no pings.
  bool send_ping() { return false; }

  void begin_shutdown() { http1_.begin_shutdown(); }
  void end_shutdown() {}
  bool is_announcing_shutdown() const { return false; }
  bool is_finished() const { return http1_.is_finished(); }
  bool is_idle() const { return !http1_.request_open(); }
  void close();

 private:
  void send(port::CallTag, std::optional<std::uint64_t>, std::span<Bytes>) override {}
  /// A probe of the health check has ended.
  void finish(port::CallTag call, std::optional<ErrorCode> error) override;

  void answer(HttpRequest request, Instant now);
  void answer_page(const HttpRequest& request);
  void call_json(HttpRequest& request, Instant now);
  void call_keys(const HttpRequest& request, Instant now);
  void respond(const HttpResponse& response);
  /// Sends the health check's next probe, or its result.
  void continue_check();

  Http1Session http1_;
  const SessionOptions& options_;
  const port::MemberFacts& facts_;
  PageCounts& counts_;
  CallTable& calls_;
  ClientConnection& connection_;
  std::optional<HealthCheck> check_;  ///< Of the open request.
  RequestId probe_;
  std::optional<HttpCall> call_;             ///< Of the open request.
  std::optional<Instant> unfinished_since_;  ///< A request has arrived in part.
  bool has_asked_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_PAGES_H_
