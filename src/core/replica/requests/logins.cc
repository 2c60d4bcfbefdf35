#include "core/replica/requests/logins.h"

#include "core/base/limit_line.h"
#include "core/kv/command.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore {

void Logins::begin(Waiting::Key key, BytesView user, Effects& effects) {
  // A longer name stays too long for any user, and does not fill the log.
  users_.emplace(key, user.substr(0, auth::name_bytes_max + 1));
  check(key, effects);
}

void Logins::check(Waiting::Key key, Effects& effects) {
  const auth::Accounts& accounts = state_.accounts();
  if (!accounts.is_enabled()) return refuse(key, ErrorCode::auth_not_enabled, effects);
  // No password matches the empty hash. It is still checked, because a quick refusal would reveal which users exist.
  const auth::User* user = accounts.find_user(users_[key]);
  const std::string hash = user == nullptr || user->has_no_password ? "" : user->password_hash;
  effects.password_checks.push_back({*calls_.waiting.find(key), key, hash, accounts.revision()});
}

void Logins::on_checked(Instant now, const PasswordChecked& checked, Effects& effects) {
  const Waiting::Key key = checked.login;
  if (!awaits(key)) return;
  if (checked.auth_revision != state_.accounts().revision()) return check(key, effects);
  if (checked.error.has_value()) return refuse(key, *checked.error, effects);
  if (state_.differs()) return accept_only_here(now, checked, effects);
  if (checked.token_digest.empty()) return accept(key, effects);
  if (const Limit limit = proposals_.overload(1)) {
    effects.log_lines.push_back(limit_line(limit));
    return refuse(key, ErrorCode::too_many_requests, effects);
  }
  const kv::AuthRequest issue{.method = kv::Method::authenticate, .user = users_[key], .hash = checked.token_digest};
  const Bytes command =
      kv::encode_command(state_.next_proposal_id(), issue.method, kv::encode_without_password(issue).view(),
                         auth::Caller::user(issue.user, checked.auth_revision));
  proposals_.append(now, {.key = key, .command = command}, effects);
}

void Logins::on_applied(Waiting::Key key, const Result<Bytes>& reply, Effects& effects) {
  if (reply.ok()) return accept(key, effects);
  if (reply.error() == ErrorCode::auth_old_revision) return check(key, effects);
  refuse(key, reply.error(), effects);
}

void Logins::accept_only_here(Instant now, const PasswordChecked& checked, Effects& effects) {
  // Each member would take a JWT.
  if (checked.token_digest.empty()) return refuse(checked.login, ErrorCode::differs, effects);
  state_.applier->tokens().issue(checked.token_digest, users_[checked.login], now);
  accept(checked.login, effects);
}

void Logins::accept(Waiting::Key key, Effects& effects) {
  const Bytes response = kv::build_message([&](auto& out) {
    kv::write_header(out, state_.header(), state_.store().current_revision());
    out.text(proto::AuthenticateResponse::token, std::to_string(state_.applied_index.value()));
  });
  users_.erase(key);
  calls_.answer(key, response, effects);
}

void Logins::refuse(Waiting::Key key, ErrorCode error, Effects& effects) {
  if (error == ErrorCode::auth_failed || error == ErrorCode::no_password_user) {
    effects.log_lines.push_back({LogLevel::warn,
                                 "invalid authentication was requested",
                                 {{"user", users_[key]}, {"error", std::string(text(error))}}});
    // The client then tries its next endpoint, which may know the password.
    if (state_.differs()) error = ErrorCode::differs;
  }
  users_.erase(key);
  calls_.answer(key, error, effects);
}

void Logins::forget_late() {
  std::erase_if(users_, [this](const auto& login) { return !calls_.waiting.contains(login.first); });
}

}  // namespace metastore
