#include "api/routes/http_call.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/calls/recount.h"
#include "api/grpc/rpc.h"
#include "api/http/query.h"
#include "api/http/web_socket.h"
#include "api/routes/http_access.h"

namespace metastore::api {

HttpCall::HttpCall(const SessionOptions& options, CallTable& calls, Account& account, ResponseParts& out,
                   port::Task& on_ready, Format format)
    : options_(options),
      calls_(calls),
      account_(account),
      out_(out),
      on_ready_(on_ready),
      format_(std::move(format)),
      method_(visit([](const auto& one) { return one.method(); }, format_)),
      rpc_(rpc_type(method_)) {}

void HttpCall::begin(const HttpRequest& request, const port::Credentials& client, Instant now) {
  context_.credentials = client;
  if (const auto header = request.header("grpc-timeout")) {
    const auto timeout = parse_timeout(*header);
    if (!timeout) return fail({StatusCode::invalid_argument, "invalid grpc-timeout: " + std::string(*header)});
    if (timeout.value() < Duration::max()) context_.deadline = now + timeout.value();
  }
  context_.require_leader = request.header("grpc-metadata-hasleader") == "true";
  if (!can_use_certificate(request, options_)) context_.credentials.common_name.clear();
  const std::string_view authorization =
      request.header("authorization").value_or(web_socket_token(request).value_or(""));
  // Not for the gateway: a browser would add a remembered password to the POST of any page.
  if (!holds_alternative<KeyCall>(format_) || !is_basic(authorization)) {
    context_.credentials.token = bare_token(request.header("grpc-metadata-token").value_or(authorization));
    return;
  }
  const auto login = basic_login(authorization);
  if (!login) return fail(login.error());
  phase_ = Phase::authenticating;
  context_.credentials.user = login.value().user;
  call_unary(authenticate_request(context_.credentials.user, login.value().password));
}

void HttpCall::call_unary(StoreRequest request) {
  id_ = calls_.ids().take();
  calls_.begin({*id_, request.method, context_, *this, {}, &account_}, request.message.size());
  // A refused call is answered when the connection is flushed.
  if (!calls_.submit(*id_, std::move(request.message), context_.credentials)) on_ready_.run();
}

std::optional<Bytes> HttpCall::take_request() {
  auto request = visit([](auto& format) { return format.take_request(); }, format_);
  if (request && request.value().size() <= options_.message_bytes_max()) return std::move(request).value();
  GrpcStatus status =
      request ? message_too_large(request.value().size(), options_.message_bytes_max()) : request.error();
  if (request) status.http_status = 413;
  fail(std::move(status));
  return std::nullopt;
}

bool HttpCall::wants_requests() const { return is_open_ && !status_ && !get_as<JsonCall>(format_).has_requests(); }

void HttpCall::add_requests(std::optional<std::string> messages, bool is_last) {
  if (!messages)
    return fail({StatusCode::resource_exhausted,
                 "metastore: a request is too large, or too many wait while the responses are unread"});
  JsonCall& json = get_as<JsonCall>(format_);
  if (phase_ == Phase::asking) json.set_requests(std::move(*messages));
  is_open_ = !is_last;
  if (is_last && !json.has_requests() && std::exchange(phase_, Phase::asked) == Phase::asking)
    calls_.end_requests({*id_});
}

void HttpCall::send_requests() {
  if (status_ || wants_requests()) return;
  JsonCall* const json = get_if<JsonCall>(&format_);
  for (std::uint64_t share = options_.limits.turn_requests; phase_ == Phase::asking && !status_; --share) {
    // The next write runs this function again.
    if (unsent_bytes_ > 0 && !account_.has_room_for_answers()) return;
    if (share == 0 || wants_requests()) return on_ready_.run();
    std::optional<Bytes> request = take_request();
    if (!request) return;
    const bool may_have_more = json != nullptr && rpc_.streams_requests && (json->has_requests() || is_open_);
    if (!may_have_more) phase_ = Phase::asked;
    if (kv::kind(method_) == kv::Kind::unary) return call_unary({method_, std::move(*request)});
    send_on_stream(std::move(*request));
  }
}

void HttpCall::send_on_stream(Bytes request) {
  const RequestId id = id_ ? *id_ : calls_.ids().take();
  if (!std::exchange(id_, id)) {
    calls_.begin_stream({id, method_, context_, *this, {}, &account_});
    calls_.open_stream(id, context_.credentials);
  }
  calls_.send_request({id, std::move(request)});
  if (phase_ == Phase::asked) calls_.end_requests({id});
}

void HttpCall::send(port::CallTag, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) {
  if (phase_ == Phase::authenticating) {
    context_.credentials.auth_revision = auth_revision_of(parts.front().view());
    return;
  }
  if (message_bytes) expected_bytes_ = *message_bytes;
  // The conversion needs whole fields, but a list has the length of a long record and its bytes in two parts.
  if (parts.size() > 1 && method_ != kv::Method::watch) {
    std::string fields;
    for (const Bytes& part : parts) fields += part.view();
    parts = parts.first(1);
    parts.front() = Bytes::copy_of(fields);
  }
  for (Bytes& part : parts) {
    if (part.empty() && message_bytes != 0U) continue;
    expected_bytes_ -= part.size();
    unsent_bytes_ += part.size();
    parts_.push_back({QueuedBytes(std::move(part), &account_), expected_bytes_, std::exchange(announced_bytes_, 0)});
  }
  on_ready_.run();
}

void HttpCall::finish(port::CallTag, std::optional<ErrorCode> error, BytesView detail) {
  id_.reset();
  on_ready_.run();
  // A password does no harm while authentication is off, as with etcdctl.
  if (phase_ == Phase::authenticating && (!error || error == ErrorCode::auth_not_enabled)) {
    phase_ = Phase::asking;
    return;
  }
  is_sent_away_ = calls_.sends_away(account_) && (error == ErrorCode::no_leader || error == ErrorCode::stopped);
  status_ = error ? calls_.status_for(*error, detail) : GrpcStatus{};
  if (error && !rpc_.streams_responses) drop_parts();
}

void HttpCall::cancel() {
  if (id_) calls_.cancel(*std::exchange(id_, std::nullopt));
}

void HttpCall::fail(GrpcStatus status) {
  cancel();
  status_ = std::move(status);
  on_ready_.run();
}

void HttpCall::drop_parts() {
  parts_.clear();
  unsent_bytes_ = 0;
}

void HttpCall::write(std::uint64_t bytes_max) {
  std::uint64_t drained_bytes = 0;
  // A short line is finished at once.
  const auto has_room = [&] { return drained_bytes < bytes_max || (is_within_line_ && line_bytes_ == 0); };
  while (!parts_.empty() && has_room() && convert_part(bytes_max)) {
    drained_bytes += parts_.front().bytes.size();
    unsent_bytes_ -= parts_.front().bytes.size();
    parts_.pop_front();
    if (rpc_.streams_responses && holds_alternative<JsonCall>(format_) && !is_within_line_) send_body();
  }
  if (id_ && drained_bytes > 0) calls_.on_drained({*id_, drained_bytes});
  if (parts_.empty() && status_) return end_response();
  // Without a write, nothing else would bring the next turn.
  if (response_.body.empty() && !parts_.empty()) on_ready_.run();
  send_body();
}

std::uint64_t HttpCall::long_line_bytes(const JsonCall& json) const {
  const Part& first = parts_.front();
  std::vector<BytesView> parts = {first.bytes.view()};
  if (first.events_text_bytes > 0) return json.text_bytes(parts, first.events_text_bytes);
  // Every other message arrives whole.
  for (auto part = parts_.begin(); !part->ends_message(); parts.push_back(part->bytes.view()))
    ASSERT(++part != parts_.end());
  return json.text_bytes(parts);
}

Result<bool, GrpcStatus> HttpCall::convert_to_line(JsonCall& json, std::uint64_t bytes_max) {
  const Part& part = parts_.front();
  const bool is_long = part.events_text_bytes > 0 || part.bytes.size() + part.left_bytes > light_bytes;
  if (!std::exchange(is_within_line_, true) && is_long) line_bytes_ = long_line_bytes(json);
  auto is_finished =
      json.write(part.bytes.view(), part.ends_message(), response_, line_bytes_ > 0 ? bytes_max : UINT64_MAX);
  is_within_line_ = !is_finished || !is_finished.value() || !part.ends_message();
  ASSERT(line_bytes_ == 0 || is_within_line_ == (response_.body.size() < line_bytes_));
  return is_finished;
}

bool HttpCall::convert_part(std::uint64_t bytes_max) {
  const Part& part = parts_.front();
  JsonCall* const json = rpc_.streams_responses ? get_if<JsonCall>(&format_) : nullptr;
  const auto to_body = [&](auto& format) {
    return format.write(part.bytes.view(), part.ends_message(), response_, bytes_max);
  };
  const auto is_finished = json != nullptr ? convert_to_line(*json, bytes_max) : visit(to_body, format_);
  if (is_finished) return is_finished.value();
  fail(is_finished.error());
  drop_parts();
  return false;
}

void HttpCall::send_body() {
  if (response_.body.empty()) return;
  out_.following_bytes = line_bytes_ = left_of(line_bytes_, response_.body.size());
  out_.chunks.push_back(std::exchange(response_.body, {}));
  if (!out_.has_begun) out_.begin(response_);
}

void HttpCall::end_response() {
  const bool is_ok = status_->code == StatusCode::ok;
  if (!out_.has_begun) {
    if (!is_ok) response_ = visit([this](const auto& format) { return format.error_response(*status_); }, format_);
    out_.sends_away = is_sent_away_ && holds_alternative<JsonCall>(format_);
    return out_.set_whole(std::move(response_));
  }
  // Nothing else may follow half a line.
  if (!is_ok && !is_within_line_)
    response_.body += visit([this](const auto& format) { return format.error_part(*status_); }, format_);
  send_body();
  out_.end =
      is_ok || (rpc_.streams_responses && !is_within_line_) ? ResponseParts::End::complete : ResponseParts::End::broken;
}

void HttpCall::check(Recount& recount) const {
  std::uint64_t unsent = 0;
  for (const Part& part : parts_) {
    unsent += part.bytes.size();
    part.bytes.check(recount);
  }
  recount.compare("an HTTP response", unsent_bytes_, unsent);
}

std::uint64_t HttpCall::held_bytes() const {
  return context_.credentials.token.size() + visit([](const auto& format) { return format.held_bytes(); }, format_);
}

}  // namespace metastore::api
