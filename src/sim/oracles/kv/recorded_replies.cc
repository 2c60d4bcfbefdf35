#include "sim/oracles/kv/recorded_replies.h"

#include <algorithm>

#include "explain/texts.h"
#include "sim/history/history.h"
#include "sim/oracles/models/abridged.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

constexpr std::string_view served_without_token = "is served, though its token is revoked or was never issued";

std::string call_text(const explain::Dialogue::Call& call) {
  return '"' + explain::request_text(call.method, call.request.view(), explain::brief) + "\" of " +
         explain::client_text(call);
}

Breach difference_of_responses(const Response& got, const Response& due) {
  if (got == due) return {};
  const auto* list = get_if<GetReply>(&got.reply);
  const auto* due_list = get_if<GetReply>(&due.reply);
  if (list == nullptr || due_list == nullptr || list->kvs == due_list->kvs)
    return {"wrong-response", "is answered with " + describe(got) + "; the store must answer " + describe(due)};
  const auto [kv, due_kv] = std::ranges::mismatch(list->kvs, due_list->kvs);
  return {"wrong-record", "is answered with " + (kv == list->kvs.end() ? "nothing" : record_text(*kv)) +
                              " where revision " + std::to_string(due.revision) + " has " +
                              (due_kv == due_list->kvs.end() ? "nothing" : record_text(*due_kv))};
}

/// A get, or a transaction of gets. A member serves these without its log.
bool is_plain_read(const Request& request) {
  const auto is_get = [](const TxnOp& action) { return holds_alternative<Get>(action); };
  const auto* txn = get_if<Txn>(&request);
  return txn == nullptr ? holds_alternative<Get>(request)
                        : std::ranges::all_of(txn->success, is_get) && std::ranges::all_of(txn->failure, is_get);
}

/// The revisions that a plain read names: in the branch that was taken.
std::vector<std::int64_t> revisions_read(const Request& request, const Response& response) {
  if (const auto* get = get_if<Get>(&request)) return {get->revision};
  const Txn& txn = get_as<Txn>(request);
  std::vector<std::int64_t> revisions;
  for (const TxnOp& action : get_as<TxnReply>(response.reply).succeeded ? txn.success : txn.failure)
    revisions.push_back(get_as<Get>(action).revision);
  return revisions;
}

}  // namespace

Breach check_access(const ExpectedState& expected_state, const Replica& replica, const explain::Dialogue::Call& call,
                    BytesView request, const explain::TracePoint& asked, bool is_denied) {
  using enum auth::Caller::Kind;
  const auth::Caller& caller = call.caller;
  // It is not known which users and roles held when the member decided.
  if (caller.kind == member || expected_state.access_changed_at() >= asked.event) return {};
  Principal principal;
  if (caller.kind == user && asked.now < caller.expires_at) principal = {call.user, caller.proven_at};
  if (caller.kind == token) {
    principal = {expected_state.user_of_token(caller), auth::ageless};
    // A member may forget a token at any time, so its own table can excuse a denial.
    if (is_denied && replica.applier().tokens().user_of(caller.name.view()).empty()) return {};
    if (principal.user.empty() && !is_denied &&
        expected_state.rule(principal, call.method, request, auth::EmptyStart::permits_nothing))
      return {"invalid-token", std::string(served_without_token)};
  }
  const Ruling ruling = expected_state.rule(principal, call.method, request, auth::EmptyStart::permits_nothing);
  if (is_denied) return ruling ? Breach() : Breach{"wrongly-denied", "is denied, though it is permitted"};
  if (!ruling) return {};
  const std::string due = '"' + std::string(text(*ruling)) + '"';
  return {"served for " + due, "is served; it must end in " + due};
}

void RecordedReplyOracle::on_asked(const Replica& replica, const explain::Dialogue::Line& line) {
  open_[line.call->id] = {expected_state_.revision(), expected_state_.compacted(),
                          cluster_.known_before(source_, replica, line.at.wall),
                          expected_state_.has_invalid_token(line.call->caller)};
}

std::int64_t RecordedReplyOracle::oldest_needed() const {
  std::int64_t oldest = INT64_MAX;
  for (const auto& [id, open] : open_) oldest = std::min(oldest, open.compacted);
  return oldest;
}

void RecordedReplyOracle::on_applied(RequestId id, ExpectedState::Result result) {
  if (const auto found = open_.find(id); found != open_.end()) found->second.applied = std::move(result);
}

std::optional<Finding> RecordedReplyOracle::on_answered(const Replica& replica, const explain::Dialogue::Line& line) {
  using enum kv::Method;
  const explain::Dialogue::Call& call = *line.call;
  const auto found = open_.extract(call.id);
  if (found.empty()) return std::nullopt;
  const Open& open = found.mapped();
  std::optional<Request> request = decode_request(call.method, call.request.view());
  abridge(request);
  const auto finding = [&](Oracle oracle, const Breach& what) {
    return !what ? std::nullopt : std::optional(Finding{oracle, what.rule, call_text(call) + " " + what.text, call.id});
  };
  // The entry of a login names the user that logs in.
  if (open.has_invalid_token && open.applied && !open.applied->user.empty() && call.method != authenticate)
    return finding(Oracle::exact_permissions, {"invalid-token", std::string(served_without_token)});
  const bool is_read = !open.applied && request && is_plain_read(*request);
  const bool is_local = is_read || call.method == hash || call.method == hash_kv || call.method == defragment;
  if (const bool is_denied = line.error == ErrorCode::permission_denied; is_local && (is_denied || !line.error)) {
    if (auto wrong = finding(Oracle::exact_permissions,
                             check_access(expected_state_, replica, call, call.request.view(), call.began, is_denied)))
      return wrong;
  }
  if (!request) return std::nullopt;
  ++checked_;
  if (line.error) return finding(Oracle::strictly_serializable, check_refusal(*request, open, *line.error));
  std::optional<Response> response = call.method == range_stream ? decode_range_stream(line.message.view())
                                                                 : decode_response(*request, line.message.view());
  abridge(response);
  if (!response) return finding(Oracle::valid_protocol, {"undecodable", "gets an answer that cannot be decoded"});
  if (const auto* asked = get_if<TimeToLive>(&*request)) {
    // The answer of another leader is about a state that this member may not have.
    if (!replica.lessor().is_primary()) return std::nullopt;
    return finding(Oracle::expires_on_time, check_time_to_live(*asked, get_as<TimeToLiveReply>(response->reply)));
  }
  cluster_.on_told(source_, replica, line, response->revision);
  if (open.applied) return finding(Oracle::strictly_serializable, check_write(*request, *open.applied, *response));
  if (!is_read)
    return finding(Oracle::no_lost_write, {"not-applied", "is acknowledged, but its entry was not applied"});
  if (auto stale =
          finding(Oracle::no_lost_write, may_be_stale(*request) ? Breach() : check_freshness(call, open, *response)))
    return stale;
  return finding(Oracle::strictly_serializable, check_read(*request, open, *response));
}

Breach RecordedReplyOracle::check_write(const Request& request, const ExpectedState::Result& applied,
                                        const Response& response) {
  if (applied.error)
    return {"failed-but-acknowledged",
            "is acknowledged, but its entry ended in \"" + std::string(text(*applied.error)) + '"'};
  // The member completes a grant.
  const auto* grant = get_if<Grant>(&request);
  const auto* logged = applied.request ? get_if<Grant>(&*applied.request) : nullptr;
  const bool is_own = grant != nullptr ? logged != nullptr && (grant->id == 0 || grant->id == logged->id) &&
                                             grant->ttl_seconds <= logged->ttl_seconds
                                       : applied.request && encode_request(*applied.request) == encode_request(request);
  if (!is_own) return {"other-entry", "is answered by the entry of another request"};
  return applied.is_known ? difference_of_responses(response, applied.response) : Breach();
}

Breach RecordedReplyOracle::check_refusal(const Request& request, const Open& open, ErrorCode error) const {
  const std::string refused = "is refused with \"" + std::string(text(error)) + "\", but ";
  if (open.applied) {
    const bool has_happened = open.applied->is_known && !open.applied->error && has_changed(open.applied->response);
    if (!has_happened || outcome(error) != Outcome::refused) return {};
    return {"refused-but-applied", refused + "it has made revision " + std::to_string(open.applied->response.revision)};
  }
  const auto* get = get_if<Get>(&request);
  if (get == nullptr) return {};
  if (error == ErrorCode::future_revision && get->revision <= open.revision)
    return {"false-future", refused + "the member had revision " + std::to_string(open.revision)};
  if (error == ErrorCode::compacted &&
      (get->revision > 0 ? get->revision : open.revision) >= expected_state_.compacted())
    return {"false-compaction", refused + "no compaction went that far"};
  return {};
}

Breach RecordedReplyOracle::check_freshness(const explain::Dialogue::Call& call, const Open& open,
                                            const Response& response) const {
  const std::string answered = "is answered at revision " + std::to_string(response.revision);
  if (const RecordedClusterOracle::Told* known = open.known.get();
      known != nullptr && known->revision > response.revision) {
    const Duration before = Duration::nanoseconds(call.began.wall.unix_nanoseconds - known->at.unix_nanoseconds);
    return {"stale-read", "is a stale read: it " + answered + ". " + explain::span_text(before) + " before it came, " +
                              explain::shown(known->member) + " had answered " + call_text(known->call) +
                              " with revision " + std::to_string(known->revision)};
  }
  if (confirmations_.confirms(call.began.event)) return {};
  return {"stale-read", "may be a stale read: it " + answered + ", though no ReadIndex round has confirmed it"};
}

Breach RecordedReplyOracle::check_read(const Request& request, const Open& open, const Response& response) const {
  if (response.revision < open.revision || response.revision > expected_state_.revision()) {
    return {"header-revision", "is answered at revision " + std::to_string(response.revision) +
                                   ", while the member went from " + std::to_string(open.revision) + " to " +
                                   std::to_string(expected_state_.revision())};
  }
  for (const std::int64_t revision : revisions_read(request, response)) {
    if (revision > response.revision) return {"future-read", "reads the future"};
    if (revision > 0 && revision < open.compacted) return {"compacted-read", "reads what was compacted before"};
  }
  const Model& model = expected_state_.model();
  const std::uint64_t guesses = model.guesses();
  const Response due = model.read_at(request, response.revision);
  return model.guesses() == guesses ? difference_of_responses(response, due) : Breach();
}

Breach RecordedReplyOracle::check_time_to_live(const TimeToLive& asked, const TimeToLiveReply& reply) const {
  const ExpectedState::Lease* const lease = expected_state_.lease(asked.id);
  const std::int64_t granted_seconds = lease != nullptr ? lease->ttl_seconds : 0;
  if (reply.granted_seconds != granted_seconds) {
    return {"granted-ttl", "says that " + std::to_string(reply.granted_seconds) + "s were granted, not " +
                               std::to_string(granted_seconds) + "s"};
  }
  if (lease == nullptr || !asked.wants_keys || std::ranges::equal(reply.keys, lease->keys)) return {};
  return {"lease-keys", "names other keys than the lease has"};
}

}  // namespace metastore::sim
