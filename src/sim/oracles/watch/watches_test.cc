// Tests the watch oracle: it accepts correct histories and reports each kind of error.
#include "sim/oracles/watch/watches.h"

#include <doctest/doctest.h>

#include <string>

namespace metastore::sim::watches_test {
namespace {

const KeyValue* shared_record(const KeyValue& record) {
  static WatchedRecords records;
  return records.keep(record);
}

/// a=1 at revision 2, b=1 at 3, a=2 at 4, a deleted at 5, and c and d put in one transaction at 6.
Model truth() {
  Model model;
  model.apply(Put{"a", "1"});
  model.apply(Put{"b", "1"});
  model.apply(Put{"a", "2"});
  model.apply(Delete{{"a", ""}});
  model.apply(Txn{.comparisons = {}, .success = {Put{"c", "1"}, Put{"d", "1"}}, .failure = {}});
  return model;
}

/// What a watch of all keys from revision 2 on receives, followed by progress.
WatchSession whole() {
  WatchSession session{.keys = all_keys(), .asked_start = 2, .created_revision = 6};
  std::uint64_t response = 1;
  std::int64_t revision = 0;
  for (const Model::Change& change : truth().changes()) {
    if (change.kv.mod_revision != revision) ++response;
    revision = change.kv.mod_revision;
    session.events.push_back({change.is_delete, shared_record(change.kv), nullptr, response});
  }
  session.progress.push_back({session.events.size(), 6});
  return session;
}

/// "" if the session is accepted, else the last part of the message.
std::string verdict(const WatchSession& session, std::int64_t compaction = 0) {
  WatchCounts counts;
  const auto violation = check_watches({session}, truth(), {compaction}, counts);
  if (!violation) return "";
  return violation->message.substr(violation->message.rfind(": ") + 2);
}

template <typename Lie>
std::string verdict_of(Lie lie, std::int64_t compaction = 0) {
  WatchSession session = whole();
  lie(session);
  return verdict(session, compaction);
}

TEST_CASE("a correct watch is accepted, also if it ends between two revisions") {
  CHECK(verdict(whole()) == "");
  CHECK(verdict_of([](WatchSession& session) {
          session.events.resize(3);
          session.progress.clear();
          session.is_open = false;
        }) == "");
  CHECK(verdict_of([](WatchSession& session) {
          session.without_puts = true;
          session.events = {session.events[3]};
          session.progress = {{1, 6}};
        }) == "");
  CHECK(verdict_of([](WatchSession& session) { std::swap(session.events[4], session.events[5]); }) == "");
}

TEST_CASE("every wrong event is reported") {
  CHECK(verdict_of([](WatchSession& session) { session.events.erase(session.events.begin() + 1); }) ==
        "the change at 3 should have come");
  CHECK(verdict_of([](WatchSession& session) {
          session.events.pop_back();
          session.progress[0].events_before = 5;
        }) == "progress at revision 6 was told before the events up to it");
  CHECK(verdict_of([](WatchSession& session) {
          session.events.resize(3);
          session.progress.clear();
        }) == "it was told 3 of 6 events in the end");
  CHECK(verdict_of([](WatchSession& session) { session.events.push_back(session.events.back()); }) ==
        "no such change was made");
  CHECK(verdict_of([](WatchSession& session) { session.events[5] = session.events[4]; }) == "it came twice");
  CHECK(verdict_of([](WatchSession& session) { std::swap(session.events[0], session.events[1]); }) ==
        "the change at 2 should have come");
  CHECK(verdict_of([](WatchSession& session) { session.events[5].response += 1; }) == "its revision was split");
  CHECK(verdict_of([](WatchSession& session) { session.events[3].is_delete = false; }) ==
        "put and delete are confused");
  CHECK(verdict_of([](WatchSession& session) { session.events[2].kv = shared_record({"a", "2", 4, 4, 2}); }) ==
        "it shows another record");
  CHECK(verdict_of([](WatchSession& session) { session.events[1].kv = shared_record({"x", "1", 3, 3, 1}); }) ==
        "that key was not changed then");
  CHECK(verdict_of([](WatchSession& session) { session.created_revision = 0; }) ==
        "events came before the watch was created");
}

TEST_CASE("every wrong progress, previous value and compaction is reported") {
  CHECK(verdict_of([](WatchSession& session) { session.progress = {{2, 5}}; }) ==
        "progress at revision 5 was told before the events up to it");
  CHECK(verdict_of([](WatchSession& session) {
          session.keys = {"b", ""};
          session.events = {session.events[1]};
          session.progress = {{0, 2}, {0, 3}};
        }) == "progress at revision 3 was told before the events up to it");
  const auto told_of_progress_at = [](std::int64_t revision) {
    return verdict_of([revision](WatchSession& session) {
      session.asked_start = 9;
      session.events.clear();
      session.progress = {{0, revision}};
    });
  };
  CHECK(told_of_progress_at(8) == "");
  CHECK(told_of_progress_at(7) == "progress was told before the watch had begun");
  const KeyValue* former = shared_record({"a", "1", 2, 2, 1});
  const auto with_previous = [&](WatchSession& session) {
    session.wants_previous = true;
    session.events[2].previous = former;
    session.events[3].previous = shared_record({"a", "2", 2, 4, 2});
  };
  CHECK(verdict_of(with_previous) == "");
  CHECK(verdict_of([&](WatchSession& session) { session.events[2].previous = former; }) ==
        "a previous value that should not be there");
  CHECK(verdict_of([&](WatchSession& session) {
          with_previous(session);
          session.events[3].previous = former;
        }) == "the previous value is wrong");
  const auto without_one = [&](WatchSession& session) {
    with_previous(session);
    session.events[2].previous = nullptr;
  };
  CHECK(verdict_of(without_one) == "the previous value is missing");
  CHECK(verdict_of(without_one, 4) == "");
  CHECK(verdict_of(without_one, 5) == "the previous value is missing");
  const auto before_the_compaction = [&](WatchSession& session) {
    without_one(session);
    session.events[2].newest_compaction = 3;
  };
  CHECK(verdict_of(before_the_compaction, 4) == "the previous value is missing");
  const auto compacted = [](WatchSession& session) {
    session.events.resize(1);
    session.progress.clear();
    session.is_open = false;
    session.canceled = WatchMessage{.is_canceled = true, .compact_revision = 4, .cancel_reason = {}, .events = {}};
  };
  CHECK(verdict_of(compacted, 4) == "");
  CHECK(verdict_of(compacted, 3) == "it was ended for a compaction that no client requested");
  CHECK(verdict_of(
            [&](WatchSession& session) {
              compacted(session);
              session.canceled->compact_revision = 3;
            },
            4) == "it was ended for a compaction that took nothing of it");
  CHECK(verdict_of(
            [&](WatchSession& session) {
              compacted(session);
              session.canceled->revision = 6;
            },
            4) == "it was ended for a compaction at a revision");
}

TEST_CASE("a watch ends between two revisions, and only at its client's request") {
  const auto ended = [](WatchSession& session) {
    session.progress.clear();
    session.is_open = false;
    session.is_cancel_asked = true;
    session.canceled = WatchMessage{.revision = 6, .is_canceled = true, .cancel_reason = {}, .events = {}};
  };
  CHECK(verdict_of(ended) == "");
  CHECK(verdict_of([&](WatchSession& session) {
          ended(session);
          session.events.pop_back();
        }) == "it ended within a revision");
  CHECK(verdict_of([&](WatchSession& session) {
          ended(session);
          session.events.pop_back();
          session.is_cut_off = true;
        }) == "");
  CHECK(verdict_of([&](WatchSession& session) {
          ended(session);
          session.is_cancel_asked = false;
        }) == "it was canceled for no reason");
  CHECK(verdict_of([&](WatchSession& session) {
          ended(session);
          session.canceled->cancel_reason = "enough";
        }) == "its end says more than that");
}

TEST_CASE("a watch is refused only if it must be, with the right reason and nothing else") {
  const std::string compacted = "etcdserver: mvcc: required revision has been compacted";
  const std::string empty = "mvcc: watcher range is empty";
  const std::string duplicate = "mvcc: duplicate watch ID provided on the WatchStream";
  const auto refused = [](std::string reason) {
    WatchSession session{.keys = all_keys(), .is_open = false};
    session.canceled = WatchMessage{.revision = 6,
                                    .watch_id = -1,
                                    .is_created = true,
                                    .is_canceled = true,
                                    .cancel_reason = std::move(reason),
                                    .events = {}};
    return session;
  };
  const auto change = [&](const std::string& reason, auto lie) {
    WatchSession session = refused(reason);
    lie(session);
    return session;
  };
  const auto before_the_first = [](WatchSession& session) { session.asked_start = -1; };
  const auto backwards = [](WatchSession& session) { session.keys = {"b", "a"}; };
  const auto taken = [](WatchSession& session) { session.is_id_taken = true; };
  CHECK(verdict(change(compacted, before_the_first)) == "");
  CHECK(verdict(change(empty, backwards)) == "");
  CHECK(verdict(change(duplicate, taken)) == "");
  CHECK(verdict(refused(duplicate)) == duplicate.substr(duplicate.find(": ") + 2));
  CHECK(verdict(change(duplicate, backwards)) == duplicate.substr(duplicate.find(": ") + 2));
  const auto says_more = [&](auto lie) {
    return verdict(change(duplicate, [&](WatchSession& session) {
      taken(session);
      lie(*session.canceled);
    }));
  };
  const std::string more = "its refusal says more than the reason";
  CHECK(says_more([](WatchMessage& told) { told.watch_id = 3; }) == more);
  CHECK(says_more([](WatchMessage& told) { told.revision = 0; }) == more);
  CHECK(says_more([](WatchMessage& told) { told.compact_revision = 2; }) == more);
  CHECK(verdict_of(taken) == "it was created, but had to be refused");
}

}  // namespace
}  // namespace metastore::sim::watches_test
