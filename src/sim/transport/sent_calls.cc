#include "sim/transport/sent_calls.h"

#include <algorithm>

#include "api/locks/lock_service.h"
#include "core/kv/first_key.h"
#include "sim/world/network_sim.h"

namespace metastore::sim {
namespace {

std::string kind_of_call(kv::Method method, bool has_token, BytesView certificate, bool has_deadline,
                         bool requires_leader) {
  const bool is_stream = kv::kind(method) == kv::Kind::stream;
  std::string kind = is_stream ? "a stream" : "a unary call";
  kind += has_token ? " with a token" : " with the certificate '" + std::string(certificate) + "'";
  kind += has_deadline ? " and a deadline" : " and no deadline";
  // The gateway itself holds a unary call until there is a leader.
  return is_stream && requires_leader ? kind + " that requires a leader" : kind;
}

/// The others pass through the authenticator or the lock service, which make calls of their own.
bool is_passed_on(kv::Method method) {
  return kv::has_keys(method) || method == kv::Method::watch || method == kv::Method::lease_keep_alive;
}

}  // namespace

void SentCalls::on_sent(const Exchange& exchange, BytesView certificate) {
  const CallTerms& terms = exchange.terms;
  has_pages_ = has_pages_ || terms.page;
  if (!is_passed_on(exchange.method)) return;
  Sent& sent = sent_[kind_of_call(exchange.method, !terms.token.empty(), certificate, terms.patience > Duration(),
                                  terms.requires_leader)];
  ++sent.calls;
  sent.patience_max = std::max(sent.patience_max, terms.patience);
}

std::string SentCalls::on_arrived(const auto& call, bool requires_leader, Instant now) {
  const auth::Caller& caller = call.caller;
  if (has_pages_ || !is_passed_on(call.method) || call.id >= api::first_recipe_step ||
      !caller.address.view().starts_with(ClientIdentity().host))
    return "";
  const bool has_token = caller.kind != auth::Caller::Kind::anonymous && caller.proven_at != auth::ageless;
  const bool has_deadline = call.deadline != Instant::never();
  const std::string kind = kind_of_call(call.method, has_token, caller.name.view(), has_deadline, requires_leader);
  Sent& sent = sent_[kind];
  if (sent.calls == 0) return "the gateway passes on " + kind + ", which no client has sent";
  --sent.calls;
  const bool is_late = has_deadline && call.deadline > now + sent.patience_max + Duration::milliseconds(1);
  return is_late ? "the gateway extends the deadline of " + kind : "";
}

std::string SentCalls::on_input(const Input& input) {
  if (const auto* request = get_if<ClientRequest>(&input.event)) return on_arrived(*request, false, input.now);
  const auto* stream = get_if<StreamOpened>(&input.event);
  return stream != nullptr ? on_arrived(*stream, stream->require_leader, input.now) : "";
}

}  // namespace metastore::sim
