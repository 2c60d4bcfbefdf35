// Large answers in a whole replica: their slices, their stream credit, and compactions that run meanwhile.
#include "core/replica/requests/large_answers.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <utility>

#include "core/replica/driver_test.h"

namespace metastore {
namespace {

using testing::Driver;
using testing::encoded;
using testing::put;
using testing::test_config;

constexpr int listed_keys = 200;

std::string key(int number) { return "key/" + std::to_string(1'000 + number); }

Config small_steps() {
  Config config = test_config();
  config.limits.range_keys_a_step = 50;
  config.limits.range_bytes_a_step = 2'000;
  config.limits.range_chunk_bytes = 500;
  config.limits.stream_credit_bytes = 1'000;
  return config;
}

Bytes all(std::int64_t limit = 0, bool serializable = false) {
  etcdserverpb::RangeRequest request;
  request.set_key("key/");
  request.set_range_end("key0");
  request.set_limit(limit);
  request.set_serializable(serializable);
  return encoded(request);
}

/// A member with 200 keys of 50 bytes, about 16 kB in all.
struct Listed : Driver {
  explicit Listed(const Config& limited = small_steps()) : Driver(limited) {
    lead();
    std::vector<Event> puts;
    for (int i = 0; i < listed_keys; ++i)
      puts.push_back(request(1 + i, kv::Method::put, put(key(i), std::string(50, 'v'))));
    turn(std::move(puts));
    settle();
    replies.clear();
  }
  void compact(std::uint64_t id, std::int64_t revision) {
    etcdserverpb::CompactionRequest request_;
    request_.set_revision(revision);
    request_.set_physical(true);
    turn({request(id, kv::Method::compact, encoded(request_))});
    settle();
  }
  /// The size of all chunks that were sent for this request.
  std::uint64_t sent(std::uint64_t id) const {
    std::uint64_t bytes = 0;
    for (const Chunk& chunk : chunks) {
      if (chunk.id != RequestId(id)) continue;
      for (const Bytes& part : chunk.parts) bytes += part.size();
    }
    return bytes;
  }
  bool has_ended(std::uint64_t id) const {
    return std::any_of(stream_ends.begin(), stream_ends.end(),
                       [&](const StreamEnd& e) { return e.id == RequestId(id); });
  }
  std::optional<ErrorCode> end_of(std::uint64_t id) const {
    for (const StreamEnd& end : stream_ends) {
      if (end.id == RequestId(id)) return end.error;
    }
    return std::nullopt;
  }
  /// Drains the chunks of this request until its response is complete.
  void take(std::uint64_t id) {
    std::uint64_t taken = 0;
    while (!has_ended(id)) {
      settle();
      const std::uint64_t now_sent = sent(id);
      REQUIRE(now_sent > taken);
      if (has_ended(id)) return;
      turn({StreamDrained{RequestId(id), now_sent - taken}});
      taken = now_sent;
    }
  }
};

TEST_CASE("a list that fits into a step is one reply") {
  Listed driver;
  driver.turn({driver.request(1'000, kv::Method::range, all(10, true))});
  const auto reply = driver.answer<etcdserverpb::RangeResponse>(1'000);
  REQUIRE(reply.has_value());
  CHECK(reply->kvs_size() == 10);
  CHECK(reply->count() == listed_keys);
  CHECK(reply->more());
  CHECK(driver.chunks.empty());
}

TEST_CASE("a large list is sent in chunks of one message, and only while the client reads them") {
  for (const bool serializable : {false, true}) {
    Listed driver;
    driver.turn({driver.request(1'000, kv::Method::range, all(0, serializable))});
    driver.settle();
    CHECK(driver.replies.empty());
    const std::uint64_t credit = driver.config.limits.stream_credit_bytes;
    CHECK(driver.sent(1'000) > credit / 2);
    CHECK(driver.sent(1'000) <= credit + 500);
    CHECK_FALSE(driver.replica.status().is_idle);
    // The list does not show later writes.
    driver.turn({driver.request(1'001, kv::Method::put, put("key/new", "x"))});
    driver.take(1'000);
    CHECK(driver.end_of(1'000) == std::nullopt);
    const auto messages = driver.received<etcdserverpb::RangeResponse>(RequestId(1'000));
    REQUIRE(messages.size() == 1);
    CHECK(messages[0].kvs_size() == listed_keys);
    CHECK(messages[0].count() == listed_keys);
    CHECK(messages[0].header().revision() == listed_keys + 1);
    CHECK(driver.error(1'000) == std::nullopt);
    CHECK_FALSE(driver.answer<etcdserverpb::RangeResponse>(1'000).has_value());
    CHECK(driver.replica.status().is_idle);
  }
}

TEST_CASE("a canceled list is given up, whether it has begun or not") {
  for (const bool has_begun : {false, true}) {
    Listed driver;
    std::vector<Event> events = {driver.request(1'000, kv::Method::range, all())};
    if (has_begun) driver.turn(std::exchange(events, {}));
    events.emplace_back(RequestCanceled{RequestId(1'000)});
    driver.turn(std::move(events));
    CHECK(driver.error(1'000) == ErrorCode::deadline_exceeded);
    CHECK(driver.replica.status().is_idle);
  }
}

TEST_CASE("while answers back up, a large list waits without waking the member, and a small one is served") {
  Listed driver;
  driver.turn({MemoryCharged{Use::answers, no_bound}, driver.request(1'000, kv::Method::range, all())});
  driver.settle();
  driver.turn({driver.request(1'001, kv::Method::range, all(3))});
  CHECK(driver.answer<etcdserverpb::RangeResponse>(1'001)->kvs_size() == 3);
  CHECK(driver.chunks.empty());
  driver.turn({MemoryCharged{Use::answers, 0}});
  driver.take(1'000);
  CHECK(driver.received<etcdserverpb::RangeResponse>(RequestId(1'000)).at(0).kvs_size() == listed_keys);
}

TEST_CASE("a put is applied while answers back up, but a large previous value waits for memory") {
  Listed driver(test_config());
  driver.turn({driver.request(1'000, kv::Method::put, put("a", std::string(50'000, 'x')))});
  etcdserverpb::PutRequest swap;
  swap.set_key("a");
  swap.set_value(std::string(30'000, 'y'));
  swap.set_prev_kv(true);
  driver.turn({MemoryCharged{Use::answers, no_bound}, driver.request(1'001, kv::Method::put, encoded(swap)),
               driver.request(1'002, kv::Method::put, encoded(swap))});
  driver.settle();
  CHECK(!driver.has_answered(1'001));
  CHECK(driver.answer<etcdserverpb::PutResponse>(1'002).value().prev_kv().value().size() == 30'000);
  driver.turn({MemoryCharged{Use::answers, 0}});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::PutResponse>(1'001).value().prev_kv().value().size() == 50'000);
}

TEST_CASE("a range stream is always answered with messages, even for a small range") {
  Listed driver;
  driver.turn({driver.request(1'000, kv::Method::range_stream, all())});
  driver.take(1'000);
  const auto messages = driver.received<etcdserverpb::RangeStreamResponse>(RequestId(1'000));
  REQUIRE(messages.size() > 10);
  CHECK_FALSE(messages.front().range_response().has_header());
  CHECK(messages.back().range_response().header().revision() == listed_keys + 1);
  CHECK(messages.back().range_response().count() == listed_keys);
  const int shown = std::accumulate(messages.begin(), messages.end(), 0, [](int sum, const auto& message) {
    return sum + message.range_response().kvs_size();
  });
  CHECK(shown == listed_keys);

  driver.turn({driver.request(1'001, kv::Method::range_stream, testing::range("nothing"))});
  driver.settle();
  const auto none = driver.received<etcdserverpb::RangeStreamResponse>(RequestId(1'001));
  REQUIRE(none.size() == 1);
  CHECK(none[0].range_response().count() == 0);
  CHECK(driver.has_ended(1'001));
}

TEST_CASE("the keys read and bytes sent per step are bounded for all lists together") {
  Listed driver;
  std::vector<Event> lists;
  for (std::uint64_t i = 0; i < 20; ++i) lists.push_back(driver.request(1'000 + i, kv::Method::range, all(5, true)));
  driver.turn(std::move(lists));
  // The budget is 2,000 bytes, and a list has five records of about 80 bytes. The waiting lists also get one chunk.
  const std::uint64_t at_once = driver.replies.size();
  CHECK(at_once >= 3);
  CHECK(at_once <= 10);
  for (int i = 0; i < 10; ++i) driver.turn();
  CHECK(driver.replies.size() == 20);
  CHECK(driver.chunks.empty());
}

TEST_CASE("stalled lists hold no more than their credit, and do not block a small list") {
  Config config = small_steps();
  config.limits.stream_credit_bytes = 4'000;
  config.limits.answers_bytes_max = 32'000;
  Listed driver(config);
  std::vector<Event> lists;
  for (std::uint64_t i = 0; i < 50; ++i) lists.push_back(driver.request(1'000 + i, kv::Method::range, all()));
  driver.turn(std::move(lists));
  driver.settle();
  std::uint64_t sent = 0;
  for (std::uint64_t i = 0; i < 50; ++i) {
    CHECK(driver.sent(1'000 + i) > 0);
    CHECK(driver.sent(1'000 + i) <= 4'000);
    sent += driver.sent(1'000 + i);
  }
  CHECK(sent <= 50 * (32'000 / 32 + 500));
  driver.turn({driver.request(2'000, kv::Method::range, all(5))});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::RangeResponse>(2'000).has_value());
  // A client that reads its list is not blocked by the stalled ones.
  const std::uint64_t before = driver.sent(1'000);
  driver.turn({StreamDrained{RequestId(1'000), before}});
  driver.settle();
  CHECK(driver.sent(1'000) > before);
}

TEST_CASE("a list is refused if no room is made for it, and one that has begun goes on") {
  Listed driver;
  driver.turn({driver.request(1'000, kv::Method::range, all())});
  driver.settle();
  const std::uint64_t before = driver.sent(1'000);
  driver.turn({MemoryCharged{Use::answers, driver.replica.memory().level(Use::answers).mark() + 100'000'000},
               StreamDrained{RequestId(1'000), before}});
  driver.settle();
  CHECK(driver.sent(1'000) > before);
  driver.turn({driver.request(1'001, kv::Method::range, all())});
  driver.settle();
  for (const bool is_overdue : {false, true}) {
    driver.now = driver.now + Duration::seconds(6);
    driver.turn({Woken{}});
    CHECK(driver.has_answered(1'001) == is_overdue);
  }
  CHECK(driver.error(1'001) == ErrorCode::too_many_requests);
}

TEST_CASE("a list whose client has closed the call is dropped") {
  Listed driver;
  driver.turn({driver.request(1'000, kv::Method::range, all())});
  driver.settle();
  const std::size_t chunks = driver.chunks.size();
  driver.turn({StreamClosed{RequestId(1'000)}});
  driver.turn({StreamDrained{RequestId(1'000), driver.sent(1'000)}});
  driver.settle();
  CHECK(driver.chunks.size() == chunks);
  CHECK(driver.stream_ends.empty());
  CHECK(driver.replica.status().is_idle);
}

TEST_CASE("a list ends at its deadline: with a reply before its first chunk, with a stream end after it") {
  Listed driver;
  const Instant deadline = driver.now + Duration::milliseconds(5);
  driver.turn({driver.request(1'000, kv::Method::range, all(), deadline)});
  driver.settle();
  REQUIRE(driver.sent(1'000) > 0);
  // The first pass of this list takes four steps.
  driver.turn({driver.request(1'001, kv::Method::range, all(0, true), driver.now + Duration::milliseconds(1))});
  CHECK(driver.wake_at <= driver.now);
  driver.now = deadline;
  driver.turn();
  CHECK(driver.end_of(1'000) == ErrorCode::deadline_exceeded);
  CHECK(driver.error(1'001) == ErrorCode::deadline_exceeded);
  CHECK(driver.replica.status().is_idle);
}

TEST_CASE("a waiting get of a current value that pins too much is not told of a compaction") {
  Config config = small_steps();
  config.limits.pinned_bytes_max = 100;
  Listed driver(config);
  driver.turn({driver.request(2'000, kv::Method::put, put("large", std::string(10'000, 'v')))});
  driver.settle();
  driver.turn({MemoryCharged{Use::answers, no_bound}});
  // Only a get behind others waits among the large answers.
  driver.turn({driver.request(999, kv::Method::range, testing::range("large")),
               driver.request(1'000, kv::Method::range, testing::range("large"))});
  driver.settle();
  driver.turn({driver.request(2'001, kv::Method::put, put("large", "new"))});
  driver.settle();
  driver.compact(3'000, listed_keys + 3);
  CHECK(driver.error(1'000) == ErrorCode::too_many_requests);
}

TEST_CASE("a list outlives a compaction for any time, unless it pins too many bytes") {
  Config config = small_steps();
  config.limits.pinned_bytes_max = 20'000;
  Listed driver(config);
  driver.turn({driver.request(1'000, kv::Method::range, all())});
  driver.settle();
  REQUIRE(driver.sent(1'000) > 0);
  for (int i = 0; i < listed_keys; ++i) driver.turn({driver.request(2'000 + i, kv::Method::put, put(key(i), "new"))});
  driver.settle();
  // A newer list reads no records that the compaction removes.
  driver.turn({driver.request(1'001, kv::Method::range, all())});
  driver.settle();
  driver.compact(3'000, 2 * listed_keys + 1);
  CHECK(driver.answer<etcdserverpb::CompactionResponse>(3'000).has_value());
  driver.now = driver.now + Duration::seconds(3'600);
  driver.settle();
  CHECK_FALSE(driver.replica.store().is_compacted());
  CHECK(driver.replica.can_be_saved());
  SUBCASE("it continues when the lists are finished") {
    driver.take(1'000);
    const auto messages = driver.received<etcdserverpb::RangeResponse>(RequestId(1'000));
    REQUIRE(messages.size() == 1);
    CHECK(messages[0].kvs_size() == listed_keys);
    CHECK(std::all_of(messages[0].kvs().begin(), messages[0].kvs().end(),
                      [](const auto& kv) { return kv.value() == std::string(50, 'v'); }));
  }
  SUBCASE("the oldest list ends with an error") {
    for (int i = 0; i < 100; ++i)
      driver.turn({driver.request(4'000 + i, kv::Method::put, put(key(i), std::string(99, 'n')))});
    driver.settle();
    for (int i = 0; i < 20; ++i) driver.turn({driver.request(5'000 + i, kv::Method::put, put(key(i), "newest"))});
    driver.settle();
    driver.compact(3'001, driver.replica.store().current_revision().value());
    CHECK(driver.end_of(1'000) == ErrorCode::compacted);
  }
  driver.take(1'001);
  driver.settle();
  CHECK(driver.replica.store().is_compacted());
  CHECK(driver.end_of(1'001) == std::nullopt);
  CHECK(driver.received<etcdserverpb::RangeResponse>(RequestId(1'001)).at(0).kvs(7).value() == "new");
}

TEST_CASE("a reply that is too large for clients is refused before any of it is sent") {
  Config config = small_steps();
  config.limits.reply_bytes_max = 10'000;
  Listed driver(config);
  driver.turn({driver.request(1'000, kv::Method::range, all())});
  driver.settle();
  CHECK(driver.error(1'000) == ErrorCode::reply_too_large);
  CHECK(driver.chunks.empty());
  driver.turn({driver.request(1'001, kv::Method::range_stream, all())});
  driver.take(1'001);
  CHECK(driver.end_of(1'001) == std::nullopt);
}

TEST_CASE("sorted lists are refused when all lists together hold too much memory, and others are not") {
  Config config = small_steps();
  config.limits.ranges_held_bytes = 4'096;
  Listed driver(config);
  etcdserverpb::RangeRequest sorted;
  sorted.set_key("key/");
  sorted.set_range_end("key0");
  sorted.set_sort_target(etcdserverpb::RangeRequest::VALUE);
  sorted.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
  driver.turn({driver.request(1'000, kv::Method::range, encoded(sorted))});
  driver.settle();
  CHECK(driver.sent(1'000) > 0);
  // 200 keys of 8 bytes need little memory, but a long request counts too.
  sorted.set_key("key/" + std::string(5'000, '\0'));
  driver.turn(
      {driver.request(1'001, kv::Method::range, encoded(sorted)), driver.request(1'002, kv::Method::range, all())});
  driver.settle();
  CHECK(driver.error(1'001) == ErrorCode::too_many_requests);
  CHECK(driver.sent(1'002) > 0);
  driver.take(1'000);
  CHECK(driver.end_of(1'000) == std::nullopt);
}

TEST_CASE("the number of lists under way is bounded") {
  Config config = small_steps();
  config.limits.reads_pending_max = 3;
  Listed driver(config);
  std::vector<Event> lists;
  for (std::uint64_t i = 0; i < 5; ++i) lists.push_back(driver.request(1'000 + i, kv::Method::range, all(0, true)));
  driver.turn(std::move(lists));
  CHECK(driver.error(1'003) == ErrorCode::too_many_requests);
  CHECK(driver.error(1'004) == ErrorCode::too_many_requests);
  CHECK(driver.replies.size() == 2);
}

TEST_CASE("reads that arrive together are answered in order, within each step's budget") {
  Listed listed;
  listed.turn({listed.request(1'000, kv::Method::put, put("big", std::string(1'500, 'v')))});
  listed.settle();
  listed.replies.clear();
  std::vector<Event> reads;
  for (int i = 0; i < 20; ++i) {
    reads.push_back(listed.request(2'000 + i, kv::Method::range, testing::range("big", i % 2 == 0)));
  }
  listed.turn(std::move(reads));
  std::size_t answered = 0;
  for (int turns = 0; answered < 20; ++turns) {
    REQUIRE(turns < 20);
    CHECK(listed.replies.size() <= answered + 2);
    answered = listed.replies.size();
    if (answered < 20) CHECK(listed.wake_at <= listed.now);
    listed.turn();
  }
  listed.settle();
  CHECK(listed.replies.size() == 20);
  CHECK(listed.replica.status().is_idle);
}

TEST_CASE("applied transactions are also answered within each step's budget") {
  Config config = small_steps();
  config.limits.apply_bytes_a_step = 10'000;
  config.limits.range_keys_a_step = 100;
  config.limits.range_chunk_bytes = config.limits.range_bytes_a_step = config.limits.stream_credit_bytes = 10'000;
  Listed listed(config);
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 50; ++i) txn.add_success()->mutable_request_range()->set_key(key(i));
  txn.add_success()->mutable_request_put()->set_key("other");
  std::vector<Event> txns;
  for (int i = 0; i < 10; ++i) txns.push_back(listed.request(3'000 + i, kv::Method::txn, encoded(txn)));
  listed.turn(std::move(txns));
  listed.turn({LogWritten{listed.log.back().id}});
  listed.written = listed.log.size();
  CHECK(listed.replies.size() < 10);
  listed.settle();
  CHECK(listed.replies.size() == 10);
}

TEST_CASE("each range of a txn shows the changes before it, however late the client reads") {
  Config config = small_steps();
  SUBCASE("within the bound") {}
  SUBCASE("past the bound") { config.limits.pinned_bytes_max = 1'000; }
  Listed driver(config);
  etcdserverpb::TxnRequest txn;
  const auto add_list = [&] {
    REQUIRE(txn.add_success()->mutable_request_range()->ParseFromString(std::string(all().view())));
  };
  add_list();
  etcdserverpb::DeleteRangeRequest& most = *txn.add_success()->mutable_request_delete_range();
  most.set_key(key(0));
  most.set_range_end(key(150));
  most.set_prev_kv(true);
  add_list();
  txn.add_success()->mutable_request_put()->set_key(key(500));
  add_list();
  driver.turn({driver.request(1'000, kv::Method::txn, encoded(txn))});
  driver.settle();
  CHECK(driver.sent(1'000) <= config.limits.stream_credit_bytes + config.limits.range_chunk_bytes + 100);
  driver.turn({driver.request(1'001, kv::Method::put, put(key(199), "new"))});
  driver.settle();
  driver.compact(1'002, driver.replica.store().current_revision().value());
  if (config.limits.pinned_bytes_max == 1'000) {
    CHECK(driver.end_of(1'000) == ErrorCode::reply_lost);
    return;
  }
  driver.take(1'000);
  const auto responses = driver.received<etcdserverpb::TxnResponse>(RequestId(1'000)).at(0).responses();
  CHECK(responses[0].response_range().kvs_size() == listed_keys);
  CHECK(responses[1].response_delete_range().prev_kvs_size() == 150);
  CHECK(responses[2].response_range().kvs_size() == 50);
  CHECK(responses[4].response_range().count() == 51);
  CHECK(responses[4].response_range().kvs(49).value() == std::string(50, 'v'));
}

TEST_CASE("a txn of many puts is answered at once") {
  Config config = small_steps();
  config.limits.ranges_held_bytes = 1;
  config.limits.range_bytes_a_step = 100;
  Listed driver(config);
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 128; ++i) txn.add_success()->mutable_request_put()->set_key(key(i));
  driver.turn({driver.request(1'000, kv::Method::txn, encoded(txn))});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::TxnResponse>(1'000).value().responses_size() == 128);
}

TEST_CASE("a large delete takes many steps, and no reader sees a part of it") {
  Config config = small_steps();
  config.limits.apply_bytes_a_step = 3'000;
  Listed driver(config);
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key("key/");
  remove.set_range_end("key0");
  const std::uint64_t hash = driver.replica.hash();
  driver.turn({driver.request(1'000, kv::Method::delete_range, encoded(remove))});
  driver.written = driver.log.size();
  driver.turn({LogWritten{driver.log.back().id}});
  std::uint64_t steps = 0;
  for (; driver.replica.applier().is_half_applied(); ++steps) {
    CHECK(driver.replica.hash() == hash);
    CHECK_FALSE(driver.has_answered(1'000));
    CHECK(driver.wake_at <= driver.now);
    driver.turn({driver.request(2'000 + steps, kv::Method::range, testing::range(key(0), true))});
    CHECK(driver.answer<etcdserverpb::RangeResponse>(2'000 + steps)->count() == !driver.has_answered(1'000));
  }
  CHECK(steps > 15);
  CHECK(driver.answer<etcdserverpb::DeleteRangeResponse>(1'000)->deleted() == listed_keys);
}

}  // namespace
}  // namespace metastore
