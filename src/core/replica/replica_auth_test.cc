#include <doctest/doctest.h>

#include "core/kv/command.h"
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
  explicit Secured(const Config& base = test_config()) : Cluster(3, base) { begin(); }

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

/// Alice may read the keys from "a" to "c", and watches them at a follower.
struct Watched : Secured {
  static constexpr RequestId stream{1'000};

  explicit Watched(bool has_token = true, const Config& base = test_config()) : Secured(base), member(follower()) {
    enable();
    change(kv::Method::role_add, two_texts("readers"));
    permit("a", "b");
    permit("b", "c");
    change(kv::Method::user_grant_role, two_texts("alice", "readers"));
    run(Duration::seconds(1));
    auth::Caller alice =
        auth::Caller::user("alice", has_token ? at(member).replica.accounts().revision() : auth::ageless);
    if (has_token) alice.expires_at = now() + Duration::seconds(2);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("a");
    request.mutable_create_request()->set_range_end("c");
    post(member, StreamOpened{.id = stream, .method = kv::Method::watch, .caller = alice});
    post(member, StreamRequest{stream, encoded(request)});
    REQUIRE(events_after(kv::Method::put, put("a", "v")) == 1);
  }

  void change(kv::Method method, Bytes message) { REQUIRE(!call(leader(), method, std::move(message))); }
  void permit(const std::string& key, const std::string& end) {
    etcdserverpb::AuthRoleGrantPermissionRequest request;
    request.set_name("readers");
    request.mutable_perm()->set_key(key);
    request.mutable_perm()->set_range_end(end);
    change(kv::Method::role_grant_permission, encoded(request));
  }
  void revoke_b() {
    etcdserverpb::AuthRoleRevokePermissionRequest request;
    request.set_role("readers");
    request.set_key("b");
    request.set_range_end("c");
    change(kv::Method::role_revoke_permission, encoded(request));
  }
  int events_after(kv::Method method, Bytes message) {
    change(method, std::move(message));
    isolated.clear();
    run(Duration::seconds(3));
    int events = 0;
    for (const auto& response : at(member).received<etcdserverpb::WatchResponse>(stream))
      events += response.events_size();
    return events;
  }
  bool gets(const std::string& key) { return events_after(kv::Method::put, put(key, "v")) > 0; }
  bool has_ended() { return at(member).stream_ends == std::vector<StreamEnd>{{stream, ErrorCode::stopped}}; }

  const std::uint64_t member;
};

Bytes new_password(const std::string& user) {
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name(user);
  request.set_hashedpassword("bmV3");
  return encoded(request);
}

}  // namespace

TEST_CASE("a watch ends at the first event that its user may no longer read, and not before") {
  Watched watched;
  watched.revoke_b();
  watched.permit("b", "c");
  watched.change(kv::Method::user_change_password, new_password("root"));
  CHECK(watched.gets("b"));
  watched.revoke_b();
  CHECK(watched.gets("a"));
  CHECK(watched.at(watched.member).stream_ends.empty());
  CHECK(!watched.gets("b"));
  CHECK(watched.has_ended());
}

TEST_CASE("a new password ends a watch with a token, and a deleted user ends any watch") {
  for (const bool has_token : {true, false}) {
    Watched watched(has_token);
    watched.change(kv::Method::user_change_password, new_password("alice"));
    CHECK(watched.gets("a") == !has_token);
    watched.change(kv::Method::user_delete, two_texts("alice"));
    CHECK(!watched.gets("a"));
    CHECK(watched.has_ended());
  }
}

TEST_CASE("a watcher gets no part of a large revision that its user may no longer read") {
  Config config = test_config();
  config.limits.watch_catch_up_records = 2;
  Watched watched(true, config);
  etcdserverpb::TxnRequest txn;
  for (const char* key : {"a1", "a2", "a3", "a4", "b1"}) txn.add_success()->mutable_request_put()->set_key(key);
  CHECK(watched.events_after(kv::Method::txn, encoded(txn)) == 5);
  watched.revoke_b();
  CHECK(watched.events_after(kv::Method::txn, encoded(txn)) == 0);
  CHECK(watched.has_ended());
}

TEST_CASE("a watcher that catches up after a snapshot is judged by the users of that snapshot") {
  Config config = test_config();
  config.limits.log_entries_kept = 1;
  for (const std::string user : {"root", "alice"}) {
    Watched watched(true, config);
    watched.isolated = {watched.member};
    watched.change(kv::Method::user_change_password, new_password(user));
    for (int i = 0; i < 10; ++i) watched.change(kv::Method::put, put("b", "v"));
    watched.run(Duration::seconds(15));
    CHECK(watched.gets("z") == (user == "root"));
    CHECK(watched.has_ended() == (user == "alice"));
    CHECK(!watched.at(watched.member).replica.metrics().counts.snapshots_received.empty());
  }
}

TEST_CASE("an anonymous watch ends at its first event after authentication is enabled") {
  Secured cluster;
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  const std::uint64_t leader = cluster.leader();
  cluster.post(leader, StreamOpened{.id = Watched::stream, .method = kv::Method::watch});
  cluster.post(leader, StreamRequest{Watched::stream, encoded(request)});
  cluster.enable();
  REQUIRE(!cluster.call(leader, kv::Method::put, put("a", "v")));
  CHECK(cluster.at(leader).received<etcdserverpb::WatchResponse>(Watched::stream).size() == 1);
  CHECK(cluster.at(leader).stream_ends == std::vector<StreamEnd>{{Watched::stream, ErrorCode::stopped}});
}

TEST_CASE("a learner that has not started restricts no call on users, roles or keys") {
  Config config = test_config();
  config.strict_reconfig_check = false;
  Secured cluster(config);
  const std::uint64_t leader = cluster.leader();
  etcdserverpb::MemberAddRequest learner;
  learner.add_peerurls("http://learner:2380");
  learner.set_islearner(true);
  REQUIRE(!cluster.call(leader, kv::Method::member_add, encoded(learner)));
  CHECK(!cluster.call(leader, kv::Method::role_add, two_texts("role")));
  CHECK(!cluster.call(leader, kv::Method::user_add, two_texts("user")));
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("a");
  etcdserverpb::RangeRequest& interval = *txn.add_success()->mutable_request_range();
  interval.set_key("a");
  interval.set_range_end("z");
  REQUIRE(!cluster.call(leader, kv::Method::txn, encoded(txn)));
  const raft::Raft& raft = cluster.at(leader).replica.raft();
  CHECK(kv::decode_command(raft.entry(raft.last_index()).data.view())->rule == kv::TxnRule::unbounded);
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

TEST_CASE("a JWT is invalid once its user is deleted, also if a new password had ended it before") {
  for (const bool changes_password : {false, true}) {
    Secured cluster;
    cluster.enable();
    const std::uint64_t leader = cluster.leader();
    const auth::Caller jwt = auth::Caller::user("alice", cluster.at(leader).replica.accounts().revision());
    CHECK(!cluster.call(leader, kv::Method::user_get, two_texts("alice"), jwt));
    if (changes_password) REQUIRE(!cluster.call(leader, kv::Method::user_change_password, two_texts("alice")));
    REQUIRE(!cluster.call(leader, kv::Method::user_delete, two_texts("alice")));
    CHECK(cluster.call(leader, kv::Method::lease_leases, {}, jwt) == ErrorCode::invalid_auth_token);
  }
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
