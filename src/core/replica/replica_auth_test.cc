#include <doctest/doctest.h>

#include "core/kv/message.h"
#include "core/replica/cluster_driver_test.h"

namespace metastore::testing {
namespace {

Bytes two_texts(BytesView first, BytesView second = "") {
  return kv::build_message([&](auto& out) {
    out.text(1, first);
    out.text(2, second);
  });
}

/// Three members, and calls that wait for their ends.
struct Secured : Cluster {
  Secured() : Cluster(3) { begin(); }

  void start_call(std::uint64_t n, kv::Method method, Bytes message, const auth::Caller& caller) {
    post(n, ClientRequest{.id = RequestId(++last), .method = method, .message = std::move(message), .caller = caller});
  }
  std::optional<ErrorCode> end_call(std::uint64_t n) {
    REQUIRE(run_until([&] { return at(n).has_answered(last); }));
    return at(n).error(last);
  }
  std::optional<ErrorCode> call(std::uint64_t n, kv::Method method, Bytes message,
                                const auth::Caller& caller = auth::Caller::user("root")) {
    start_call(n, method, std::move(message), caller);
    return end_call(n);
  }
  void enable() {
    for (const char* user : {"root", "alice"}) REQUIRE_FALSE(call(leader(), kv::Method::user_add, two_texts(user)));
    REQUIRE_FALSE(call(leader(), kv::Method::user_grant_role, two_texts("root", "root")));
    REQUIRE_FALSE(call(leader(), kv::Method::auth_enable, {}));
  }
  auth::Caller log_in() {
    start_call(leader(), kv::Method::authenticate, two_texts("root"), {});
    REQUIRE(run_until([&] { return !at(leader()).password_checks.empty(); }));
    const PasswordCheck& check = at(leader()).password_checks.back();
    post(leader(), PasswordChecked{check.login, check.auth_revision, std::nullopt, "digest"});
    REQUIRE_FALSE(end_call(leader()));
    return {auth::Caller::Kind::token, Bytes::copy_of("digest"),
            std::stoull(answer<etcdserverpb::AuthenticateResponse>(leader(), last)->token())};
  }

  std::uint64_t last = 0;
};

}  // namespace

TEST_CASE("users cannot be added until all members know their commands") {
  Secured cluster;
  const std::uint64_t old = cluster.follower();
  for (const bool is_upgraded : {false, true}) {
    cluster.crash(old);
    cluster.config(old).version = is_upgraded ? published_version() : "3.7.1";
    cluster.restart(old);
    cluster.begin();
    const auto expected = is_upgraded ? std::nullopt : std::optional(ErrorCode::not_capable);
    CHECK(cluster.call(cluster.leader(), kv::Method::user_add, two_texts("root")) == expected);
    CHECK(cluster.call(cluster.leader(), kv::Method::authenticate, two_texts("root")) == ErrorCode::auth_not_enabled);
    CHECK((cluster.at(cluster.leader()).replica.accounts().hash() != 0) == is_upgraded);
  }
}

TEST_CASE("a member that has not applied a login waits for it, with calls and with streams") {
  Secured cluster;
  cluster.enable();
  const std::uint64_t lagging = cluster.follower();
  cluster.run(Duration::seconds(1));
  cluster.isolated = {lagging};
  auth::Caller token = cluster.log_in();
  cluster.isolated = {};
  const RequestId stream(1'000);
  cluster.post(lagging, StreamOpened{.id = stream, .method = kv::Method::lease_keep_alive, .caller = token});
  cluster.post(lagging, StreamRequest{stream, kv::encode_keep_alive(LeaseId(5))});
  cluster.post(lagging, StreamRequestsEnded{stream});
  CHECK_FALSE(cluster.call(lagging, kv::Method::range, range("k", true), token));
  REQUIRE(cluster.run_until([&] { return !cluster.at(lagging).stream_ends.empty(); }));
  CHECK_FALSE(cluster.at(lagging).stream_ends.front().error);
  CHECK(cluster.at(lagging).received<etcdserverpb::LeaseKeepAliveResponse>(stream).size() == 1);

  token = {auth::Caller::Kind::token, Bytes::copy_of("forged"), 1'000'000};
  CHECK(cluster.call(lagging, kv::Method::put, put("k", "v"), token) == ErrorCode::invalid_auth_token);
}

TEST_CASE("each use of a simple token starts its time to live again") {
  Secured cluster;
  cluster.enable();
  const auth::Caller token = cluster.log_in();
  for (const int seconds : {200, 200, 301}) {
    cluster.run(Duration::seconds(seconds));
    CHECK(cluster.call(1, kv::Method::put, put("k", "v"), token).has_value() == (seconds > 300));
  }
}

TEST_CASE("a follower that does not know of authentication yet lets no anonymous change through") {
  Secured cluster;
  const std::uint64_t lagging = cluster.follower();
  cluster.run(Duration::seconds(1));
  cluster.isolated = {lagging};
  cluster.enable();
  cluster.isolated = {};
  REQUIRE_FALSE(cluster.at(lagging).replica.accounts().is_enabled());
  SUBCASE("of keys") { CHECK(cluster.call(lagging, kv::Method::put, put("k", "v"), {}) == ErrorCode::user_empty); }
  SUBCASE("of members") {
    etcdserverpb::MemberUpdateRequest update;
    update.set_id(lagging);
    update.add_peerurls("http://elsewhere:1");
    CHECK(cluster.call(lagging, kv::Method::member_update, encoded(update), {}) == ErrorCode::user_empty);
    CHECK_FALSE(cluster.call(lagging, kv::Method::member_update, encoded(update)));
  }
}

TEST_CASE("a client cannot name its own caller in a request that a follower forwards") {
  Secured cluster;
  cluster.enable();
  const Bytes forged = kv::with_caller(kv::encode_keep_alive(LeaseId(5)).view(), auth::Caller::member());
  for (const kv::Method method : {kv::Method::lease_time_to_live, kv::Method::lease_revoke}) {
    CHECK(cluster.call(cluster.follower(), method, forged, {}) == ErrorCode::user_empty);
  }
}

TEST_CASE("a password is checked again if users change before its token is issued") {
  Secured cluster;
  cluster.enable();
  const std::uint64_t leader = cluster.leader();
  const std::vector<PasswordCheck>& checks = cluster.at(leader).password_checks;
  cluster.start_call(leader, kv::Method::authenticate, two_texts("alice"), {});
  const std::uint64_t login = cluster.last;
  REQUIRE(cluster.run_until([&] { return checks.size() == 1; }));
  const kv::AuthRequest change{.method = kv::Method::user_change_password, .user = "alice", .hash = "bmV3"};
  cluster.start_call(leader, change.method, kv::encode_without_password(change), auth::Caller::user("root"));
  SUBCASE("before the result arrives") { REQUIRE_FALSE(cluster.end_call(leader)); }
  SUBCASE("before its entry is applied") {}
  cluster.post(leader, PasswordChecked{checks[0].login, checks[0].auth_revision, std::nullopt, "digest"});
  REQUIRE(cluster.run_until([&] { return checks.size() == 2; }));
  CHECK(checks[1].hash == "new");
  CHECK_FALSE(cluster.at(leader).has_answered(login));
  CHECK(cluster.call(leader, kv::Method::status, {}, {auth::Caller::Kind::token, Bytes::copy_of("digest")}) ==
        ErrorCode::invalid_auth_token);
}

TEST_CASE("a token manages nothing after its user has got a new password, also at a member that lags") {
  Secured cluster;
  cluster.enable();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t lagging = cluster.follower();
  const auth::Caller jwt = auth::Caller::user("root", cluster.at(leader).replica.accounts().revision());
  const auth::Caller simple = cluster.log_in();
  CHECK(!cluster.call(lagging, kv::Method::role_add, two_texts("first"), jwt));
  CHECK(!cluster.call(lagging, kv::Method::user_change_password, two_texts("alice"), jwt));
  CHECK(!cluster.call(lagging, kv::Method::role_add, two_texts("second"), jwt));
  cluster.isolated = {lagging};
  REQUIRE(!cluster.call(leader, kv::Method::user_change_password, two_texts("root")));
  cluster.isolated = {};
  for (const auth::Caller& caller : {jwt, simple})
    cluster.start_call(lagging, kv::Method::role_add, two_texts("third"), caller);
  CHECK(cluster.end_call(lagging) == ErrorCode::invalid_auth_token);
  CHECK(cluster.at(lagging).error(cluster.last - 1) == ErrorCode::invalid_auth_token);
  cluster.run(Duration::seconds(2));
  cluster.crash(lagging);
  cluster.restart(lagging);
  cluster.begin();
  CHECK(cluster.call(lagging, kv::Method::role_add, two_texts("third"), jwt) == ErrorCode::invalid_auth_token);
  const auth::Caller fresh = auth::Caller::user("root", cluster.at(leader).replica.accounts().revision());
  CHECK(!cluster.call(lagging, kv::Method::role_add, two_texts("third"), fresh));
}

}  // namespace metastore::testing
