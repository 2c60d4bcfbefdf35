// Revisions that do not fit into a slice: they are sent in parts, as the client reads them.
#include <doctest/doctest.h>

#include <algorithm>

#include "core/watch/driver_test.h"

namespace metastore::watch::surveys_test {
namespace {

Limits tiny() {
  Limits limits;
  limits.watch_catch_up_records = 1;
  limits.stream_credit_bytes = 1;
  return limits;
}

struct Reader : Driver {
  explicit Reader(const Limits& given = tiny()) : Driver(given) { hub.open(first_stream); }

  /// Reads until nothing more comes.
  std::vector<etcdserverpb::WatchResponse> read() {
    std::vector<etcdserverpb::WatchResponse> all;
    do {
      hub.drained(first_stream, std::exchange(sent_bytes[first_stream], 0));
      for (const auto& response : flush()) all.push_back(response);
    } while (sent_bytes[first_stream] > 0);
    return all;
  }
};

TEST_CASE("a large revision is one message for each watcher, with that watcher's events") {
  Reader reader;
  reader.change("abcdef");
  const std::int64_t start = 3;
  const auto watch_all = [&] {
    reader.watch({.key = "a", .range_end = "z", .start_revision = start, .prev_kv = true});
    reader.watch({.key = "a", .range_end = "c", .start_revision = start});
    reader.watch({.key = "a", .range_end = "z", .start_revision = start, .no_delete = true});
    reader.watch({.key = "x", .start_revision = start});
  };
  SUBCASE("live") {
    watch_all();
    reader.read();
    reader.change("aEFb");
    CHECK(reader.hub.is_busy());
  }
  SUBCASE("lagging") {
    reader.change("aEFb");
    watch_all();
    CHECK(reader.flush().size() == 4);
  }
  auto responses = reader.read();
  // Each watcher has one response, so this is a total order.
  std::ranges::sort(responses, {}, &etcdserverpb::WatchResponse::watch_id);
  CHECK(described(responses) ==
        "0: put a@3 was v delete e@3 was v delete f@3 was v put b@3 was v header@3\n"
        "1: put a@3 put b@3 header@3\n"
        "2: put a@3 put b@3 header@3\n");
  reader.put("x");
  CHECK(reader.read().size() == 3);
  CHECK(reader.hub.pinned() == mvcc::unpinned);
  CHECK(reader.hub.slow_watcher_count() == 0);
}

TEST_CASE("a stalled client gets one part of a large revision, and the rest even after a compaction") {
  Reader reader;
  reader.change("abc");
  reader.watch({.key = "a", .range_end = "z", .prev_kv = true});
  reader.read();
  reader.change("ABC");
  CHECK(reader.flush().empty());
  CHECK(reader.sent_bytes[first_stream] < 60);
  CHECK(reader.hub.pinned() == Revision(2));
  CHECK(reader.hub.streams_pinning_before(Revision(3)) == std::vector{first_stream});
  reader.put("z");
  reader.compact(4);
  // Later answers wait behind it.
  reader.ask(CancelRequest{0});
  reader.watch({.key = "q"});
  CHECK(described(reader.read()) ==
        "0: delete a@3 was v delete b@3 was v delete c@3 was v header@3\n"
        "0: canceled header@4\n"
        "1: created header@4\n");
}

TEST_CASE("a second large revision waits until the first one is sent") {
  Reader reader;
  reader.watch({.key = "a", .range_end = "z"});
  reader.read();
  for (const char* letters : {"ab", "cd", "e"}) {
    reader.change(letters);
    CHECK(reader.flush().empty());
  }
  CHECK(described(reader.read()) == "0: put a@2 put b@2 header@2\n0: put c@3 put d@3 header@3\n0: put e@4 header@4\n");
}

TEST_CASE("a large revision comes in fragments for a watcher that asks for them") {
  Limits limits = tiny();
  limits.request_bytes_max = 40;
  limits.receive_slack_bytes = 0;
  Reader reader(limits);
  reader.watch({.key = "a", .range_end = "z", .fragment = true});
  reader.read();
  reader.change("abcde");
  const auto responses = reader.read();
  CHECK(described(responses) == "0: put a@2 put b@2 header@2\n0: put c@2 put d@2 header@2\n0: put e@2 header@2\n");
  for (const auto& response : responses) CHECK(response.fragment() == (&response != &responses.back()));
}

TEST_CASE("the answers that wait behind a large revision are bounded") {
  Limits limits = tiny();
  limits.admission_bytes_max = 1'000;
  Reader reader(limits);
  reader.watch({.key = "a", .range_end = "z"});
  reader.change("ab");
  reader.flush();
  CHECK_FALSE(reader.hub.is_flooded(first_stream));
  for (int i = 0; i < 4; ++i) reader.watch({.key = "b", .range_end = "a"});
  CHECK(reader.hub.is_flooded(first_stream));
}

}  // namespace
}  // namespace metastore::watch::surveys_test
