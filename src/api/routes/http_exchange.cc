#include "api/routes/http_exchange.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/http/query.h"
#include "api/http/web_socket.h"
#include "api/routes/console.h"
#include "api/routes/http_access.h"

namespace metastore::api {
namespace {

HttpResponse peer_page(const HttpRequest& request, const port::MemberFacts& facts) {
  const std::string_view path = path_of(request.target);
  if (path != "/version" && path != "/members") return not_found();
  if (request.method != "GET" && request.method != "HEAD") return method_not_allowed();
  if (path == "/version") return version_response(facts.versions());
  return {200, json_text, facts.members(), header_line("X-Etcd-Cluster-ID", facts.cluster_id())};
}

/// Without repeated slashes in its path. Those in a key stay.
std::string clean_target(std::string_view target) {
  std::string clean;
  for (; !target.empty() && target.front() != '?' && clean != keys_path; target.remove_prefix(1)) {
    if (target.front() != '/' || !clean.ends_with('/')) clean += target.front();
  }
  return clean.append(target);
}

/// A proxy may guard a path by its usual spelling. So only pages without data are served under another one. The others
/// redirect, as in etcd.
std::optional<HttpResponse> clean_or_redirect(std::string& target) {
  if (!target.contains("//")) return std::nullopt;
  const std::string former = std::exchange(target, clean_target(target));
  const auto is_under = [&](std::string_view page) { return target.starts_with(page); };
  if (target == former || std::ranges::any_of(std::array{"/health", "/livez", "/readyz", "/version"}, is_under))
    return std::nullopt;
  // A browser must not take it for another host.
  if (target.size() < 2 || target[0] != '/' || target[1] < 'a' || target[1] > 'z') return not_found();
  return HttpResponse{.status = 308, .headers = header_line("Location", target)};
}

/// Not 404, which a client of /keys/ would take for a missing key.
HttpResponse no_data_here(bool is_accounting) {
  const std::string remedy =
      is_accounting ? "ask at --listen-client-urls" : "use gRPC, or turn the gateway on and guard this port";
  return {421, plain_text,
          "with --enable-grpc-gateway=false, --listen-client-http-urls serves no data; " + remedy + "\n"};
}

/// Whether it reads or writes /NAME. The names of routes are reserved, also those of etcd and those that are off.
bool names_key(const HttpRequest& request) {
  constexpr std::string_view reserved[] = {"",       "accounting", "config", "console", "debug",   "favicon.ico",
                                           "health", "keys",       "livez",  "members", "metrics", "raft",
                                           "readyz", "v2",         "v3",     "v3alpha", "v3beta",  "version"};
  const std::string_view path = path_of(request.target);
  if (path.rfind('/') != 0 || (request.method != "GET" && request.method != "HEAD" && request.method != "PUT"))
    return false;
  return !std::ranges::contains(reserved, url_decoded(path.substr(1)).value_or(""));
}

}  // namespace

void HttpExchange::begin(HttpRequest request, Instant now, bool is_open) {
  if (const auto response = clean_or_redirect(request.target)) return respond(*response);
  const SessionOptions& options = context_.options;
  if (context_.admission == Admission::pages) return answer_page(request);
  if (context_.admission == Admission::peers) return respond(peer_page(request, context_.facts));
  const bool is_accounting = request.target.starts_with(accounting_path);
  // Without the gateway, the accounting moves from the port for HTTP to the port that guards the keys.
  if (context_.admission == Admission::grpc && (options.serves_json || !is_accounting)) {
    return respond({421, plain_text, "only gRPC is served here; HTTP is served at --listen-client-http-urls\n"});
  }
  if (context_.admission == Admission::short_paths && options.serves_keys && names_key(request))
    request.target.replace(0, 1, keys_path);
  if (!context_.is_encrypted) {
    if (const auto refusal = refuse_host(request, options)) return respond(*refusal);
  }
  access_headers_ = access_headers(request, options);
  if (request.method == "OPTIONS") return respond({});
  const bool is_json = options.serves_json && is_json_path(request.target);
  const bool is_keys = options.serves_keys && request.target.starts_with(keys_path);
  const bool is_console = options.serves_console && is_console_path(request.target);
  if (!is_json && !is_keys && !is_console && !is_accounting) return answer_page(request);
  // On etcd such a port has only health and metrics, so operators leave it unguarded.
  if (context_.admission == Admission::http && !options.serves_json) return respond(no_data_here(is_accounting));
  if (const auto refusal = refuse_page(request, options, context_.is_encrypted)) return respond(*refusal);
  if ((is_console || is_accounting) && refuses_page()) return;
  if (is_console) return respond(console_response(request));
  if (is_accounting) return call_accounting(request);
  is_json ? call_json(request, now, is_open) : call_keys(request, now);
}

void HttpExchange::call_accounting(const HttpRequest& request) {
  page_.emplace(context_.facts, context_.calls, response_, on_ready_);
  page_->begin(request, can_use_certificate(request, context_.options) ? context_.client.common_name : "");
}

void HttpExchange::call_json(HttpRequest& request, Instant now, bool is_open) {
  const auto method = find_json_method(request);
  if (!method) return respond(json_error(method.error()));
  if (is_web_socket_request(request)) {
    HttpResponse handshake = web_socket_handshake(request);
    if (handshake.status != 101) return respond(std::move(handshake));
    response_.begin(std::move(handshake));
  }
  call(JsonCall(method.value(), std::move(request.body)), request, now);
  if (is_open || is_web_socket_request(request)) call_->keep_open();
}

void HttpExchange::call_keys(const HttpRequest& request, Instant now) {
  auto parsed = parse_key_request(request);
  if (!parsed) return respond(KeyCall::error_response(parsed.error()));
  call(KeyCall(std::move(parsed).value(), request.body), request, now);
}

void HttpExchange::call(HttpCall::Format format, const HttpRequest& request, Instant now) {
  call_.emplace(context_.options, context_.calls, context_.account, response_, on_ready_, std::move(format));
  call_->begin(request, context_.client, now);
}

void HttpExchange::answer_page(const HttpRequest& request) {
  const port::MemberFacts& facts = context_.facts;
  check_ = HealthCheck::begin(request.target, facts);
  const std::string_view path = path_of(request.target);
  const bool is_client_port = context_.admission != Admission::pages;
  const bool is_known =
      check_ || path == "/metrics" || (is_client_port && (path == "/version" || path == "/debug/vars"));
  if (is_client_port && is_console_path(request.target))
    return respond({404, plain_text, "the console is off; it needs --console, and --enable-grpc-gateway left on\n"});
  if (!is_known) return respond(not_found());
  if (request.method != "GET" && request.method != "HEAD") return respond(method_not_allowed());
  if (check_) return continue_check();
  if (path == "/version") return respond(version_response(facts.versions()));
  // Connections for metrics are few, and their pages are needed most when memory is short.
  if (is_client_port && refuses_page()) return;
  if (path == "/debug/vars") return respond({200, json_text, facts.debug_variables()});
  respond(metrics_response(facts.metrics()));
  ++context_.counts.metrics;
}

bool HttpExchange::refuses_page() {
  Account& account = context_.account;
  if (account.budget().level(Pool::answers).room() > 0) return false;
  account.on_refused(Pool::answers);
  const Limit limit = account.budget().limit(Pool::answers);
  account.report(limit, "a page is refused");
  respond({503, plain_text, "metastore: unread responses fill the memory (" + flag_of(limit) + ")\n"});
  return true;
}

void HttpExchange::respond(HttpResponse response) {
  check_.reset();
  response_.set_whole(std::move(response));
  on_ready_.run();
}

void HttpExchange::continue_check() {
  if (const auto probe = check_->next_probe()) {
    probe_ = context_.calls.probe({kv::Method::range, *probe}, {.is_member = true}, *this);
    return;
  }
  check_->count(context_.counts.health);
  respond(check_->response());
}

void HttpExchange::finish(port::CallTag, std::optional<ErrorCode> error, BytesView) {
  check_->on_answer(error.has_value() ? std::optional(text(*error)) : std::nullopt);
  continue_check();
}

void HttpExchange::send_requests() {
  if (call_) call_->send_requests();
  if (page_) page_->answer();
}

ResponseParts HttpExchange::take_response(std::uint64_t bytes_max) {
  if (call_) call_->write(std::min(bytes_max, context_.options.limits.connection_write_bytes));
  if (response_.head) response_.head->headers += std::exchange(access_headers_, {});
  return std::exchange(response_, {.has_begun = response_.has_begun});
}

void HttpExchange::cancel() {
  if (call_) call_->cancel();
  if (page_) page_->cancel();
  if (check_) context_.calls.cancel(probe_);
  check_.reset();
}

}  // namespace metastore::api
