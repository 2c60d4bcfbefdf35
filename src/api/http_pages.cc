#include "api/http_pages.h"

#include <algorithm>
#include <utility>

#include "api/client_connection.h"
#include "api/http_access.h"
#include "api/web_socket.h"

namespace metastore::api {

void HttpPages::receive(BytesView bytes, Instant now) {
  http1_.receive(bytes);
  begin_turn(now);
}

void HttpPages::begin_turn(Instant now) {
  while (auto request = http1_.next()) {
    unfinished_since_.reset();
    has_asked_ = true;
    answer(std::move(*request), now);
  }
  if (call_) call_->send_requests();
  if (!http1_.request_unfinished()) {
    unfinished_since_.reset();
  } else if (!unfinished_since_) {
    unfinished_since_ = now;
  }
}

bool HttpPages::write_to(std::string& out, std::uint64_t bytes_max) {
  if (call_) call_->write(std::min(bytes_max, options_.limits.connection_write_bytes));
  if (!http1_.request_open()) call_.reset();
  http1_.write_to(out);
  return true;
}

bool HttpPages::is_backed_up(bool) const {
  // A frame of a WebSocket is read only once all of it has arrived.
  const std::uint64_t frame_bytes = http1_.is_web_socket() ? options_.body_bytes_max() : 0;
  return http1_.waiting_bytes() > options_.limits.connection_send_bytes_max + frame_bytes;
}

void HttpPages::answer(HttpRequest request, Instant now) {
  if (connection_.admission() == Admission::pages) return answer_page(request);
  if (!connection_.is_encrypted()) {
    if (const auto refusal = refuse_host(request, options_)) return respond(*refusal);
  }
  http1_.add_headers(cors_headers(request, options_));
  if (request.method == "OPTIONS") return respond({});
  const bool is_json = options_.serves_json && is_json_path(request.target);
  if (!is_json && !request.target.starts_with(keys_path)) return answer_page(request);
  if (const auto refusal = refuse_origin(request, options_)) return respond(*refusal);
  is_json ? call_json(request, now) : call_keys(request, now);
}

void HttpPages::call_json(HttpRequest& request, Instant now) {
  const auto method = find_json_method(request);
  if (!method) return respond(json_error(method.error()));
  if (is_web_socket_request(request)) {
    const HttpResponse handshake = web_socket_handshake(request);
    if (handshake.status != 101) return respond(handshake);
    http1_.begin_response(handshake);
  }
  call_.emplace(options_, calls_, http1_, connection_, JsonCall(method.value(), std::move(request.body)));
  call_->begin(request, now);
}

void HttpPages::call_keys(const HttpRequest& request, Instant now) {
  auto parsed = parse_key_request(request);
  if (!parsed) return respond(KeyCall::error_response(parsed.error()));
  call_.emplace(options_, calls_, http1_, connection_, KeyCall(std::move(parsed).value(), request.body));
  call_->begin(request, now);
}

void HttpPages::answer_page(const HttpRequest& request) {
  check_ = HealthCheck::begin(request.target, facts_);
  const std::string_view path = path_of(request.target);
  const bool is_version = path == "/version" && connection_.admission() != Admission::pages;
  const bool is_metrics = path == "/metrics";
  if (!check_.has_value() && !is_version && !is_metrics) return respond(not_found());
  if (request.method != "GET" && request.method != "HEAD") return respond(method_not_allowed());
  if (is_version) return respond(version_response(facts_.versions()));
  if (is_metrics) {
    respond(metrics_response(facts_.metrics()));
    ++counts_.metrics;
    return;
  }
  continue_check();
}

void HttpPages::respond(const HttpResponse& response) {
  check_.reset();
  http1_.respond(response);
  connection_.flush_soon();
}

void HttpPages::continue_check() {
  if (const auto probe = check_->next_probe()) {
    probe_ = calls_.probe(*probe, *this);
    return;
  }
  check_->count(counts_.health);
  respond(check_->response());
}

void HttpPages::finish(port::CallTag, std::optional<ErrorCode> error) {
  check_->on_answer(error.has_value() ? std::optional(text(*error)) : std::nullopt);
  continue_check();
}

void HttpPages::close() {
  if (call_) call_->cancel();
  if (!check_.has_value()) return;
  calls_.cancel(probe_);
  check_.reset();
}

}  // namespace metastore::api
