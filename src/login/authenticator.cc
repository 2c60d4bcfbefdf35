#include "login/authenticator.h"

#include "core/base/assert.h"
#include "core/base/base64.h"
#include "core/base/limit_line.h"
#include "core/host/host.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/root_set_up.h"

namespace metastore::login {
namespace {

/// bcrypt reads no more.
constexpr std::size_t password_bytes_max = 72;
constexpr const char* root_check = "the initial password";

/// 16 symbols. With 52 letters, as in etcd's tokens, they have 91 bits.
std::string draw_symbols(port::Loop& loop, std::uint64_t count, char (*symbol)(std::uint64_t)) {
  std::string drawn;
  for (std::uint64_t bits : loop.entropy()) {
    for (int i = 0; i < 8; ++i, bits /= count) drawn += symbol(bits % count);
  }
  return drawn;
}
std::string draw_bytes(port::Loop& loop) {
  return draw_symbols(loop, 256, [](std::uint64_t n) { return static_cast<char>(n); });
}
std::string draw_letters(port::Loop& loop) {
  return draw_symbols(loop, 52, [](std::uint64_t n) { return static_cast<char>(n < 26 ? 'a' + n : 'A' + n - 26); });
}

/// A login without a hash is checked against this hash, and fails with either result. Each stored hash names its own
/// cost, which need not be today's --bcrypt-cost.
std::string stand_in_hash(const auth::Accounts& accounts) {
  for (const auto& [name, user] : accounts.users()) {
    if (!user.password_hash.empty()) return user.password_hash;
  }
  return "";
}

ErrorCode failed_check_error(const auth::Accounts& accounts, BytesView name) {
  const auth::User* const user = accounts.find_user(name);
  return user != nullptr && user->has_no_password ? ErrorCode::no_password_user : ErrorCode::auth_failed;
}

}  // namespace

Authenticator::Authenticator(const LoginOptions& options, const Limits& limits, CryptoPorts crypto, port::Loop& loop,
                             port::Inbox& replica)
    : options_(options),
      limits_(limits),
      hashes_(crypto.hashes),
      signs_tokens_(crypto.signer != nullptr),
      loop_(loop),
      replica_(replica),
      callers_(crypto.hashes, crypto.signer, loop, options.trusts_common_names, limits.tokens_max),
      queue_(std::move(crypto), loop, *this) {}

std::string Authenticator::hash_root_password() const {
  return options_.root_password.empty() ? "" : hashes_.hash_password(options_.root_password, draw_bytes(loop_));
}

void Authenticator::serve() {
  clients_->serve();
  if (options_.root_password.empty()) return;
  const auth::Accounts& accounts = host_->replica().accounts();
  if (!accounts.is_enabled()) {
    log_->log({{LogLevel::warn,
                "authentication is off; --initial-root-password-file is ignored, because the cluster is not new",
                {}}});
  } else if (accounts.revision() == set_up_revision) {
    queue_.add(root_check, CheckPassword{options_.root_password, accounts.find_user(auth::root)->password_hash}, {});
  }
}

void Authenticator::post_call(Event event, const port::Credentials& credentials) {
  if (auto* stream = get_if<StreamOpened>(&event)) stream->caller = callers_.of(credentials);
  auto* request = get_if<ClientRequest>(&event);
  if (request != nullptr) request->caller = callers_.of(credentials);
  if (request == nullptr || !kv::has_password(request->method)) return replica_.post(std::move(event));
  if (const auto error = take_password(*request, credentials)) {
    own_replies_.push_back({request->id, *error});
    loop_.run_soon(*this);
  }
}

std::optional<ErrorCode> Authenticator::take_password(ClientRequest request, const port::Credentials& credentials) {
  const Bytes received = request.message;
  kv::AuthRequest asked{request.method};
  if (!kv::read(received.view(), asked)) return ErrorCode::undecodable;
  const bool is_login = asked.method == kv::Method::authenticate;
  const bool needs_hash =
      !is_login && (asked.method == kv::Method::user_add ? !asked.has_no_password : !asked.password.empty());
  if (is_login) {
    asked.hash = {};
    // Older versions of etcd accepted longer passwords, and ignored the rest.
    const Login& login =
        logins_[request.id] = {std::string(asked.user), std::string(asked.password.substr(0, password_bytes_max)),
                               credentials.user.empty() && !credentials.is_local, credentials.is_local};
    if (login.is_local) {
      check_locally(request.id, login);
      return std::nullopt;
    }
  }
  request.message = kv::encode_without_password(asked);
  if (!needs_hash) {
    replica_.post(std::move(request));
    return std::nullopt;
  }
  if (asked.password.size() > password_bytes_max) return ErrorCode::password_too_long;
  if (asked.password.contains('\0')) return ErrorCode::password_has_zero;
  if (!has_room()) return ErrorCode::too_many_requests;
  queue_.add(std::to_string(request.id.value()), HashPassword{std::string(asked.password), draw_bytes(loop_)},
             request.id);
  hashing_.emplace(request.id, request);
  return std::nullopt;
}

void Authenticator::check_locally(RequestId id, const Login& login) {
  const auth::Accounts& accounts = host_->replica().accounts();
  const auth::User* const user = accounts.find_user(login.user);
  if (!accounts.is_enabled()) return answer_locally(id, login, ErrorCode::auth_not_enabled);
  const std::string hash = user == nullptr || user->has_no_password ? "" : user->password_hash;
  if (!hash.empty() && login.check.auth_revision == accounts.revision()) return answer_locally(id, login, std::nullopt);
  check({{.id = id, .hash = hash, .auth_revision = accounts.revision()}});
}

void Authenticator::answer_locally(RequestId id, const Login& login, std::optional<ErrorCode> error) {
  if (log_ != nullptr && (error == ErrorCode::auth_failed || error == ErrorCode::no_password_user)) {
    log_->log({{LogLevel::warn,
                "invalid authentication was requested",
                {{"user", login.user.substr(0, auth::name_bytes_max + 1)}, {"error", std::string(text(*error))}}}});
  }
  own_replies_.push_back({id, Bytes()});
  if (error.has_value()) own_replies_.back().result = *error;
  loop_.run_soon(*this);
}

bool Authenticator::has_room() {
  if (queue_.size() < limits_.passwords_pending_max) return true;
  if (log_ != nullptr) log_->log({limit_line(&Limits::passwords_pending_max)});
  return false;
}

void Authenticator::on_hashed(ClientRequest request, const std::string& hash) {
  kv::AuthRequest asked{request.method};
  ASSERT(kv::read(request.message.view(), asked));
  const std::string encoded = encode_base64(hash);
  asked.hash = encoded;
  request.message = kv::encode_without_password(asked);
  replica_.post(std::move(request));
}

void Authenticator::check(std::vector<PasswordCheck> checks) {
  if (check_key_.empty()) check_key_ = draw_bytes(loop_);
  forget_old_checks();
  for (const PasswordCheck& asked : checks) {
    const auto found = logins_.find(asked.id);
    if (found == logins_.end()) continue;
    Login& login = found->second;
    login.check = asked;
    login.is_signing = false;
    // Missing users must not share a job, because existing users never do.
    login.work = hashes_.sha256(check_key_ + hashes_.sha256(login.user) + hashes_.sha256(asked.hash) + login.password);
    if (passed_.contains(login.work)) {
      on_matched(asked.id, login);
    } else if (queue_.has(login.work) || has_room()) {
      const std::string hash = asked.hash.empty() ? stand_in_hash(host_->replica().accounts()) : asked.hash;
      queue_.add(login.work, CheckPassword{login.password, hash}, asked.id);
    } else {
      report(login, ErrorCode::too_many_requests);
    }
  }
}

void Authenticator::run() {
  if (!own_replies_.empty()) reply(std::exchange(own_replies_, {}));
  for (const auto& [name, waiters, result] : queue_.take_finished()) {
    if (name == root_check && !result.has_value())
      log_->log({{LogLevel::warn, "root has another password than this member's --initial-root-password-file", {}}});
    for (const RequestId id : waiters) {
      if (auto request = hashing_.extract(id); !request.empty()) on_hashed(std::move(request.mapped()), *result);
      const auto found = logins_.find(id);
      if (found == logins_.end()) continue;
      Login& login = found->second;
      if (!result.has_value() || login.check.hash.empty()) {
        report(login,
               login.is_signing ? ErrorCode::verify_only : failed_check_error(host_->replica().accounts(), login.user));
      } else if (login.is_signing) {
        login.token = *result;
        report(login, std::nullopt);
      } else {
        remember(name);
        on_matched(id, login);
      }
    }
  }
  forget_old_checks();
}

void Authenticator::on_matched(RequestId id, Login& login) {
  if (!login.wants_token) return report(login, std::nullopt);
  if (!signs_tokens_) {
    login.token = draw_letters(loop_);
    return report(login, std::nullopt);
  }
  const std::int64_t expires =
      (loop_.wall_now().unix_nanoseconds / 1'000'000 + options_.signed_token_ttl.milliseconds()) / 1'000;
  login.is_signing = true;
  login.work = std::to_string(login.check.auth_revision) + " " + std::to_string(expires) + " " + login.user;
  queue_.add(login.work, port::Claims{login.user, login.check.auth_revision, expires}, id);
}

void Authenticator::report(const Login& login, std::optional<ErrorCode> error) {
  if (login.is_local)
    return error ? answer_locally(login.check.id, login, error) : check_locally(login.check.id, login);
  const bool issues = !error.has_value() && !signs_tokens_ && login.wants_token;
  replica_.post(PasswordChecked{login.check.login, login.check.auth_revision, error,
                                issues ? token_digest(hashes_, login.token) : ""});
}

void Authenticator::reply(std::vector<Reply> replies) {
  for (Reply& answer : replies) {
    const auto login = logins_.extract(answer.id);
    if (login.empty()) continue;
    queue_.leave(login.mapped().work, answer.id);
    if (auto* response = get_if<Bytes>(&answer.result)) *response = with_token(response->view(), login.mapped());
  }
  clients_->reply(std::move(replies));
}

Bytes Authenticator::with_token(BytesView response, const Login& login) const {
  BytesView header;
  std::string index;
  ASSERT(kv::read_fields(response, kv::field(proto::AuthenticateResponse::header, header),
                         kv::field(proto::AuthenticateResponse::token, index)));
  std::string token = signs_tokens_ ? login.token : login.token + "." + index;
  if (!login.wants_token) token = std::to_string(login.check.auth_revision);
  return kv::build_message([&](auto& out) {
    out.part(proto::AuthenticateResponse::header, header);
    out.text(proto::AuthenticateResponse::token, token);
  });
}

void Authenticator::remember(const std::string& check) {
  if (!passed_.insert(check).second) return;
  passed_until_.emplace_back(loop_.now() + Duration::milliseconds(static_cast<std::int64_t>(limits_.password_cache_ms)),
                             check);
}

void Authenticator::forget_old_checks() {
  for (; !passed_until_.empty() && passed_until_.front().first <= loop_.now(); passed_until_.pop_front()) {
    passed_.erase(passed_until_.front().second);
  }
  if (!passed_until_.empty()) loop_.run_at(*this, passed_until_.front().first);
}

}  // namespace metastore::login
