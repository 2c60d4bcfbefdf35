#include "core/watch/hub.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "core/watch/driver_test.h"
#include "tests/script/seeds.h"

namespace metastore::watch {
namespace {

constexpr RequestId stream = first_stream;
const std::string any_key(1, '\0');

TEST_CASE("a watch from now on gets new events once, in order") {
  Driver driver;
  driver.put("a");
  driver.hub.open(stream);
  driver.watch({.key = "a"});
  driver.watch({.key = "a", .range_end = "c"});
  CHECK(described(driver.flush()) == "0: created header@2\n1: created header@2\n");
  driver.put("a");
  driver.put("b");
  driver.erase("a");
  CHECK(described(driver.flush()) == "0: put a@3 delete a@5 header@5\n1: put a@3 put b@4 delete a@5 header@5\n");
  CHECK(driver.flush().empty());
}

TEST_CASE("the header of created stays below the past events of a gRPC watcher, and is current if it has none") {
  Driver driver({.watch_catch_up_records = 4});
  for (const char* letters : {"a", "b", "A", "c", "c", "c", "c", "c"}) driver.change(letters);
  const auto header_for = [&](const CreateRequest& request, bool is_grpc = true) {
    driver.hub.open(stream, 0, is_grpc);
    driver.watch(request);
    const std::int64_t revision = driver.flush().front().header().revision();
    driver.hub.close(stream);
    return revision;
  };
  CHECK(header_for({.key = "a", .start_revision = 1}) == 1);
  CHECK(header_for({.key = "a", .start_revision = 4}) == 3);
  CHECK(header_for({.key = "a", .start_revision = 4}, false) == 9);
  CHECK(header_for({.key = "a", .start_revision = 5}) == 9);
  CHECK(header_for({.key = "a", .range_end = "c", .start_revision = 5}) == 9);
  CHECK(header_for({.key = "a", .range_end = "d", .start_revision = 9}) == 8);
  CHECK(header_for({.key = "a", .start_revision = 3, .no_delete = true}) == 9);
  CHECK(header_for({.key = "a", .start_revision = 2, .no_delete = true}) == 1);
  // The search is bounded.
  CHECK(header_for({.key = "c", .start_revision = 6, .no_put = true}) == 9);
  CHECK(header_for({.key = "c", .start_revision = 5, .no_put = true}) == 4);
  driver.compact(7);
  // A client that misses the cancellation must be canceled again.
  CHECK(header_for({.key = "b", .start_revision = 6}) == 5);
  CHECK(header_for({.key = "b", .start_revision = 7}) == 9);
}

TEST_CASE("the memory of all watchers is limited, and a removed watcher frees its share") {
  Limits limits;
  limits.watchers_bytes_max = 2'000;
  Driver driver(limits);
  driver.hub.open(stream);
  driver.watch({.key = std::string(400, 'k')});
  driver.watch({.key = "a", .range_end = std::string(300, 'z')});
  CHECK(described(driver.flush()) ==
        "0: created header@1\n"
        "-1: created canceled (metastore: too many watchers, or too long keys "
        "(--limits=watchers_bytes_max)) header@1\n");
  driver.watch({.key = "a"});
  driver.watch({.key = "a", .range_end = "z"});
  driver.watch({.key = "b"});
  driver.watch({.key = "c"});
  CHECK(driver.hub.watchers().size() == 4);
  driver.ask(CancelRequest{0});
  driver.watch({.key = "a", .range_end = std::string(300, 'z')});
  CHECK(driver.hub.watchers().size() == 4);
  driver.flush();
  driver.hub.close(stream);
  driver.hub.check_invariants();
}

TEST_CASE("the watchers of closed streams yield their memory to new ones at once") {
  Driver driver({.watchers_bytes_max = 2'600, .watchers_freed_a_step = 1});
  for (const RequestId id : {stream, RequestId(2), RequestId(3)}) {
    driver.hub.open(id);
    for (int i = 0; i < 11; ++i) driver.watch({.key = "a"}, id);
    CHECK(driver.hub.watchers().streams().at(id).watchers.size() == 10);
    driver.hub.close(id);
  }
  driver.hub.check_invariants();
}

TEST_CASE("a watch from an old revision gets the history first, then new events") {
  Driver driver;
  driver.put("a");
  driver.put("b");
  driver.put("a");
  driver.hub.open(stream);
  driver.watch({.key = any_key, .range_end = any_key, .start_revision = 3});
  driver.put("c");
  CHECK(described(driver.flush()) == "0: created header@4\n0: put b@3 put a@4 put c@5 header@5\n");
  driver.put("d");
  CHECK(described(driver.flush()) == "0: put d@6 header@6\n");
}

TEST_CASE("a watch from a future revision is silent until that revision") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a", .start_revision = 4});
  driver.flush();
  driver.ask(ProgressRequest{});
  CHECK(driver.flush().empty());
  driver.put("a");
  driver.put("a");
  CHECK(driver.flush().empty());
  driver.put("a");
  CHECK(described(driver.flush()) == "0: put a@4 header@4\n");
}

TEST_CASE("filters drop events, and a batch left empty is not sent") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a", .no_put = true});
  driver.watch({.key = "a", .no_delete = true});
  driver.flush();
  driver.put("a");
  CHECK(described(driver.flush()) == "1: put a@2 header@2\n");
  driver.erase("a");
  CHECK(described(driver.flush()) == "0: delete a@3 header@3\n");
}

TEST_CASE("the previous value is sent to watchers that want it, but not for creations") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a", .prev_kv = true});
  driver.watch({.key = "a"});
  driver.flush();
  driver.put("a", "one");
  driver.put("a", "two");
  driver.erase("a");
  driver.put("a", "three");
  CHECK(described(driver.flush()) ==
        "0: put a@2 put a@3 was one delete a@4 was two put a@5 header@5\n"
        "1: put a@2 put a@3 delete a@4 put a@5 header@5\n");
}

TEST_CASE("a watch with a compacted start is created, then canceled with the compact revision only") {
  Driver driver;
  for (int i = 0; i < 5; ++i) driver.put("a");
  driver.erase("a");
  driver.compact(7);
  driver.hub.open(stream);
  driver.watch({.key = "a", .start_revision = 6});
  CHECK(described(driver.flush()) == "0: created header@7\n0: canceled compacted@7 header@0\n");
  driver.watch({.key = "a", .start_revision = 7});
  CHECK(described(driver.flush()) == "1: created header@7\n1: delete a@7 header@7\n");
}

TEST_CASE("a previous value on disk delays only the watchers that want it") {
  Driver driver;
  const std::string large(2'000, 'x');
  driver.put("a", large);
  const mvcc::Record former = driver.store.get("a", Revision(2));
  const Bytes on_disk = former.share();
  driver.store.values().drop_oldest();
  driver.hub.open(first_stream);
  driver.watch({.key = "a", .range_end = "c", .prev_kv = true});
  driver.watch({.key = "a", .range_end = "c"});
  driver.flush();
  driver.put("b");
  driver.erase("a");
  CHECK(described(driver.flush()) == "0: put b@3 header@3\n1: put b@3 delete a@4 header@4\n");
  CHECK(driver.hub.is_busy());

  driver.store.values().lend(former, on_disk);
  driver.holds.release({mvcc::Holder::Kind::live_watchers});
  driver.hub.go_on(driver.store);
  CHECK(described(driver.flush()) == "0: delete a@4 was " + large + " header@4\n");
}

TEST_CASE("invalid watches are created and canceled at once, and the stream continues") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a", .start_revision = -1});
  driver.watch({.key = "b", .range_end = "a", .start_revision = -1});
  driver.watch({.key = "b", .range_end = "a"});
  driver.watch({.key = "a", .watch_id = 5});
  driver.watch({.key = "a", .watch_id = 5});
  driver.watch({.key = "a"});
  CHECK(described(driver.flush()) ==
        "-1: created canceled (etcdserver: mvcc: required revision has been compacted) header@1\n"
        "-1: created canceled (etcdserver: mvcc: required revision has been compacted) header@1\n"
        "-1: created canceled (mvcc: watcher range is empty) header@1\n"
        "5: created header@1\n"
        "-1: created canceled (mvcc: duplicate watch ID provided on the WatchStream) header@1\n"
        "0: created header@1\n");
  driver.ask(CancelRequest{5});
  driver.ask(CancelRequest{77});
  CHECK(described(driver.flush()) == "5: canceled header@1\n");
  CHECK(driver.hub.watchers().size() == 1);
}

TEST_CASE("a progress request is answered only if every watcher of the stream is up to date and started") {
  Driver driver;
  driver.hub.open(stream);
  driver.ask(ProgressRequest{});
  CHECK(driver.flush().empty());
  driver.watch({.key = "a"});
  driver.put("b");
  driver.ask(ProgressRequest{});
  CHECK(described(driver.flush()) == "0: created header@1\n-1: header@2\n");
  driver.put("a");
  driver.ask(ProgressRequest{});
  CHECK(described(driver.flush()) == "0: put a@3 header@3\n-1: header@3\n");
}

TEST_CASE("a quiet watcher is notified of progress once an interval, a busy one is not") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a", .progress_notify = true});
  driver.watch({.key = "b", .progress_notify = true});
  driver.watch({.key = "c"});
  driver.put("b");
  driver.flush();
  const Instant due = driver.hub.wake_at();
  CHECK(due >= driver.now + Duration::seconds(10));
  CHECK(due <= driver.now + Duration::seconds(11));
  driver.now = due;
  CHECK(described(driver.flush()) == "0: header@2\n");
  driver.now = driver.hub.wake_at();
  CHECK(described(driver.flush()) == "0: header@2\n1: header@2\n");
}

TEST_CASE("a large batch is split into fragments only for watchers that ask for it") {
  Limits limits;
  limits.request_bytes_max = 100;
  limits.receive_slack_bytes = 0;
  Driver driver(limits);
  driver.hub.open(stream);
  driver.watch({.key = "a", .fragment = true});
  driver.watch({.key = "a"});
  driver.flush();
  for (int i = 0; i < 3; ++i) driver.put("a", std::string(60, 'v'));
  const auto responses = driver.flush();
  REQUIRE(responses.size() == 4);
  CHECK(responses[0].fragment());
  CHECK(responses[1].fragment());
  CHECK_FALSE(responses[2].fragment());
  CHECK(responses[2].events_size() == 1);
  CHECK(responses[3].events_size() == 3);
}

TEST_CASE("watchers that get the same events share one block, unless the events are large") {
  Driver driver;
  driver.hub.open(stream);
  driver.watch({.key = "a"});
  driver.watch({.key = "a"});
  driver.watch({.key = "a", .range_end = "c", .no_delete = true});
  driver.flush();
  const auto parts = [&] {
    driver.step();
    std::vector<std::vector<Bytes>> all;
    for (Response& response : std::exchange(driver.out, {})) all.push_back(std::move(response.parts));
    REQUIRE(all.size() == 3);
    return all;
  };
  driver.put("a", std::string(3'000, 'v'));
  driver.put("a");
  const auto same = parts();
  REQUIRE(same[0].size() == 2);
  CHECK(same[0][1].data() == same[1][1].data());
  CHECK(same[0][1].data() == same[2][1].data());
  driver.put("a");
  driver.erase("a");
  driver.put("a");
  const auto other = parts();
  CHECK(other[0][1].data() == other[1][1].data());
  CHECK(other[2][1].size() < other[0][1].size());
  for (int i = 0; i < 100; ++i) driver.put("a", std::string(3'000, 'v'));
  const auto large = parts();
  REQUIRE(large[0].size() == 101);
  CHECK(large[0][1].data() == large[2][1].data());
}

TEST_CASE("live, past and large revisions share long values with the store, and their hash covers every value") {
  const auto hash_with = [](int start, std::uint64_t response_bytes, char long_letter, const std::string& short_value) {
    Driver driver({.watch_response_bytes = response_bytes});
    const std::string long_value(5'000, long_letter);
    driver.put("a", long_value);
    const char* const stored = driver.store.get("a", Revision(2)).encoded().data();
    driver.hub.open(stream);
    const CreateRequest request{.key = "a", .range_end = "c", .start_revision = start, .prev_kv = true};
    if (start == 0) driver.watch(request);
    mvcc::Transaction transaction(driver.store);
    transaction.delete_range({"a", {}});
    transaction.put("b", short_value, LeaseId());
    transaction.commit();
    driver.hub.on_applied(driver.store);
    if (start != 0) driver.watch(request);
    while (driver.step()) {
    }
    const Response response = driver.out.back();
    CHECK(std::ranges::count(response.parts, stored, &Bytes::data) == 1);
    CHECK(described({driver.flush().back()}) == "0: delete a@3 was " + long_value + " put b@3 header@3\n");
    return response.events_hash;
  };
  for (const int start : {0, 3}) {
    for (const std::uint64_t bytes : {1'000, 100'000}) {
      CHECK(hash_with(start, bytes, 'v', "1") != hash_with(start, bytes, 'w', "1"));
      CHECK(hash_with(start, bytes, 'v', "1") != hash_with(start, bytes, 'v', "2"));
    }
  }
}

TEST_CASE("a stream without credit gets and buffers nothing, and continues later at its position") {
  Limits limits;
  limits.stream_credit_bytes = 100;
  Driver driver(limits);
  driver.hub.open(stream);
  driver.watch({.key = "a"});
  driver.flush();
  std::int64_t next = 2;
  const auto flush = [&] {
    for (const auto& response : driver.flush()) {
      for (const auto& event : response.events()) CHECK(event.kv().mod_revision() == next++);
    }
  };
  for (int i = 0; i < 50; ++i) {
    driver.put("a", std::string(60, 'v'));
    flush();
  }
  CHECK(driver.sent_bytes[stream] < 300);

  SUBCASE("once it drains") {
    for (int i = 0; i < 50; ++i) {
      driver.hub.drained(stream, 200);
      flush();
    }
    CHECK(next == 52);
  }
  SUBCASE("also after a compaction") {
    driver.compact(51);
    for (int i = 0; i < 50; ++i) {
      driver.hub.drained(stream, 200);
      flush();
    }
    CHECK(next == 52);
    CHECK(driver.hub.pinned() == mvcc::unpinned);
  }
  SUBCASE("unless its pin is released") {
    driver.compact(40);
    driver.hub.release_watchers_before(Revision(40));
    driver.hub.drained(stream, 10'000);
    CHECK(described(driver.flush()) == "0: canceled compacted@40 header@0\n");
  }
}

struct Expected {
  CreateRequest request;
  std::int64_t next = 0;
  bool ended = false;
};

TEST_CASE("during random operations, every watcher gets exactly its events in order, or is canceled as compacted" *
          doctest::test_suite("fuzzers")) {
  for (const std::uint64_t seed : script::seeds(60)) {
    Prng prng(seed, "watch hub test");
    Limits limits;
    limits.stream_credit_bytes = prng.below(400) + 1;
    limits.watch_catch_up_records = prng.below(6) + 1;
    limits.watch_response_bytes = prng.below(200) + 1;
    Driver driver(limits);
    std::vector<std::pair<std::int64_t, std::string>> history;  // (revision, key), including deletes.
    std::map<std::pair<std::uint64_t, std::int64_t>, Expected> watchers;
    std::map<std::uint64_t, std::uint64_t> undrained;
    for (std::uint64_t s = 1; s <= 3; ++s) driver.hub.open(RequestId(s));

    const auto check = [&](std::uint64_t s, const etcdserverpb::WatchResponse& response) {
      if (response.created()) return;
      Expected& expected = watchers.at({s, response.watch_id()});
      REQUIRE_FALSE(expected.ended);
      if (response.canceled()) {
        REQUIRE(expected.next < response.compact_revision());
        expected.ended = true;
        return;
      }
      for (const auto& event : response.events()) {
        const auto wanted = std::find_if(history.begin(), history.end(), [&](const auto& change) {
          return change.first >= expected.next &&
                 mvcc::KeyRange{expected.request.key, expected.request.range_end}.contains(change.second);
        });
        REQUIRE(wanted != history.end());
        REQUIRE(wanted->first == event.kv().mod_revision());
        REQUIRE(wanted->second == event.kv().key());
        expected.next = wanted->first + 1;
        REQUIRE(response.header().revision() >= wanted->first);
      }
    };
    const auto deliver = [&] {
      driver.hub.check_invariants();
      for (const Response& response : std::exchange(driver.out, {})) {
        std::string bytes;
        for (const Bytes& part : response.parts) bytes += part.view();
        undrained[response.stream.value()] += bytes.size();
        etcdserverpb::WatchResponse decoded;
        REQUIRE(decoded.ParseFromString(bytes));
        check(response.stream.value(), decoded);
      }
    };

    for (int step = 0; step < 300; ++step) {
      const std::string key(1, static_cast<char>('a' + prng.below(3)));
      const std::uint64_t s = prng.below(3) + 1;
      switch (prng.below(8)) {
        case 0:
        case 1:
        case 2:
          driver.put(key);
          history.emplace_back(driver.store.current_revision().value(), key);
          break;
        case 3:
          if (driver.store.get(key, driver.store.current_revision())) {
            driver.erase(key);
            history.emplace_back(driver.store.current_revision().value(), key);
          }
          break;
        case 4: {
          const std::int64_t current = driver.store.current_revision().value();
          Expected expected{.request = {.key = key}};
          if (prng.chance(1, 2)) expected.request.range_end = any_key;
          if (prng.chance(1, 2)) expected.request.start_revision = prng.between(1, current + 3);
          expected.request.watch_id = 1'000 + step;
          expected.next = expected.request.start_revision == 0 ? current + 1 : expected.request.start_revision;
          watchers[{s, expected.request.watch_id}] = expected;
          driver.watch(expected.request, RequestId(s));
          break;
        }
        case 5:
          driver.hub.drained(RequestId(s), std::exchange(undrained[s], 0));
          break;
        case 6:
          if (prng.chance(1, 5) && driver.store.current_revision() > driver.store.compact_revision()) {
            driver.compact(prng.between(std::max<std::int64_t>(driver.store.compact_revision().value() + 1, 1),
                                        driver.store.current_revision().value()));
          }
          break;
        default:
          driver.step();
      }
      deliver();
    }
    // All clients drain, so every watcher must catch up.
    for (int round = 0; round < 2'000; ++round) {
      for (std::uint64_t s = 1; s <= 3; ++s) driver.hub.drained(RequestId(s), std::exchange(undrained[s], 0));
      driver.step();
      deliver();
    }
    for (const auto& [id, expected] : watchers) {
      if (expected.ended) continue;
      for (const auto& [revision, changed] : history) {
        const bool is_missed = revision >= expected.next &&
                               mvcc::KeyRange{expected.request.key, expected.request.range_end}.contains(changed);
        REQUIRE_FALSE(is_missed);
      }
    }
  }
}

TEST_CASE("a watcher that lags a little does not wait for one that lags much") {
  Driver driver({.watch_catch_up_records = 2});
  for (int i = 0; i < 100; ++i) driver.put("a");
  driver.hub.open(first_stream);
  driver.watch({.key = "a", .start_revision = 2});
  driver.watch({.key = "a", .start_revision = 101});
  driver.step();
  CHECK(driver.hub.watchers().find(first_stream, 0)->next == Revision(4));
  CHECK(driver.hub.watchers().find(first_stream, 1)->state == WatcherState::live);
  driver.flush();
  CHECK(driver.hub.events_sent() == 101);
}

TEST_CASE("lagging watchers at many positions get their first events in turn, also with the credit of one stream") {
  constexpr std::int64_t watchers = 10;
  for (const std::uint64_t credit_bytes : {1, 1'000'000}) {
    Driver driver({.stream_credit_bytes = credit_bytes, .watch_catch_up_records = 2});
    for (int i = 0; i < 100 * watchers; ++i) driver.put("a");
    driver.hub.open(first_stream);
    for (std::int64_t id = 0; id < watchers; ++id) driver.watch({.key = "a", .start_revision = 2 + 100 * id});
    for (int turn = 0; turn < watchers; ++turn) {
      driver.hub.drained(first_stream, driver.hub.undrained_bytes(first_stream));
      driver.step();
    }
    for (std::int64_t id = 0; id < watchers; ++id)
      CHECK(driver.hub.watchers().find(first_stream, id)->next > Revision(2 + 100 * id));
  }
}

TEST_CASE("the watchers of a closed stream are freed over several steps, and get nothing meanwhile") {
  for (const std::string letters : {"a", "abcdefgh"}) {
    Driver driver({.watchers_freed_a_step = 2, .watch_catch_up_records = 2});
    for (int i = 0; i < 3; ++i) driver.change(letters);
    driver.hub.open(first_stream);
    for (int i = 0; i < 40; ++i) driver.watch({.key = "a", .start_revision = i % 5});
    driver.hub.open(RequestId(2));
    driver.watch({.key = "a"}, RequestId(2));
    driver.out.clear();
    driver.hub.close(first_stream);
    CHECK(driver.hub.watchers().size() == 39);
    CHECK(driver.hub.watchers().lags(100).size() == 1);
    driver.compact(2);
    for (int i = 0; i < 2; ++i) {
      driver.change(letters);
      do {
        REQUIRE(driver.step());
      } while (driver.hub.is_busy());
    }
    CHECK(described(driver.flush()) == "0: put a@5 header@5\n0: put a@6 header@6\n");
    CHECK(driver.hub.watchers().size() == 1);
  }
}

}  // namespace
}  // namespace metastore::watch
