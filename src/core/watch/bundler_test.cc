#include "core/watch/bundler.h"

#include <doctest/doctest.h>

#include "core/watch/driver_test.h"

namespace metastore::watch {
namespace {

/// A gRPC stream with watcher 0 on the key a, and watcher 1 on all letters.
struct Bundled : Driver {
  explicit Bundled(const Limits& given = {}) : Driver(given) { add(first_stream); }
  void add(RequestId stream) {
    hub.open(stream, 0, true);
    watch({.key = "a"}, stream);
    watch({.key = "a", .range_end = "{", .fragment = true}, stream);
    flush();
  }
};

TEST_CASE("live watchers get a response for each revision, in revision order and in one piece") {
  Bundled driver;
  for (const char* letters : {"b", "ac", "d", "A"}) driver.change(letters);
  driver.step();
  CHECK(driver.out.size() == 1);
  CHECK(described(driver.flush()) ==
        "1: put b@2 header@2\n1: put a@3 put c@3 header@3\n0: put a@3 header@3\n1: put d@4 header@4\n"
        "1: delete a@5 header@5\n0: delete a@5 header@5\n");
  CHECK(driver.hub.events_sent() == 7);
}

TEST_CASE("a stream gets merged responses only beyond the limit") {
  Bundled driver({.watch_responses_a_step = 3});
  for (const char* letters : {"b", "a"}) driver.change(letters);
  CHECK(driver.flush().size() == 3);
  for (const char* letters : {"b", "a", "c"}) driver.change(letters);
  CHECK(described(driver.flush()) == "1: put b@4 put a@5 put c@6 header@6\n0: put a@5 header@6\n");
}

TEST_CASE("streams with the same watchers share their bundle, but only within a turn") {
  Bundled driver;
  driver.add(RequestId(2));
  for (const std::string& value : {std::string("v"), std::string(5'000, 'v')}) {
    driver.put("b", value);
    driver.step();
    REQUIRE(driver.out.size() == 2);
    CHECK((driver.out[0].parts[0].data() == driver.out[1].parts[0].data()));
    CHECK(driver.flush().at(1).events(0).kv().value() == value);
  }
}

TEST_CASE("the fragments of a live revision share its header") {
  Limits limits;
  limits.request_bytes_max = limits.receive_slack_bytes = 1;
  Bundled driver(limits);
  for (const char* letters : {"bc", "d"}) driver.change(letters);
  const auto responses = driver.flush();
  REQUIRE(described(responses) == "1: put b@2 header@2\n1: put c@2 header@2\n1: put d@3 header@3\n");
  CHECK(responses[0].fragment());
  CHECK_FALSE(responses[1].fragment());
}

TEST_CASE("a live event is sent even if the limit of replies leaves no room for it") {
  Bundled driver({.reply_bytes_max = 128});
  driver.change("a");
  CHECK(driver.flush().size() == 2);
}

TEST_CASE("no header covers an event that is still to come") {
  for (const bool takes_bundles : {false, true}) {
    Driver driver({.watch_catch_up_records = 2});
    driver.hub.open(first_stream, 0, takes_bundles);
    for (const char* letters : {"a", "b", "cde", "f"}) driver.change(letters);
    driver.watch({.key = "a", .range_end = "z", .start_revision = 2});
    CHECK(described(driver.flush()) ==
          std::string(takes_bundles ? "0: created header@1\n" : "0: created header@5\n") +
              "0: put a@2 put b@3 header@3\n0: put c@4 put d@4 put e@4 header@4\n0: put f@5 header@5\n");
    // The second revision is large, so it is sent after the first.
    for (const char* letters : {"g", "ABC"}) driver.change(letters);
    CHECK(described(driver.flush()) == "0: put g@6 header@6\n0: delete a@7 delete b@7 delete c@7 header@7\n");
  }
}

}  // namespace
}  // namespace metastore::watch
