#include "api/accounting/ledger.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "api/accounting/labels.h"
#include "api/calls/store_messages.h"
#include "core/kv/first_key.h"
#include "core/mvcc/hash.h"

namespace metastore::api::ledger_test {

struct Books {
  void call(const std::string& client, const std::string& key, std::uint64_t bytes = 0,
            std::uint64_t microseconds = 0) {
    const Load load{.requests = 1, .received_bytes = bytes, .nanoseconds = microseconds * 1'000};
    ledger.advance(now);
    ledger.add_unary(kv::Method::put, {Bytes::copy_of("  " + client), mvcc::hash_of(client)}, ledger.prefix_of(key),
                     load);
    if (ledger.is_slow(load)) ledger.add_slow({.ended = now, .load = load});
  }
  void wait(std::int64_t seconds) { now = now + Duration::seconds(seconds); }
  LoadReport report(std::int64_t seconds = 60) { return ledger.report(now, Duration::seconds(seconds), 5); }

  Instant now = Instant::from_nanoseconds(123);
  Ledger ledger{now};
};

TEST_CASE("a heavy client and its prefix come first among very many light ones, even if they come late") {
  Books books;
  for (int i = 0; i < 60'000; ++i) {
    const std::string name = std::to_string(i);
    books.call("host" + name + ":1", name + "/" + name + "/key");
    // It has a new connection and a new folder for each call.
    if (i >= 30'000 && i % 20 == 0) books.call("runaway:" + name, "/jobs/" + name + "/state");
  }
  const LoadReport report = books.report();
  CHECK(report.total.requests == 61'500);
  CHECK(ClientParts(report.clients.at(0).host.name).address == "runaway");
  CHECK(report.clients.at(0).host.load.requests <= 1'500);
  CHECK(report.clients.at(0).host.load.requests > 1'400);
  CHECK(report.prefixes.at(0).name == "");
  CHECK(report.prefixes.at(1).name == "/jobs/");
  CHECK(report.prefixes.at(1).load.requests > 1'400);
}

TEST_CASE("a client has its connections, and a prefix has what no longer row has") {
  Books books;
  for (int i = 0; i < 10; ++i) books.call("[::1]:7", "/registry/pods/" + std::to_string(i) + "/name", 1'000);
  for (int i = 0; i < 3; ++i) books.call("[::1]:8", "/registry/events/default/a/b");
  books.call("unix socket", "/registry/health", 1);
  books.call("unix socket", "plain");
  const LoadReport report = books.report();
  std::string rows;
  for (const NamedLoad& row : report.prefixes) rows += row.name + "=" + std::to_string(row.load.requests) + " ";
  CHECK(rows == "/registry/pods/=10 /registry/events/default/=3 /registry/=1 =1 ");
  REQUIRE(report.clients.size() == 2);
  CHECK(report.clients[0].host.load == Load{.requests = 13, .received_bytes = 10'000});
  CHECK(ClientParts(report.clients[0].connections.at(1).name).address == "[::1]:8");
  CHECK(ClientParts(report.clients[1].host.name).address == "unix socket");
}

TEST_CASE("a report has the slices that reach into its window, and forgets the others") {
  Books books;
  for (std::uint64_t second = 0; second < 1'005; ++second, books.wait(1)) books.call("a:1", "/k/", 0, 9'000 - second);
  CHECK(books.report(60).window == Duration::seconds(65));
  CHECK(books.report(60).total.requests == 65);
  CHECK(books.report(60).slowest.at(0).load.nanoseconds == (9'000 - 940) * 1'000);
  CHECK(books.report(300).clients.at(0).host.load.requests == 305);
  books.wait(70);
  CHECK(books.report(60).clients.empty());
  CHECK(books.report(60).slowest.empty());
  CHECK(books.report(300).total.requests == 235);
}

TEST_CASE("each second has its rates and latencies, and a silent one has zeros") {
  Books books;
  for (std::uint64_t i = 1; i <= 1'000; ++i) books.call("a:1", "k", 2, 100 * i);
  CHECK(books.report().slowest.at(4).load.nanoseconds == 99'600'000);
  books.wait(3);
  books.ledger.advance(books.now);
  const std::deque<Second>& past = books.ledger.rates().past();
  REQUIRE(past.size() == 3);
  CHECK(past[0].writes == 1'000);
  CHECK(past[0].load.received_bytes == 2'000);
  CHECK(past[0].p50_microseconds - 50'000 <= 50'000 / 8);
  CHECK(past[0].p99_microseconds - 99'000 <= 1'000);
  CHECK(past[0].max_microseconds == 100'000);
  CHECK(past[2].p99_microseconds == 0);
  books.call("a:1", "k");
  books.wait(100'000);
  books.ledger.advance(books.now);
  CHECK(past.size() == 300);
  CHECK(past.front().writes == 0);
}

TEST_CASE("a request counts under its first key") {
  const auto key_of = [](const StoreRequest& request) {
    return std::string(kv::first_key(request.method, request.message.view()));
  };
  CHECK(key_of(range_request({"r", "s"}, {})) == "r");
  CHECK(key_of(txn_request({{{"compared"}}}, {put_request("p", "v", 0)})) == "compared");
  CHECK(key_of(txn_request({}, {}, {delete_request({"d"})})) == "d");
  CHECK(key_of(txn_request({}, {txn_request({{{"nested"}}}, {})})) == "");
  CHECK(key_of({kv::Method::txn, Bytes::copy_of("\x0a\x7f")}) == "");
  CHECK(row_prefix("/a/" + std::string(200, 'b') + "/c") == "/a/");
}

}  // namespace metastore::api::ledger_test
