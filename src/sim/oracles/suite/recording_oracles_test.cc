// A right replica, whose inputs or effects are changed on their way to the oracle.
#include "sim/oracles/suite/recording_oracles.h"

#include <doctest/doctest.h>

#include "core/kv/message.h"
#include "core/replica/stored/conf_change.h"
#include "recorder/block_writer.h"
#include "sim/transport/wire.h"

namespace metastore::sim::recording_oracles_test {
namespace {

using Lie = void (*)(std::vector<Input>&, Effects&);
constexpr RequestId stream(1);

/// The only member of a cluster. The state of one with another id is not compared, as if it were redacted.
struct Recorded {
  explicit Recorded(RecordedClusterOracle& cluster_, std::uint64_t source_ = 1, MemberId id = MemberId(7),
                    const Limits& limits = {})
      : cluster(cluster_),
        source(source_),
        replica({.member = id,
                 .incarnation = Incarnation(1),
                 .name = "m",
                 .is_redacted = id != MemberId(7),
                 .limits = limits},
                founded(id), now) {
    anchor();
    now = now + Duration::seconds(2);
    turn({});
  }
  static Recovered founded(MemberId id) {
    Recovered recovered;
    recovered.log.hard_state = {Term(1), MemberId(), LogIndex(1)};
    recovered.log.entries = bootstrap_entries({{.id = id, .name = "m", .peer_urls = {"http://p"}}});
    return recovered;
  }
  explain::TracePoint stamp(std::uint64_t event) const { return {{(now - Instant()).nanoseconds()}, now, event}; }
  void anchor() {
    dialogue.on_anchor(replica, stamp(events));
    oracles.emplace(replica, dialogue, stamp(events), cluster, source);
  }

  /// Runs turns until the member sleeps, and tells `lie` about each.
  void turn(std::vector<Event> waiting, Lie lie = nullptr) {
    while ((!waiting.empty() || wake_at <= now) && found.empty()) {
      std::vector<Input> inputs = {{now, Woken{}}};
      for (Event& event : std::exchange(waiting, {})) inputs.push_back({now, std::move(event)});
      inputs.push_back({now, BatchEnded{}});
      Effects effects;
      for (const Input& input : inputs) replica.step(input, effects);
      wake_at = effects.wake_at;
      for (const raft::LogWrite& write : effects.log_writes) waiting.emplace_back(LogWritten{write.id});
      if (effects.checkpoint) waiting.emplace_back(CheckpointWritten{effects.checkpoint->applied_index});
      if (!replica.trail().applied.empty()) applied = replica.trail().applied.back();
      if (lie != nullptr) lie(inputs, effects);
      const explain::TracePoint first{stamp(0).wall, inputs.front().now,
                                      std::exchange(events, events + inputs.size()) + 1};
      dialogue.on_turn(replica, inputs, effects, first);
      if (awaits_snapshot && replica.store().compact_revision() <= Revision()) continue;
      if (std::exchange(awaits_snapshot, false)) inputs.front().event = ImageInstalled{};
      if (const auto finding = oracles->on_turn(inputs, effects, first))
        found = oracle_name(finding->oracle) + ": " + finding->text;
    }
  }
  void ask(const Request& request, Lie lie = nullptr) { call(method_of(request), encode_request(request), lie); }
  ClientRequest call_of(kv::Method method, BytesView message) {
    return {.id = RequestId(++calls), .method = method, .message = Bytes::copy_of(message), .caller = caller};
  }
  void call(kv::Method method, BytesView message, Lie lie = nullptr) { turn({call_of(method, message)}, lie); }
  void watch(const WatchSession& session, Lie lie = nullptr) {
    turn({StreamOpened{.id = stream, .caller = caller}, StreamRequest{stream, Bytes::copy_of(encode_watch(session))}},
         lie);
  }
  void enable_authentication() {
    const auto about = [](BytesView user, BytesView role) {
      return kv::build_message([&](auto& out) {
        out.text(1, user);
        out.text(2, role);
      });
    };
    for (const char* user : {"root", "ann"}) call(kv::Method::user_add, about(user, "").view());
    call(kv::Method::user_grant_role, about("root", "root").view());
    call(kv::Method::auth_enable, "");
    REQUIRE(replica.accounts().is_enabled());
  }
  void expect(Oracle oracle, std::string_view words) const {
    INFO(found);
    CHECK(found.starts_with(oracle_name(oracle)));
    CHECK(found.contains(words));
  }

  RecordedClusterOracle& cluster;
  const std::uint64_t source;
  Instant now = Instant() + Duration::seconds(1);
  Instant wake_at;
  Replica replica;
  explain::Dialogue dialogue;
  std::optional<RecordingOracles> oracles;
  auth::Caller caller = auth::Caller::user("root");
  std::uint64_t events = 0;
  std::uint64_t calls = 1;
  /// The oracle sees no turn before the one with a compaction, and takes that for the installation of a snapshot.
  bool awaits_snapshot = false;
  Trail::Command applied;
  std::string found;
};

void forge(Bytes& bytes, std::string_view original, std::string_view forged) {
  std::string text(bytes.view());
  if (const std::size_t at = text.find(original); at != std::string::npos) text.replace(at, original.size(), forged);
  bytes = Bytes::copy_of(text);
}

void forge_value(std::vector<Input>&, Effects& effects) {
  for (Reply& reply : effects.replies) forge(get_as<Bytes>(reply.result), "old", "odd");
  for (Chunk& chunk : effects.chunks) forge(chunk.parts.back(), "old", "odd");
}

/// The oracle learns of it only by the next message.
void drop_silently(std::vector<Input>&, Effects& effects) {
  effects.chunks.clear();
  effects.wake_at = Instant();
}

void pose_as_ann(std::vector<Input>& inputs, Effects&) {
  if (auto* request = get_if<ClientRequest>(&inputs[1].event)) request->caller = auth::Caller::user("ann");
  if (auto* opened = get_if<StreamOpened>(&inputs[1].event)) opened->caller = auth::Caller::user("ann");
}

TEST_CASE("a replay finds what a watcher misses, or gets wrongly, even if it is older than the anchor") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.ask(Put{"a", "old"});
  member.watch({.keys = {"a", "c"}, .wants_previous = true});
  member.anchor();
  const Put put{"a", "new"};
  SUBCASE("nothing") {
    member.ask(put);
    CHECK(member.found == "");
    CHECK(member.oracles->checked().events == 1);
  }
  SUBCASE("nothing, while the member has no room for answers") {
    member.turn({MemoryCharged{Use::answers, no_bound}});
    member.ask(put);
    CHECK(member.oracles->checked().events == 0);
    member.turn({MemoryCharged{Use::answers, 0}});
    CHECK(member.found == "");
    CHECK(member.oracles->checked().events == 1);
  }
  SUBCASE("the last event") {
    member.ask(put, [](auto&, Effects& effects) { effects.chunks.clear(); });
    member.expect(Oracle::no_missed_event, "misses the put of key a at revision 3");
  }
  SUBCASE("an event before another one") {
    member.ask(put, drop_silently);
    member.ask(Put{"b", "new"}, [](auto&, Effects& effects) { effects.wake_at = Instant(); });
    member.expect(Oracle::no_missed_event, "misses the put of key a at revision 3: it gets the put of key b");
  }
  SUBCASE("an event before progress") {
    member.ask(put, drop_silently);
    member.turn({StreamRequest{stream, Bytes::copy_of(encode_progress_request())}});
    member.expect(Oracle::no_missed_event, "it is told that it has all up to revision 3");
  }
  SUBCASE("an event twice") {
    member.ask(put, [](auto&, Effects& effects) {
      if (!effects.chunks.empty()) effects.chunks.push_back(Chunk(effects.chunks.back()));
    });
    member.expect(Oracle::no_missed_event, "gets the put of key a at revision 3 again");
  }
  SUBCASE("the previous value") {
    member.ask(put, forge_value);
    member.expect(Oracle::no_missed_event, "with the previous value a=odd");
  }
  SUBCASE("its end") {
    member.turn({StreamRequest{stream, Bytes::copy_of(encode_watch_cancel(0))}},
                [](std::vector<Input>& inputs, auto&) { inputs[1].event = Woken{}; });
    member.expect(Oracle::no_missed_event, "is canceled for no reason");
  }
}

TEST_CASE("a replay finds progress notifications that stop") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.watch({.keys = {"a", ""}, .wants_progress = true});
  for (const Lie lie : {Lie(), drop_silently}) {
    CHECK(member.found == "");
    for (int i = 0; i < 5; ++i) {
      member.now = member.now + member.replica.config().watch_progress_interval * 2;
      member.turn({Woken{}}, lie);
    }
  }
  member.expect(Oracle::no_missed_event, "gets no progress notification");
}

TEST_CASE("a stream that was sending a large revision at the anchor is checked once that is sent") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.watch({.keys = {"a", "e"}});
  const std::string value(380'000, 'x');
  member.ask(Txn{.success = {Put{"a", value}, Put{"b", value}, Put{"c", value}, Put{"d", value}}});
  const watch::Hub& hub = member.replica.calls().watches;
  REQUIRE(hub.has_outbox(stream));
  member.anchor();
  member.ask(Put{"d", "1"});
  while (hub.undrained_bytes(stream) > 0 && member.found.empty())
    member.turn({StreamDrained{stream, hub.undrained_bytes(stream)}});
  CHECK(member.found == "");
  CHECK(member.oracles->checked().events == 1);
  member.ask(Put{"d", "2"}, [](auto&, Effects& effects) { effects.chunks.clear(); });
  member.expect(Oracle::no_missed_event, "misses the put of key d at revision 4");
}

template <ErrorCode error>
void refuse_with(std::vector<Input>&, Effects& effects) {
  for (Reply& reply : effects.replies) reply.result = error;
}

TEST_CASE("a replay finds a refusal without a cause, and a call without an answer") {
  for (const Lie lie : {refuse_with<ErrorCode::too_many_requests>, refuse_with<ErrorCode::no_space>,
                        refuse_with<ErrorCode::timeout>, refuse_with<ErrorCode::deadline_exceeded>}) {
    RecordedClusterOracle cluster;
    Recorded member(cluster);
    member.ask(Get{{"a", ""}}, lie);
    member.expect(Oracle::no_needless_refusal, "without a cause");
  }
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.ask(Put{"a", "1"}, [](auto&, Effects& effects) {
    if (!std::exchange(effects.replies, {}).empty()) effects.wake_at = Instant::never();
  });
  member.expect(Oracle::one_reply, "sleeps beyond");
}

TEST_CASE("the answer to a put may wait for memory until its client's deadline") {
  for (const bool oversleeps : {false, true}) {
    RecordedClusterOracle cluster;
    Recorded member(cluster, 1, MemberId(7), {.value_cache_bytes = 1});
    member.ask(Put{"a", std::string(5'000, 'x')});
    // The checkpoint lets the value leave memory.
    member.now = member.now + Duration::seconds(2);
    member.turn({});
    ClientRequest put = member.call_of(kv::Method::put, encode_request(Put{.key = "a", .wants_previous = true}));
    put.deadline = member.now + Duration::seconds(60);
    member.turn({MemoryCharged{Use::answers, no_bound}, put});
    member.now = member.now + Duration::seconds(30);
    member.turn({Woken{}},
                oversleeps ? Lie([](auto&, Effects& effects) { effects.wake_at = Instant::never(); }) : nullptr);
    CHECK(member.replica.calls().large_answers.size() == 1);
    CHECK(member.found.empty() != oversleeps);
  }
}

TEST_CASE("without a deadline, only a previous value above 128 KiB may wait for the disk without a timer") {
  for (const std::size_t bytes : {100'000, 200'000}) {
    RecordedClusterOracle cluster;
    Recorded member(cluster, 1, MemberId(7), {.value_cache_bytes = 1});
    member.ask(Put{"a", std::string(bytes, 'x')});
    member.now = member.now + Duration::seconds(2);
    member.turn({});
    member.ask(Put{.key = "a", .wants_previous = true});
    REQUIRE(member.replica.calls().large_answers.size() == 1);
    member.turn({Woken{}}, [](auto&, Effects& effects) { effects.wake_at = Instant::never(); });
    CHECK(member.found.empty() == (bytes == 200'000));
  }
}

TEST_CASE("a watcher gets the changes between a snapshot and a compaction of the same turn") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.watch({.keys = {"a", "c"}, .asked_start = 3});
  member.awaits_snapshot = true;
  member.ask(Put{"a", "in the snapshot"});
  std::vector<Event> requests;
  for (const Request& request : std::vector<Request>{Put{"a", "old"}, Put{"a", "new"}, Compact{4}})
    requests.push_back(member.call_of(method_of(request), encode_request(request)));
  SUBCASE("all") {
    member.turn(requests);
    CHECK(member.found == "");
    CHECK(member.oracles->checked().events == 2);
  }
  SUBCASE("none") {
    member.turn(requests, [](auto&, Effects& effects) { effects.chunks.clear(); });
    member.expect(Oracle::no_missed_event, "misses the put of key a at revision 3");
  }
}

TEST_CASE("the digest of a state does not depend on whether an oracle has looked at it") {
  const Replica replica({.member = MemberId(7), .incarnation = Incarnation(1)}, Recorded::founded(MemberId(7)),
                        Instant());
  const std::uint32_t digest = recorder::state_digest(replica);
  std::ignore = replica.hash();
  CHECK(recorder::state_digest(replica) == digest);
}

TEST_CASE("a replay finds replies that the model would not give") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.ask(Put{"a", "old"});
  member.anchor();
  SUBCASE("a read") {
    member.ask(Get{{"a", "z"}}, forge_value);
    member.expect(Oracle::strictly_serializable, "is answered with a=odd");
  }
  SUBCASE("a transaction that reads") {
    member.ask(Txn{{}, {Get{{"a", ""}}}, {}}, forge_value);
    member.expect(Oracle::strictly_serializable, "the store must answer");
  }
  SUBCASE("a write") {
    member.ask(Put{"a", "new", true}, forge_value);
    member.expect(Oracle::strictly_serializable, "the store must answer");
  }
  SUBCASE("a refusal") {
    member.ask(Put{"a", "new"}, [](auto&, Effects& effects) {
      for (Reply& reply : effects.replies) reply.result = ErrorCode::too_many_requests;
    });
    member.expect(Oracle::strictly_serializable, "but it has made revision 3");
  }
}

TEST_CASE("a replay finds an entry that changes other keys than the model, or that its user may not make") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.enable_authentication();
  ExpectedState expected_state;
  REQUIRE(expected_state.adopt(member.replica, {}, nullptr).ok());
  ExpectedState::Result result;
  SUBCASE("keys") {
    member.ask(Put{"a", "old"});
    forge(member.applied.changes.at(0).record, "old", "odd");
    CHECK(expected_state.follow(member.applied, {}, result).value().text.contains("stores a=odd"));
  }
  SUBCASE("user") {
    member.caller = auth::Caller::user("ann");
    member.ask(Put{"a", "old"});
    member.applied.error.reset();
    CHECK(expected_state.follow(member.applied, {}, result).value().oracle == Oracle::exact_permissions);
  }
  CHECK(member.found == "");
}

TEST_CASE("a replay finds a read or a watch without a permission") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.enable_authentication();
  member.anchor();
  SUBCASE("a read") { member.ask(Get{{"a", ""}}, pose_as_ann); }
  SUBCASE("a watch") { member.watch({.keys = {"a", ""}}, pose_as_ann); }
  member.expect(Oracle::exact_permissions, "is served; it must end in \"etcdserver: permission denied\"");
}

TEST_CASE("a replay finds a revoked token that still works") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.enable_authentication();
  auto& tokens = const_cast<auth::Tokens&>(member.replica.applier().tokens());
  tokens.issue("digest", "root", member.now);
  member.anchor();
  member.caller = {auth::Caller::Kind::token, Bytes::copy_of("digest"), 1};
  member.ask(Put{"a", "old"});
  member.ask(Get{{"a", ""}});
  member.call(kv::Method::auth_disable, "");
  member.call(kv::Method::auth_enable, "");
  member.ask(Put{"a", "refused"});
  REQUIRE(member.found == "");
  tokens.issue("digest", "root", member.now);
  SUBCASE("a read") { member.ask(Get{{"a", ""}}); }
  SUBCASE("a write") { member.ask(Put{"a", "new"}); }
  SUBCASE("a watch") { member.watch({.keys = {"a", ""}}); }
  member.expect(Oracle::exact_permissions, "its token is revoked");
}

TEST_CASE("a replay finds a lease from before the anchor that ends early, or never") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.ask(Grant{5, 10});
  member.anchor();
  member.now = member.now + Duration::seconds(12);
  SUBCASE("in time") {
    member.turn({});
    CHECK(member.replica.lessor().size() == 0);
    CHECK(member.found == "");
  }
  SUBCASE("early") {
    member.turn({}, [](std::vector<Input>& inputs, auto&) {
      for (Input& input : inputs) input.now = input.now - Duration::seconds(5);
    });
    member.expect(Oracle::expires_on_time, "ends 3.00s before the time that was promised");
  }
  SUBCASE("never") {
    member.turn({}, [](auto&, Effects& effects) { effects.log_writes.clear(); });
    member.expect(Oracle::expires_on_time, "does not revoke it in time");
  }
}

TEST_CASE("merged replays find members that disagree, and reads that are stale by more than the clocks can be wrong") {
  RecordedClusterOracle cluster(Duration::milliseconds(100));
  Recorded first(cluster);
  first.ask(Put{"a", "old"});
  SUBCASE("leaders") { Recorded(cluster, 2, MemberId(8)).expect(Oracle::one_leader_one_log, "and so does m"); }
  SUBCASE("but a forced cluster may repeat a term") {
    cluster.on_forced();
    CHECK(!Recorded(cluster, 2, MemberId(8)).found.contains("and so does"));
  }
  SUBCASE("states") {
    Recorded second(cluster, 2);
    second.ask(Put{"a", "new"});
    second.expect(Oracle::members_agree, "led to a different state");
  }
  SUBCASE("revisions") {
    CHECK(!cluster.is_compared(1));
    Recorded second(cluster, 2);
    CHECK(cluster.is_compared(1));
    const_cast<Config&>(second.replica.config()).is_redacted = true;
    second.ask(Delete{{"missing", ""}});
    second.expect(Oracle::members_agree, "led to a different state");
  }
  SUBCASE("reads") {
    Recorded second(cluster, 2);
    second.now = first.now + Duration::milliseconds(90);
    second.ask(Get{{"a", ""}});
    second.now = first.now + Duration::milliseconds(110);
    second.ask(Get{.keys = {"a", ""}, .is_serializable = true});
    CHECK(second.found == "");
    second.ask(Get{{"a", ""}});
    second.expect(Oracle::no_lost_write, "is a stale read");
  }
}

TEST_CASE("a range with an empty start excuses no wrong decision on a read") {
  RecordedClusterOracle cluster;
  Recorded member(cluster, 1, MemberId(8));
  member.enable_authentication();
  // Only a converted directory has such a role.
  auto& accounts = const_cast<auth::Accounts&>(member.replica.accounts());
  accounts.restore("old", auth::Role({{.key = "", .range_end = "c"}, {.key = "x", .range_end = ""}}));
  REQUIRE(accounts.grant_role("ann", "old").ok());
  member.anchor();
  member.caller = auth::Caller::user("ann");
  for (const char* key : {"b", "x"}) member.ask(Get{{key, ""}});
  REQUIRE(member.found == "");
  member.ask(Get{{"x", ""}}, [](auto&, Effects& effects) {
    for (Reply& reply : effects.replies) reply.result = ErrorCode::permission_denied;
  });
  member.expect(Oracle::exact_permissions, "is denied, though it is permitted");
}

TEST_CASE("a transaction may delete a key and create it again") {
  RecordedClusterOracle cluster;
  Recorded member(cluster);
  member.ask(Put{"a", "old"});
  WatchSession session;
  session.keys = all_keys();
  session.wants_previous = true;
  member.watch(session);
  member.ask(Txn{{}, {Delete{all_keys()}, Put{"a", "new"}}, {}});
  CHECK(member.found == "");
  CHECK(member.oracles->checked().events == 2);
}

}  // namespace
}  // namespace metastore::sim::recording_oracles_test
