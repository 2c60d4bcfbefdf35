#include "tools/client/cluster_client_asio.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/proto/rpc.pb.h"

namespace metastore::tools {
namespace {

constexpr Duration round_pause = Duration::milliseconds(500);

}  // namespace

bool is_passing(const server::CallFailure& failure) {
  return failure.code == StatusCode::unavailable || failure.code == StatusCode::deadline_exceeded ||
         is(failure, ErrorCode::learner) || is(failure, ErrorCode::too_many_requests) ||
         is(failure, ErrorCode::invalid_auth_token) || is(failure, ErrorCode::auth_old_revision);
}

Status<server::CallFailure> ClusterClient::connect() {
  const Url& url = settings_.endpoints[endpoint_];
  client_ = std::make_unique<server::BlockingClient>(networks_.loop(), url, message_bytes_max_);
  TRY(client_->connect(networks_.to(url), settings_.dial_timeout));
  const Status<server::CallFailure> known = sign_in();
  return known && check_member_ ? check_member_() : known;
}

Status<server::CallFailure> ClusterClient::sign_in() {
  if (settings_.user.empty()) {
    if (!settings_.token.empty()) client_->set_token(settings_.token);
    return Done{};
  }
  etcdserverpb::AuthenticateRequest request;
  request.set_name(settings_.user);
  request.set_password(*settings_.password);
  etcdserverpb::AuthenticateResponse response;
  const Status<server::CallFailure> known = call("Auth/Authenticate", request, response);
  if (known) client_->set_token(response.token());
  if (known || is(known.error(), ErrorCode::auth_not_enabled)) return Done{};
  return known.error();
}

Status<server::CallFailure> ClusterClient::retry(const Attempt& attempt, std::size_t rounds) {
  const std::size_t endpoints = settings_.endpoints.size();
  passed_over_.clear();
  for (std::size_t attempts = 1;; ++attempts) {
    Status<server::CallFailure> status = client_ == nullptr ? connect() : Done{};
    if (status) status = attempt();
    // A proxy's error page shows that the address is right.
    has_answered_ = has_answered_ || status.ok() || status.error().text.starts_with(api::no_grpc_status);
    if (status || !is_passing(status.error())) return status;
    client_.reset();
    // A wrong address or a wrong certificate is reported at once.
    if (attempts == endpoints * (has_answered_ ? rounds : 1)) return status;
    passed_over_.insert_or_assign(endpoint_, status.error());
    endpoint_ = (endpoint_ + 1) % endpoints;
    if (attempts % endpoints == 0) pause(round_pause);
  }
}

std::string ClusterClient::sentence(const server::CallFailure& failure) const {
  std::string others;
  for (const auto& [endpoint, earlier] : passed_over_) {
    if (endpoint != endpoint_) others += sentence(endpoint, earlier) + "; ";
  }
  return others + sentence(endpoint_, failure);
}

std::string ClusterClient::sentence(std::size_t endpoint, const server::CallFailure& failure) const {
  const bool may_lack_tls = !has_answered_ && failure.kind == server::CallFailure::Kind::closed_by_server;
  const Url& url = settings_.endpoints[endpoint];
  // The errors of a connection attempt begin with the address.
  const std::string place = failure.text.starts_with(address_text(url.host, url.port)) ? "" : to_string(url) + ": ";
  return place + to_notation(failure.text) + (may_lack_tls ? "; does it expect TLS, or a certificate?" : "");
}

Status<std::string> ClusterClient::open() {
  if (std::ranges::none_of(settings_.endpoints, &Url::is_encrypted)) return Done{};
  settings_.tls.offers_http2 = true;
  return networks_.open_tls(settings_.tls);
}

}  // namespace metastore::tools
