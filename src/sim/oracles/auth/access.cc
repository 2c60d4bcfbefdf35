#include "sim/oracles/auth/access.h"

#include <algorithm>
#include <utility>

#include "core/base/overloaded.h"

namespace metastore::sim {
namespace {

using CallerKind = auth::Caller::Kind;

constexpr ErrorCode denials[] = {ErrorCode::user_empty, ErrorCode::user_not_found, ErrorCode::permission_denied,
                                 ErrorCode::invalid_auth_token, ErrorCode::auth_old_revision};

bool denies(Ruling ruling) { return std::ranges::contains(denials, ruling); }
std::string words_of(Ruling ruling) { return ruling ? std::string(name(*ruling)) : "success"; }

/// The other clients of a run have this certificate. It permits everything at all times.
bool is_root_certificate(const auth::Caller& caller) {
  return caller.name.view() == "root" && caller.proven_at == auth::ageless;
}

Principal principal_of(const auth::Caller& caller) { return {std::string(caller.name.view()), caller.proven_at}; }

Ruling answer_of_watch(const Chunk& chunk) {
  if (chunk.parts.empty()) return std::nullopt;
  for (const ErrorCode denial : denials) {
    if (chunk.parts.front().view().contains(text(denial))) return denial;
  }
  return std::nullopt;
}

}  // namespace

void AccessOracle::complain(std::string what) {
  if (complaint_.empty()) complaint_ = std::move(what);
}

void AccessOracle::on_input(std::uint64_t machine, const Input& input, const Replica& replica) {
  View& view = machines_[machine];
  const Overloaded visitor{
      [&](const ClientRequest& request) {
        // The archive and the health checks read as the member. No client gets those responses.
        if (request.caller.kind == CallerKind::member && request.method == kv::Method::range) return;
        if (request.message.view().contains(password_mark)) complain("a password has reached the core");
        begin(view, view.calls[request.id] = {request.method, request.caller}, input.now, request.message.view(),
              replica);
      },
      [&](const StreamOpened& stream) {
        view.calls[stream.id] = {stream.method, stream.caller};
        if (stream.method == kv::Method::watch) view.watch_streams.insert(stream.id);
      },
      [&](const StreamRequest& request) {
        const auto call = view.calls.find(request.id);
        if (call != view.calls.end() && !call->second.wish)
          begin(view, call->second, input.now, request.message.view(), replica);
      },
      [&](const StreamClosed& closed) {
        end(view, closed.id, input.now, ErrorCode::stopped);
        view.watch_streams.erase(closed.id);
        view.watches.on_closed(closed.id);
      },
      [&](const Stopping&) { view.is_stopping = true; },
      [&](const ImageInstalled&) {
        view.skipped[view.applied] = applied_;
        if (model_at(view.applied).revision() != model_at(applied_).revision()) view.lost_up_to = applied_;
      },
      [](const auto&) {},
  };
  visit(visitor, input.event);
}

void AccessOracle::begin(View& view, Call& call, Instant now, BytesView message, const Replica& replica) {
  const auth::Caller& caller = call.caller;
  if (is_root_certificate(caller)) {
    call.rulings = {Ruling()};
    return;
  }
  call.wish = wish_of(call.method, message);
  const LogIndex applied = replica.status().applied_index;
  // A token manages nothing once any member has applied a new password.
  const LogIndex known = call.wish->needs_root && call.wish->is_ordered ? applied_ : applied;
  if (caller.kind == CallerKind::token) {
    const auto user = model_at(std::max(known, LogIndex(caller.proven_at))).user_of(caller.name.view());
    const auto use = view.tokens.find(caller.proven_at);
    const auto shares_it = [&](const auto& other) { return &other.second != &call && other.second.caller == caller; };
    const bool has_expired = use != view.tokens.end() && now > use->second.latest + token_ttl_ &&
                             std::ranges::none_of(view.calls, shares_it);
    if (user && !has_expired) {
      call.principals = {{*user, auth::ageless}};
      // The token proves its user at some revision from the member's current one on. But a change of another user must
      // not fail the calls that the leader serves for a follower.
      if (call.method != kv::Method::lease_keep_alive && call.method != kv::Method::lease_time_to_live)
        call.principals.push_back({*user, model_at(applied).revision()});
    }
  } else if (caller.kind != CallerKind::bad_token && now < caller.expires_at) {
    if (!model_at(known).has_newer_password(principal_of(caller))) call.principals = {principal_of(caller)};
  }
  call.wish->is_ordered ? consider(call, model_at(applied_), applier_.lessor())
                        : consider(call, model_at(applied), replica.lessor());
}

void AccessOracle::consider(Call& call, const AccessModel& model, const lease::Lessor& leases) {
  if (!model.is_enabled() || !call.wish->needs_user) call.rulings.insert(Ruling());
  for (const Principal& principal : call.principals) call.rulings.insert(model.rule(principal, *call.wish, leases));
}

void AccessOracle::follow(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::normal || entry.data.empty()) return;
  const std::optional<LoggedRequest> request = logged_request(entry.data.view());
  Ruling expected;
  if (request)
    expected =
        model_at(entry.index).rule(request->principal, wish_of(request->method, request->message), applier_.lessor());
  if (expected) denied_entries_.insert(entry.index);
  const bool is_auth = request && kv::is_auth(request->method);
  if (is_auth && !expected) {
    AccessModel next = model_at(entry.index);
    expected = next.execute(request->method, request->message);
    if (!expected)
      models_.emplace(entry.index, AccessStep{std::move(next), applier_.store().current_revision().value()});
  }
  const Result<Bytes> reply = applier_.apply(entry.data.view(), {}, Instant()).reply;
  applier_.compact_some(100);
  const Ruling got = reply ? Ruling() : reply.error();
  // Alarms are checked before permissions.
  const bool is_checked =
      got != ErrorCode::no_space && got != ErrorCode::corrupt && (is_auth || expected || denies(got));
  if (is_checked && got != expected) {
    complain("entry " + std::to_string(entry.index.value()) + " ends in " + words_of(got) + ", the model says " +
             words_of(expected));
  }
  for (auto& [machine, view] : machines_) {
    for (auto& [id, call] : view.calls) {
      if (call.wish && call.wish->is_ordered) consider(call, model_at(entry.index), applier_.lessor());
    }
  }
}

void AccessOracle::on_effects(std::uint64_t machine, Instant now, const Effects& effects, const Replica& replica) {
  View& view = machines_[machine];
  const LogIndex applied = replica.status().applied_index;
  for (; applied_ < applied; applied_ = applied_.next()) follow(replica.raft().entry(applied_.next()));
  const AccessModel& model = model_at(applied);
  if (replica.accounts().revision() != model.revision() || replica.accounts().is_enabled() != model.is_enabled()) {
    complain("member " + std::to_string(machine) + " has other users or roles than the model after entry " +
             std::to_string(applied.value()));
  }
  for (auto change = models_.upper_bound(view.applied); change != models_.upper_bound(applied); ++change) {
    view.tokens[change->first.value()] = {now, now};
  }
  const LogIndex applied_before = std::exchange(view.applied, applied);
  if (applied_before != applied) {
    for (auto& [id, call] : view.calls) {
      if (call.wish && !call.wish->is_ordered) consider(call, model, replica.lessor());
    }
  }
  for (const Reply& reply : effects.replies) {
    const auto* error = get_if<ErrorCode>(&reply.result);
    end(view, reply.id, now, error == nullptr ? Ruling() : *error);
  }
  for (const Chunk& chunk : effects.chunks) {
    if (view.calls.contains(chunk.id)) {
      const Ruling answer = answer_of_watch(chunk);
      if (!answer) follow_watch(view, chunk.id, now, applied_before);
      end(view, chunk.id, now, answer);
    }
    complain(view.watches.on_chunk(chunk, models_, applied));
  }
  for (const StreamEnd& ended : effects.stream_ends) {
    end(view, ended.id, now, ended.error.value_or(ErrorCode::stopped));
    if (view.watch_streams.erase(ended.id) > 0) check_watch_end(view, ended, replica);
  }
}

void AccessOracle::follow_watch(View& view, RequestId id, Instant now, LogIndex applied) {
  const Call& call = view.calls.at(id);
  if (call.method != kv::Method::watch || !call.wish) return;
  Principal user = principal_of(call.caller);
  if (call.caller.kind == CallerKind::token) {
    const AccessModel& at_login = model_at(LogIndex(call.caller.proven_at));
    user = {at_login.user_of(call.caller.name.view()).value_or(""), at_login.revision()};
  }
  // Without authentication, a member takes a bad token for an anonymous caller.
  const auto is_open = [](const auto& step) { return !step.second.model.is_enabled(); };
  const bool may_be_anonymous = may_be_bad(view, call.caller, now) &&
                                std::any_of(std::prev(models_.upper_bound(applied)), models_.end(), is_open);
  view.watches.on_created(id, std::move(user), call.wish->reads.front(), applied, may_be_anonymous);
}

void AccessOracle::check_watch_end(View& view, const StreamEnd& ended, const Replica& replica) {
  const bool serves = !view.is_stopping && replica.has_store() && !replica.status().is_removed && !replica.differs();
  if (ended.error == ErrorCode::stopped && serves) {
    ++watches_ended_;
    complain(view.watches.on_ended(ended.id, models_, view.applied));
  }
  view.watches.on_closed(ended.id);
}

bool AccessOracle::may_be_outdated(const Principal& principal) const {
  // A leader checks the keep-alives of its followers, so the start of any member counts.
  const auto is_from_before = [&](const auto& machine) {
    return principal.auth_revision < model_at(machine.second.lost_up_to).revision();
  };
  const auto has_newer_password = [&](const auto& model) { return model.second.model.has_newer_password(principal); };
  return std::ranges::any_of(machines_, is_from_before) || std::ranges::any_of(models_, has_newer_password);
}

bool AccessOracle::may_be_bad(const View& view, const auth::Caller& caller, Instant now) const {
  if (caller.kind == CallerKind::user && may_be_outdated(principal_of(caller))) return true;
  if (caller.kind != CallerKind::token) return caller.kind == CallerKind::bad_token || now >= caller.expires_at;
  if (!model_at(std::max(view.applied, LogIndex(caller.proven_at))).user_of(caller.name.view())) return true;
  const auto use = view.tokens.find(caller.proven_at);
  const LogIndex issued(caller.proven_at);
  const auto later = view.skipped.lower_bound(issued);
  const bool is_skipped = later != view.skipped.begin() && issued <= std::prev(later)->second;
  return use != view.tokens.end() &&
         (issued <= view.lost_up_to || is_skipped || now > use->second.earliest + token_ttl_);
}

void AccessOracle::end(View& view, RequestId id, Instant now, Ruling answer) {
  const auto found = view.calls.extract(id);
  if (found.empty()) return;
  const Call& call = found.mapped();
  const auto use = view.tokens.find(call.caller.proven_at);
  if (call.caller.kind == CallerKind::token && !call.principals.empty() && use != view.tokens.end())
    use->second.latest = now;
  // Only a caller with permission may learn of a quota.
  if (answer == ErrorCode::prefix_full) answer.reset();
  if (answer && !denies(answer)) return;
  if (call.wish) ++answers_[answer];
  if (call.rulings.contains(answer)) return;
  // A member without authentication ignores a bad token, so its request is anonymous when it is applied.
  if ((answer == ErrorCode::invalid_auth_token || answer == ErrorCode::user_empty) &&
      may_be_bad(view, call.caller, now))
    return;
  // These two can also be about the user that the request names.
  const bool may_be_result =
      kv::is_auth(call.method) && (answer == ErrorCode::user_not_found || answer == ErrorCode::user_empty);
  if (may_be_result && call.rulings.contains(Ruling())) return;
  std::string expected = call.rulings.empty() ? " invalid_auth_token" : "";
  for (const Ruling& ruling : call.rulings) expected += " " + words_of(ruling);
  complain("request " + std::to_string(id.value()) + ", " + std::string(kv::name(call.method)) + ", ends in " +
           words_of(answer) + "; the model allows" + expected);
}

void AccessOracle::count(Counts& counts) const {
  const auto add = [&](Ruling answer) {
    const auto found = answers_.find(answer);
    counts.add("judged: O7 calls of users, " + words_of(answer), found == answers_.end() ? 0 : found->second);
  };
  add(Ruling());
  for (const ErrorCode denial : denials) add(denial);
  counts.add("judged: O7 watches ended with their permission", watches_ended_);
  counts.add("judged: O7 entries denied", denied_entries_.size());
}

}  // namespace metastore::sim
