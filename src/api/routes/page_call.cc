#include "api/routes/page_call.h"

#include <string>
#include <utility>

#include "api/calls/store_messages.h"
#include "api/http/query.h"
#include "api/keys/key_call.h"
#include "api/routes/http_access.h"

namespace metastore::api {
namespace {

Result<port::AccountingQuery, GrpcStatus> parse_accounting_query(const HttpRequest& request) {
  using Page = port::AccountingQuery::Page;
  const std::string_view name = path_of(request.target).substr(accounting_path.size());
  Query query(request.target);
  const auto take_limit = [&](std::int64_t usual, std::int64_t max) {
    return static_cast<std::size_t>(query.take_between("limit", 1, max, usual));
  };
  const auto take_window = [&](std::int64_t usual) {
    return Duration::seconds(query.take_between("seconds", 1, accounted_seconds, usual));
  };
  port::AccountingQuery asked;
  if (name == "keys") {
    asked = {.page = Page::keys, .prefix = query.take_bytes("prefix"), .limit = take_limit(100, 500)};
    asked.is_by_key = query.take_choice("order", "size", "key");
    if (asked.is_by_key) asked.from = query.take_bytes("from");
  } else if (name == "leases") {
    asked = {
        .page = Page::leases, .first_lease = query.take_id("from").value_or(INT64_MIN), .limit = take_limit(100, 500)};
  } else if (name == "top") {
    asked = {.page = Page::top, .limit = take_limit(20, 100), .window = take_window(60)};
  } else if (name == "rates") {
    asked = {.page = Page::rates, .window = take_window(accounted_seconds)};
  } else if (name == "setup") {
    asked = {.page = Page::setup};
  } else if (name == "user") {
    asked = {.page = Page::user};
  } else if (name != "cluster") {
    return GrpcStatus{StatusCode::not_found,
                      "/accounting/ has the pages top, keys, leases, cluster, rates, setup and user"};
  }
  if (request.method != "GET" && request.method != "HEAD") {
    return GrpcStatus{StatusCode::unimplemented, "the accounting takes GET and HEAD", 405};
  }
  if (std::string error = query.error(); !error.empty())
    return GrpcStatus{StatusCode::invalid_argument, std::move(error)};
  return asked;
}

}  // namespace

void PageCall::begin(const HttpRequest& request, std::string_view common_name) {
  auto query = parse_accounting_query(request);
  if (!query) return refuse(query.error());
  query_ = std::move(query).value();
  credentials_.common_name = common_name;
  const std::string_view authorization = request.header("authorization").value_or("");
  if (!is_basic(authorization)) {
    credentials_.token = bare_token(authorization);
    is_due_ = true;
    return;
  }
  const auto login = basic_login(authorization);
  if (!login) return refuse(login.error());
  credentials_.user = login.value().user;
  login_ = calls_.probe(authenticate_request(login.value().user, login.value().password), {.is_local = true}, *this);
}

void PageCall::send(port::CallTag, std::optional<std::uint64_t>, std::span<Bytes> parts) {
  credentials_.auth_revision = auth_revision_of(parts.front().view());
}

void PageCall::finish(port::CallTag, std::optional<ErrorCode> error, BytesView) {
  login_.reset();
  if (error && error != ErrorCode::auth_not_enabled) return refuse(status_of(*error));
  is_due_ = true;
  on_ready_.run();
}

void PageCall::answer() {
  if (!std::exchange(is_due_, false)) return;
  Result<std::string> page = facts_.accounting(query_, credentials_);
  // A certificate may name no user.
  if (!page)
    return refuse(status_of(page.error() == ErrorCode::user_not_found ? ErrorCode::permission_denied : page.error()));
  out_.set_whole({200, json_text, std::move(page).value()});
  on_ready_.run();
}

void PageCall::refuse(const GrpcStatus& status) {
  HttpResponse response = KeyCall::error_response(status);
  // With Basic here, a browser would ask for the password and remember it.
  if (response.status == 401) response.headers = header_line("WWW-Authenticate", "Bearer");
  if (response.status == 405) response.headers = header_line("Allow", "GET, HEAD");
  out_.set_whole(std::move(response));
  on_ready_.run();
}

void PageCall::cancel() {
  if (login_) calls_.cancel(*std::exchange(login_, std::nullopt));
}

}  // namespace metastore::api
