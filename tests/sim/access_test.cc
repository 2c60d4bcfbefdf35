// Logins and permissions of one whole member without faults. Each request is alone, so auth/exact-permissions allows
// exactly one answer.
#include "sim/oracles/auth/access.h"

#include <doctest/doctest.h>

#include <cstdlib>

#include "core/base/field_codec.h"
#include "core/kv/message.h"
#include "server/member.h"
#include "sim/clients/auth_workload.h"
#include "sim/clients/workload.h"
#include "sim/transport/wire.h"
#include "sim/world/crypto_sim.h"

namespace metastore::sim {
namespace {

struct CountedHashes final : port::Hashes {
  std::string sha256(BytesView bytes) const override { return real.sha256(bytes); }
  std::string hash_password(const std::string& password, BytesView salt) const override {
    return real.hash_password(password, salt);
  }
  bool matches(const std::string& password, const std::string& hash) const override {
    ++checks;
    last_hash = hash;
    return real.matches(password, hash);
  }
  CryptoSim real;
  mutable int checks = 0;
  mutable std::string last_hash;
};

const port::Credentials root_certificate{.common_name = "root"};

class LoneMember final : port::ClientExecutor, port::Observer, port::Supervisor, port::Logger {
 public:
  using Ending = Variant<Bytes, ErrorCode>;

  explicit LoneMember(bool signs_tokens = false, const Limits& limits = {}) {
    server::MemberOptions options;
    options.config.name = "m";
    options.config.limits = limits;
    options.logins.trusts_common_names = true;
    options.new_cluster = {MemberId(1), ClusterId(1), {{.id = MemberId(1), .peer_urls = {"http://127.0.0.1:1"}}}};
    login::CryptoPorts crypto{hashes, signs_tokens ? &hashes.real : nullptr};
    const Duration work = Duration::milliseconds(50);
    crypto.workers.push_back(std::make_unique<WorkerSim>(world_, Prng(1, "worker"), WorkerLatency{work, work}));
    member_ = server::LocalMember::boot(options, {.loop = loop_,
                                                  .crypto = std::move(crypto),
                                                  .network = *site_,
                                                  .logger = *this,
                                                  .supervisor = *this,
                                                  .observer = this,
                                                  .clients = this})
                  .value();
    while (!is_ready_) REQUIRE(world_.step());
  }

  RequestId start(const DrawnCall& call, const port::Credentials& credentials) {
    last_ = last_.next();
    if (kv::kind(call.method) == kv::Kind::unary) {
      member_->inbox().post_call(ClientRequest{last_, call.method, call.message}, credentials);
    } else {
      member_->inbox().post_call(StreamOpened{last_, call.method}, credentials);
      member_->inbox().post(StreamRequest{last_, call.message});
    }
    return last_;
  }
  Ending finish(RequestId id) {
    while (!endings_.contains(id)) ASSERT(world_.step());
    return std::move(endings_.extract(id).mapped());
  }
  Ending call(const DrawnCall& call, const port::Credentials& credentials = root_certificate) {
    return finish(start(call, credentials));
  }
  void wait(Duration time) {
    struct Alarm final : port::Task {
      void run() override { has_rung = true; }
      bool has_rung = false;
    } alarm;
    world_.after(time, alarm);
    while (!alarm.has_rung) world_.step();
  }

  CountedHashes hashes;
  AccessOracle oracle{Config().token_ttl};
  std::string seen;  ///< All inputs and effects, once it is not empty.

 private:
  void serve() override { is_ready_ = true; }
  void reply(std::vector<Reply> replies) override {
    for (Reply& reply : replies) endings_.emplace(reply.id, std::move(reply.result));
  }
  void stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) override {
    for (const Chunk& chunk : chunks) {
      if (endings_.emplace(chunk.id, Bytes()).second) member_->inbox().post(StreamClosed{chunk.id});
    }
    for (const StreamEnd& end : ends) endings_.emplace(end.id, Bytes());
  }
  void on_input(const Input& input) override {
    oracle.on_input(1, input, member_->replica());
    if (Encoder out(seen); !seen.empty()) write_value(out, input);
  }
  void on_effects(const Effects& effects) override {
    oracle.on_effects(1, loop_.now(), effects, member_->replica());
    if (Encoder out(seen); !seen.empty()) write_value(out, effects);
  }
  void member_failed(const port::StorageError& error) override { FAIL(error.message()); }
  void member_removed() override { FAIL("removed"); }
  void log(const std::vector<LogLine>&) override {}

  World world_;
  LoopSim loop_{world_, Prng(1, "loop"), 0};
  NetworkSim network_{world_, Prng(1, "network"), {}, {}};
  const std::unique_ptr<port::Network> site_ = network_.at(1);
  std::unique_ptr<server::LocalMember> member_;
  bool is_ready_ = false;
  RequestId last_;
  std::map<RequestId, Ending> endings_;
};

DrawnCall about_user(BytesView user, kv::Method method, BytesView second) {
  return {method, kv::build_message([&](auto& out) {
            out.text(1, user);
            out.text(2, second);
          })};
}
DrawnCall about_root(kv::Method method, BytesView second) { return about_user("root", method, second); }

void enable(LoneMember& member) {
  REQUIRE(member.call(about_root(kv::Method::user_add, "first secret")).index() == 0);
  REQUIRE(member.call(about_root(kv::Method::user_grant_role, "root")).index() == 0);
  REQUIRE(member.call({kv::Method::auth_enable, {}}).index() == 0);
}

void run_users(std::uint64_t seed, int requests, Counts& counts) {
  constexpr std::uint64_t users = 3;
  Plan plan = speed_plan();
  plan.seed = seed;
  plan.keys = 12;
  plan.leased_percent = 40;
  plan.mix = {10, 4, 6, 3, 8, 1, 1, 1, 2, 2, 1, 1};
  History history;
  Workload keys(plan, history);
  AuthWorkload accounts(seed, users, plan.keys);
  Prng prng(seed, "test");
  LoneMember member(seed % 3 == 0);
  std::vector<port::Credentials> credentials(users + 1);
  for (accounts.begin_set_up(); requests > 0 && member.oracle.complaint().empty();) {
    if (accounts.is_setting_up() || prng.chance(1, 30)) {
      member.call(accounts.draw_change());
      continue;
    }
    const std::uint64_t user = prng.below(users + 1);
    port::Credentials& own = credentials[user];
    if (prng.chance(1, 40)) own = {.common_name = prng.chance(1, 5) ? "" : AuthWorkload::user_name(user)};
    if (prng.chance(1, 2'000)) member.wait(Duration::seconds(301));
    const std::uint64_t percent = prng.below(100);
    if (percent < 8) {
      const LoneMember::Ending login = member.call(accounts.draw_login(AuthWorkload::user_name(user)), own);
      if (const auto* response = get_if<Bytes>(&login)) own.token = decode_token(response->view());
    } else if (percent < 25) {
      member.call(percent < 11 ? accounts.draw_change() : accounts.draw_read(), own);
    } else if (percent < 30 && !history.leases().empty()) {
      member.call({kv::Method::lease_keep_alive, Bytes::copy_of(encode_keep_alive(history.leases().back()))}, own);
    } else {
      const Request& request = history.begin(1, 1, keys.draw(Instant()), Instant()).request;
      member.call({method_of(request), Bytes::copy_of(encode_request(request))}, own);
    }
    --requests;
  }
  REQUIRE_MESSAGE(member.oracle.complaint() == "", "seed ", seed);
  member.oracle.count(counts);
}

}  // namespace

TEST_CASE("random requests of random users are permitted and denied as the model says") {
  const char* const wanted = std::getenv("METASTORE_ACCESS_REQUESTS");
  constexpr int requests_a_seed = 5'000;
  Counts counts;
  for (int seed = 1; seed <= (wanted != nullptr ? std::atoi(wanted) / requests_a_seed : 4); ++seed)
    run_users(seed, requests_a_seed, counts);
  for (const auto& row : counts.rows()) {
    MESSAGE(row.first, ": ", row.second);
    // This member's watches are closed at once. Those of seeds stay open.
    CHECK((row.second > 0) == (row.first != "judged: O7 watches ended with their permission"));
  }
}

TEST_CASE("a thousand equal logins cost one check, and a changed password never passes") {
  LoneMember member;
  enable(member);
  const DrawnCall login = about_root(kv::Method::authenticate, "first secret");
  std::vector<RequestId> ids;
  for (int i = 0; i < 1'000; ++i) ids.push_back(member.start(login, {}));
  std::set<std::string> tokens;
  for (const RequestId id : ids) tokens.insert(decode_token(get_as<Bytes>(member.finish(id)).view()));
  CHECK(tokens.size() == ids.size());
  CHECK(member.call(login).index() == 0);
  CHECK(member.hashes.checks == 1);
  member.wait(Duration::seconds(61));
  CHECK(member.call(login).index() == 0);
  CHECK(member.hashes.checks == 2);
  REQUIRE(member.call(about_root(kv::Method::user_change_password, "second secret")).index() == 0);
  CHECK(get_as<ErrorCode>(member.call(login)) == ErrorCode::auth_failed);
}

TEST_CASE("a failed login costs one check against a stored hash, whether its user exists or not") {
  using enum kv::Method;
  LoneMember member;
  enable(member);
  const Bytes without_password =
      kv::encode_without_password({.method = user_add, .user = "bare", .has_no_password = true});
  REQUIRE(member.call({user_add, without_password}).index() == 0);
  REQUIRE(member.call(about_user("emptied", user_add, "word")).index() == 0);
  REQUIRE(member.call(about_user("emptied", user_change_password, "")).index() == 0);
  // The member now remembers that this password is right for the only stored hash.
  REQUIRE(member.call(about_root(authenticate, "first secret")).index() == 0);
  const std::string stored_hash = member.hashes.last_hash;
  for (const port::Credentials& credentials : {port::Credentials{}, port::Credentials{.is_local = true}}) {
    for (const BytesView user : {"root", "missing", "bare", "emptied"}) {
      for (const BytesView password : {"wrong", "", "first secret", "first secret"}) {
        if (user == "root" && password == "first secret") continue;
        member.hashes.checks = 0;
        CHECK(get_as<ErrorCode>(member.call(about_user(user, authenticate, password), credentials)) ==
              (user == "bare" ? ErrorCode::no_password_user : ErrorCode::auth_failed));
        CHECK(member.hashes.checks == 1);
        CHECK(member.hashes.last_hash == stored_hash);
      }
    }
  }
  member.hashes.checks = 0;
  const RequestId first = member.start(about_user("missing", authenticate, "wrong"), {});
  member.call(about_user("missing too", authenticate, "wrong"));
  member.finish(first);
  CHECK(member.hashes.checks == 2);
}

TEST_CASE("password checks beyond the limit are refused, and those of logins that timed out are dropped") {
  LoneMember member(false, {.passwords_pending_max = 500});
  enable(member);
  std::vector<RequestId> ids;
  for (int i = 0; i < 600; ++i)
    ids.push_back(member.start(about_root(kv::Method::authenticate, std::to_string(i)), {}));
  std::map<ErrorCode, int> errors;
  for (const RequestId id : ids) ++errors[get_as<ErrorCode>(member.finish(id))];
  CHECK(errors[ErrorCode::too_many_requests] == 100);
  CHECK(errors[ErrorCode::timeout] > 300);
  member.wait(Duration::seconds(60));
  CHECK(member.hashes.checks < 200);
}

TEST_CASE("no input and no effect holds a password or a token") {
  for (const bool signs_tokens : {false, true}) {
    LoneMember member(signs_tokens);
    member.seen = "from here on";
    enable(member);
    const std::string token =
        decode_token(get_as<Bytes>(member.call(about_root(kv::Method::authenticate, "first secret"))).view());
    CHECK(member.call(about_root(kv::Method::user_change_password, "second secret"), {token}).index() == 0);
    const auto error_of = [&](const DrawnCall& call) { return get_as<ErrorCode>(member.call(call)); };
    CHECK(error_of({kv::Method::user_add, Bytes::copy_of("\x12\x40 cut secret")}) == ErrorCode::undecodable);
    CHECK(error_of(about_root(kv::Method::user_add, "secret" + std::string(67, 'x'))) == ErrorCode::password_too_long);
    CHECK(error_of(about_root(kv::Method::user_add, std::string("secret") + '\0')) == ErrorCode::password_has_zero);
    CHECK(member.seen.contains("root"));
    CHECK(!member.seen.contains("secret"));
    CHECK(!member.seen.contains(token.substr(0, 16)));
  }
}

}  // namespace metastore::sim
