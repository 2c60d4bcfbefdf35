// Stands between the clients' calls and the replica, and keeps secrets out of the core (law 7). On the way in,
// credentials become a caller, and a password becomes a hash or the result of a check. On the way out, the reply to a
// login gets its token. It decides nothing about permissions.
#ifndef METASTORE_LOGIN_AUTHENTICATOR_H_
#define METASTORE_LOGIN_AUTHENTICATOR_H_

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/kv/auth_messages.h"
#include "login/callers.h"
#include "login/crypto_queue.h"

namespace metastore {
class Host;
}

namespace metastore::login {

struct LoginOptions {
  bool trusts_common_names = false;
  Duration signed_token_ttl = Duration::seconds(300);
  std::string root_password = {};  ///< Of --initial-root-password-file; or empty.
};

class Authenticator final : public port::Inbox,
                            public port::ClientExecutor,
                            public port::PasswordExecutor,
                            private port::Task {
 public:
  /// `loop` and `replica` outlive this.
  Authenticator(const LoginOptions& options, const Limits& limits, CryptoPorts crypto, port::Loop& loop,
                port::Inbox& replica);
  ~Authenticator() override { loop_.cancel(*this); }
  /// Must be called before the first call is posted.
  void answer_to(port::ClientExecutor& clients) { clients_ = &clients; }
  /// Where refusals by a limit are reported.
  void log_to(port::Logger& log) { log_ = &log; }
  /// Whose users decide a login with Credentials::is_local, which never reaches the replica.
  void check_locally_at(const Host& host) { host_ = &host; }
  /// For Config. It is slow, so call it before the loop runs.
  std::string hash_root_password() const;
  auth::Caller caller_of(const port::Credentials& credentials) const { return callers_.of(credentials); }

  void post(Event event) override { post_call(std::move(event), {}); }
  void post_call(Event event, const port::Credentials& credentials) override;
  void storage_failed(const port::StorageError& error) override { replica_.storage_failed(error); }

  /// Also warns if the cluster does not have this member's initial password.
  void serve() override;
  void send_away(bool is_away) override { clients_->send_away(is_away); }
  void set_stale(bool is_stale) override { clients_->set_stale(is_stale); }
  void on_turn(const port::Capacity& capacity) override { clients_->on_turn(capacity); }
  void reply(std::vector<Reply> replies) override;
  void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) override {
    clients_->stream(std::move(chunks), std::move(ends));
  }
  void check(std::vector<PasswordCheck> checks) override;

 private:
  struct Login {
    std::string user;
    std::string password;
    bool wants_token = true;
    bool is_local = false;
    PasswordCheck check = {};  ///< The latest one.
    std::string work = {};     ///< The name of the latest work for it.
    std::string token = {};    ///< A JWT, or the secret of a simple token.
    bool is_signing = false;
  };

  void run() override;
  std::optional<ErrorCode> take_password(ClientRequest request, const port::Credentials& credentials);
  /// Checks the password of a local login, unless that has just been done against the user's current hash.
  void check_locally(RequestId id, const Login& login);
  void answer_locally(RequestId id, const Login& login, std::optional<ErrorCode> error);
  /// False if too many passwords wait. That is logged.
  bool has_room();
  void on_hashed(ClientRequest request, const std::string& hash);
  void on_matched(RequestId id, Login& login);
  void report(const Login& login, std::optional<ErrorCode> error);
  Bytes with_token(BytesView response, const Login& login) const;
  void remember(const std::string& check);
  void forget_old_checks();

  const LoginOptions options_;
  const Limits limits_;
  const port::Hashes& hashes_;
  const bool signs_tokens_;
  port::Loop& loop_;
  port::Inbox& replica_;
  port::ClientExecutor* clients_ = nullptr;
  port::Logger* log_ = nullptr;
  const Host* host_ = nullptr;
  mutable Callers callers_;  ///< It remembers verified tokens.
  std::map<RequestId, Login> logins_;
  std::map<RequestId, ClientRequest> hashing_;  ///< Requests that wait for the hash of their password.
  std::vector<Reply> own_replies_;
  /// A check is named by a hash of this key, the stored hash and the password. So a changed password never passes.
  std::string check_key_;
  std::set<std::string> passed_;
  std::deque<std::pair<Instant, std::string>> passed_until_;
  CryptoQueue queue_;
};

}  // namespace metastore::login

#endif  // METASTORE_LOGIN_AUTHENTICATOR_H_
