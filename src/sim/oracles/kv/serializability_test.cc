// Histories that kv/strictly-serializable and kv/no-lost-write must accept, and broken ones that they must reject.
#include "sim/oracles/kv/serializability.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "sim/oracles/kv/durability.h"
#include "sim/oracles/models/form.h"

namespace metastore::sim::serializability_test {
namespace {

constexpr std::uint64_t txn_operations_max = 4;

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

KeyValue kv(std::string key, std::string value, std::int64_t create, std::int64_t mod, std::int64_t version) {
  return {std::move(key), std::move(value), create, mod, version};
}

/// Builds a history step by step.
class Story {
 public:
  /// An operation that was sent and answered at these seconds.
  Story& done(std::int64_t asked, std::int64_t answered, Request request, Response response) {
    history_.end_done(history_.begin(1, 1, std::move(request), at(asked)), std::move(response), at(answered));
    return *this;
  }
  Story& failed(std::int64_t asked, std::int64_t answered, Request request, std::string error) {
    history_.end_failed(history_.begin(1, 1, std::move(request), at(asked)), std::move(error), at(answered));
    return *this;
  }
  Story& survey(std::int64_t revision, std::vector<KeyValue> kvs) {
    history_.add_survey(revision, {at(1000), std::move(kvs)});
    return *this;
  }
  Story& put(std::int64_t asked, std::int64_t answered, std::string key, std::string value, std::int64_t revision) {
    return done(asked, answered, Put{std::move(key), std::move(value)}, {revision, PutReply{}});
  }
  Story& get(std::int64_t asked, std::int64_t answered, std::string key, std::int64_t revision,
             std::vector<KeyValue> kvs) {
    return done(asked, answered, Get{.keys = {std::move(key), ""}}, got(revision, std::move(kvs)));
  }
  static Response got(std::int64_t revision, std::vector<KeyValue> kvs) {
    const auto count = static_cast<std::int64_t>(kvs.size());
    return {revision, GetReply{std::move(kvs), false, count}};
  }

  Story& learns(bool is_learner, std::int64_t when) {
    history_.set(History::Spell::learner, 1, is_learner, at(when));
    return *this;
  }

  /// Returns "" if kv/strictly-serializable accepts the history.
  std::string check() {
    REQUIRE(history_.settled_revision() == history_.newest_revision());
    const auto violation = check_serializability(history_, txn_operations_max, counts_);
    if (!violation) return "";
    CHECK(violation->oracle == Oracle::strictly_serializable);
    return violation->message.substr(0, violation->message.find(':'));
  }
  const SerializabilityCounts& counts() const { return counts_; }

 private:
  History history_;
  SerializabilityCounts counts_;
};

const KeyValue a1 = kv("a", "1", 2, 2, 1);
const KeyValue a2 = kv("a", "2", 2, 3, 2);

TEST_CASE("kv/strictly-serializable accepts the answers of a single store") {
  Story story;
  story.put(1, 2, "a", "1", 2).get(3, 4, "a", 2, {a1});
  story.done(5, 6, Put{"a", "2", true}, {3, PutReply{a1}});
  story.done(7, 8, Get{.keys = all_keys(), .revision = 2}, Story::got(3, {a1}));
  story.done(9, 10, Delete{{"a", ""}, true}, {4, DeleteReply{1, {a2}}});
  story.done(11, 12, Delete{{"a", ""}, true}, {4, DeleteReply{0, {}}});
  story.get(13, 14, "a", 4, {});
  story.done(15, 16, Compact{3}, {4, CompactReply{}});
  story.failed(17, 18, Get{.keys = all_keys(), .revision = 2},
               "etcdserver: mvcc: required revision has been compacted");
  story.failed(17, 18, Get{.keys = all_keys(), .revision = 9},
               "etcdserver: mvcc: required revision is a future revision");
  story.failed(17, 18, Put{"", "x"}, "etcdserver: key is not provided");
  CHECK(story.check() == "");
  CHECK(story.counts().replies_checked == 8);
}

TEST_CASE(
    "kv/strictly-serializable accepts overlapping writes in either order, and a stale read by a request that allows "
    "it") {
  Story story;
  story.put(1, 9, "a", "2", 3).put(1, 9, "a", "1", 2);
  story.done(20, 21, Get{.keys = {"a", ""}, .is_serializable = true}, Story::got(2, {a1}));
  CHECK(story.check() == "");
}

TEST_CASE(
    "kv/strictly-serializable rejects a stale read, a read from the future, and writes against their clients' order") {
  CHECK(Story().put(1, 2, "a", "1", 2).put(3, 4, "a", "2", 3).get(5, 6, "a", 2, {a1}).check() ==
        "it took effect before one that had returned earlier (#1 of client 1, asked member 1 at 3.000000s");
  CHECK(Story().put(3, 4, "a", "1", 2).get(1, 2, "a", 2, {a1}).check() ==
        "it took effect before one that had returned earlier (#1 of client 1, asked member 1 at 1.000000s");
  CHECK(Story().put(1, 2, "a", "2", 3).put(3, 4, "a", "1", 2).check() ==
        "it took effect before one that had returned earlier (#0 of client 1, asked member 1 at 1.000000s");
}

TEST_CASE("kv/strictly-serializable rejects a lost update, a wrong value and a wrong version") {
  CHECK(Story().put(1, 2, "a", "1", 2).put(3, 4, "b", "2", 3).get(5, 6, "a", 3, {}).check() ==
        "the store must answer revision 3");
  CHECK(Story().put(1, 2, "a", "1", 2).get(3, 4, "a", 2, {kv("a", "9", 2, 2, 1)}).check() ==
        "the store must answer revision 2");
  CHECK(Story().put(1, 2, "a", "1", 2).get(3, 4, "a", 2, {kv("a", "1", 2, 2, 2)}).check() ==
        "the store must answer revision 2");
  CHECK(Story().put(1, 2, "a", "1", 2).done(3, 4, Put{"a", "2", true}, {3, PutReply{}}).check() ==
        "the store must answer revision 3");
}

TEST_CASE("kv/strictly-serializable accepts a revision that deletes exactly the keys of one lease") {
  const auto leased = [](std::string key, std::int64_t revision) {
    KeyValue hung = kv(std::move(key), "1", revision, revision, 1);
    hung.lease = 7;
    return hung;
  };
  const auto after = [&](std::vector<KeyValue> left) {
    Story story;
    story.done(1, 2, Put{"a", "1", false, 7}, {2, PutReply{}}).done(3, 4, Put{"b", "1", false, 7}, {3, PutReply{}});
    story.put(5, 6, "c", "1", 4).survey(5, left).get(7, 8, "x", 5, {});
    return story.check();
  };
  const KeyValue c1 = kv("c", "1", 4, 4, 1);
  CHECK(after({c1}) == "");
  CHECK(after({leased("b", 3), c1}) == "revision 5 holds a change that no write explains");
  CHECK(after({}) == "revision 5 holds a change that no write explains");
  CHECK(after({leased("a", 2), leased("b", 3)}) == "revision 5 holds a change that no write explains");
}

TEST_CASE(
    "kv/strictly-serializable rejects two writes with one revision, and a revision for a write that changes nothing") {
  CHECK(Story().put(1, 2, "a", "1", 2).put(3, 4, "b", "1", 2).check() ==
        "two writes were acknowledged with revision 2");
  CHECK(Story().done(1, 2, Delete{{"a", ""}}, {2, DeleteReply{1, {}}}).check() != "");
}

TEST_CASE("kv/strictly-serializable places a write with an unknown outcome where a survey shows it, and only once") {
  Story story;
  story.failed(1, 2, Put{"a", "1"}, "").failed(1, 2, Put{"b", "never"}, "etcdserver: request timed out");
  story.survey(2, {a1}).put(3, 4, "a", "2", 3).get(5, 6, "a", 3, {a2});
  CHECK(story.check() == "");
  CHECK(story.counts().unknown_writes_placed == 1);

  CHECK(Story()
            .failed(1, 2, Put{"a", "1"}, "")
            .survey(2, {a1})
            .survey(3, {kv("a", "1", 2, 3, 2)})
            .put(3, 4, "b", "", 4)
            .check() == "revision 3 holds a change that no write explains");
}

TEST_CASE(
    "kv/strictly-serializable rejects a change by a refused write, and one that took effect before it was requested") {
  CHECK(Story()
            .failed(1, 2, Put{"a", "1"}, "etcdserver: too many requests")
            .survey(2, {a1})
            .put(3, 4, "b", "", 3)
            .check() == "revision 2 holds a change that no write explains");
  CHECK(Story().put(1, 2, "b", "", 3).failed(5, 6, Put{"a", "1"}, "").survey(2, {a1}).check() ==
        "it took effect before one that had returned earlier (#0 of client 1, asked member 1 at 1.000000s");
}

TEST_CASE("kv/strictly-serializable rejects a survey that does not show an acknowledged write") {
  CHECK(Story().put(1, 2, "a", "1", 2).survey(2, {}).check() ==
        "a survey of revision 2 does not show what was written");
}

TEST_CASE(
    "kv/strictly-serializable lets only learners refuse requests as a learner, and only those that a learner may not "
    "serve") {
  const std::string learner = "etcdserver: rpc not supported for learner";
  const Get own{.keys = all_keys(), .is_serializable = true};
  CHECK(Story().learns(true, 2).learns(false, 4).failed(1, 3, Put{"a", "1"}, learner).check() == "");
  CHECK(Story().learns(true, 2).failed(4, 5, Get{.keys = all_keys()}, learner).check() == "");
  const std::string wrong = "it was answered by no learner, or as learners may answer";
  CHECK(Story().learns(true, 2).failed(4, 5, own, learner).check() == wrong);
  CHECK(Story().learns(true, 2).learns(false, 4).failed(5, 6, Put{"a", "1"}, learner).check() == wrong);
  CHECK(Story().learns(false, 2).failed(3, 4, Put{"a", "1"}, learner).check() == wrong);
  CHECK(Story().learns(true, 2).put(3, 4, "a", "1", 2).check() == "a learner must refuse it");
  CHECK(Story().learns(true, 3).put(3, 4, "a", "1", 2).check() == "");
  CHECK(Story().learns(true, 2).learns(false, 4).put(3, 5, "a", "1", 2).check() == "");
}

TEST_CASE("kv/strictly-serializable rejects errors without a reason, and successes that should have been errors") {
  const std::string compacted = "etcdserver: mvcc: required revision has been compacted";
  const std::string future = "etcdserver: mvcc: required revision is a future revision";
  const Get old{.keys = all_keys(), .revision = 1};
  CHECK(Story().put(1, 2, "a", "1", 2).failed(3, 4, old, compacted).check() == "there was no compaction that far");
  CHECK(Story().put(1, 2, "a", "1", 2).failed(3, 4, Get{.keys = all_keys()}, compacted).check() ==
        "there was no compaction that far");
  CHECK(Story().put(1, 2, "a", "1", 2).failed(3, 4, Get{.keys = all_keys(), .revision = 2}, future).check() ==
        "that revision had been seen before");
  CHECK(Story().failed(1, 2, Put{"a", "1"}, future).check() == "that revision had been seen before");
  CHECK(Story().failed(1, 2, Put{"a", "1"}, "etcdserver: key not found").check() == "no reason for this error");
  CHECK(Story().failed(1, 2, Put{"", "1"}, "etcdserver: key not found").check() == "its form earns \"etcdserver");
  CHECK(Story().done(1, 2, Get{}, Story::got(1, {})).check() == "its form must be refused");

  Story compacting;
  compacting.put(1, 2, "a", "1", 2).put(3, 4, "a", "2", 3).done(5, 6, Compact{3}, {3, CompactReply{}});
  CHECK(Story(compacting).failed(7, 8, Compact{3}, compacted).failed(7, 8, Compact{4}, future).check() == "");
  CHECK(Story(compacting).done(7, 8, Compact{3}, {3, CompactReply{}}).check() ==
        "it compacted what was compacted before");
  CHECK(Story(compacting).done(7, 8, Compact{4}, {3, CompactReply{}}).check() == "it compacted the future");
  CHECK(Story(compacting).failed(7, 8, Compact{4}, compacted).check() == "there was no compaction that far");
  CHECK(Story(compacting).done(7, 8, Get{.keys = all_keys(), .revision = 2}, Story::got(3, {a1})).check() ==
        "it read what was compacted before");
}

TEST_CASE(
    "kv/strictly-serializable rejects a put that keeps a missing value or lease, and a refusal although the key always "
    "existed") {
  const std::string missing = "etcdserver: key not found";
  const Put keeping{.key = "a", .value = "2", .keeps_lease = true};
  CHECK(Story().put(1, 2, "a", "1", 2).done(3, 4, keeping, {3, PutReply{}}).get(5, 6, "a", 3, {a2}).check() == "");
  CHECK(Story().done(1, 2, keeping, {2, PutReply{}}).check() == "the store must refuse it");
  CHECK(Story().failed(1, 2, keeping, missing).check() == "");
  Story deleting;
  deleting.put(1, 2, "a", "1", 2).done(3, 6, Delete{{"a", ""}}, {3, DeleteReply{1, {}}});
  CHECK(Story(deleting).failed(4, 5, keeping, missing).check() == "");
  CHECK(Story().put(1, 2, "a", "1", 2).failed(3, 4, keeping, missing).check() == "its keys were there all the time");
  CHECK(form_error(Put{.key = "a", .value = "1", .keeps_value = true}, 1) == "etcdserver: value is provided");
  CHECK(form_error(Put{.key = "a", .lease = 1, .keeps_lease = true}, 1) == "etcdserver: lease is provided");
}

TEST_CASE("kv/strictly-serializable checks transactions: branches, nesting, the reads inside, and their form") {
  Txn txn;
  txn.comparisons.push_back({.keys = {"a", ""}, .target = CompareTarget::mod, .number = 2});
  txn.success.emplace_back(Put{"a", "2", true});
  txn.success.emplace_back(Get{.keys = {"a", ""}});
  Txn nested;
  nested.comparisons.push_back({.keys = {"a", ""}, .number = 1});
  nested.success.emplace_back(Delete{{"b", ""}});
  txn.success.emplace_back(std::vector<Txn>{nested});
  TxnReply reply{true, {PutReply{a1}, GetReply{{a2}, false, 1}, std::vector<TxnReply>{{true, {DeleteReply{0, {}}}}}}};
  CHECK(Story().put(1, 2, "a", "1", 2).done(3, 4, txn, {3, reply}).get(5, 6, "a", 3, {a2}).check() == "");
  reply.succeeded = false;
  CHECK(Story().put(1, 2, "a", "1", 2).done(3, 4, txn, {3, reply}).check() == "the store must answer revision 3");

  txn.success.emplace_back(Put{"a", "3"});
  CHECK(form_error(txn, 8) == "etcdserver: duplicate key given in txn request");
  txn.success.emplace_back(Put{"c", "3"});
  CHECK(form_error(txn, txn_operations_max) == "etcdserver: too many operations in txn request");
}

TEST_CASE("kv/no-lost-write reports a lost write, an undone write and a revision that fell") {
  const auto check = [](const std::vector<Operation>& operations) -> std::string {
    DurabilityOracle oracle;
    for (const Operation& operation : operations) {
      oracle.on_invoked(operation);
      if (const auto violation = oracle.on_returned(operation)) {
        CHECK(violation->oracle == Oracle::no_lost_write);
        return violation->message.substr(0, violation->message.find(':'));
      }
    }
    return "";
  };
  std::uint64_t ids = 0;
  const auto done = [&ids](std::int64_t asked, Request request, Response response) {
    Operation operation;
    operation.id = ++ids;
    operation.request = std::move(request);
    operation.invoked = at(asked);
    operation.returned = at(asked + 1);
    operation.ending = Ending::done;
    operation.response = std::move(response);
    return operation;
  };
  const auto get = [&done](std::int64_t asked, std::int64_t revision, std::vector<KeyValue> kvs) {
    return done(asked, Get{.keys = all_keys()}, Story::got(revision, std::move(kvs)));
  };
  const Operation put = done(1, Put{"a", "1"}, {2, PutReply{}});
  const Operation second = done(3, Put{"a", "2"}, {3, PutReply{}});
  const Operation remove = done(5, Delete{{"a", ""}}, {4, DeleteReply{1, {}}});
  CHECK(check({put, second, get(5, 3, {a2})}) == "");
  CHECK(check({put, second, remove, get(7, 4, {})}) == "");
  CHECK(check({put, get(5, 2, {})}) == "the write of \"a\" at revision 2 is lost");
  CHECK(check({put, second, get(5, 3, {a1})}) == "the write of \"a\" at revision 3 is undone");
  CHECK(check({put, second, get(5, 2, {a1})}) == "revision 3 had been acknowledged before it was asked");
  CHECK(check({put, second, done(5, Put{"b", ""}, {3, PutReply{}})}) ==
        "its revision had been acknowledged before it was asked");
  // A deletion with an unknown outcome explains a missing key, but not an old value.
  Operation unknown = remove;
  unknown.ending = Ending::unknown;
  unknown.returned = Instant::never();
  CHECK(check({put, second, unknown, get(7, 3, {})}) == "");
  CHECK(check({put, second, unknown, get(7, 3, {a1})}) == "the write of \"a\" at revision 3 is undone");
}

}  // namespace
}  // namespace metastore::sim::serializability_test
