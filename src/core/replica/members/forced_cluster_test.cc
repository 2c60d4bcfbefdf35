#include "core/replica/members/forced_cluster.h"

#include <doctest/doctest.h>

#include "core/replica/driver_test.h"
#include "core/replica/stored/conf_change.h"
#include "core/replica/stored/raise.h"

namespace metastore::testing {
namespace {

/// The log of a cluster of members 7, 8 and 9. One entry is known to be committed, the next one is not.
Recovered one_of_three() {
  Recovered recovered;
  recovered.log.entries = bootstrap_entries({{.id = MemberId(7), .name = "m1", .peer_urls = {"http://p7"}},
                                             {.id = MemberId(8), .name = "m2", .peer_urls = {"http://p8"}},
                                             {.id = MemberId(9), .name = "m3", .peer_urls = {"http://p9"}}});
  const Bytes command = kv::encode_command(std::uint64_t{1} << 63, kv::Method::put, put("a", "0").view());
  recovered.log.entries.push_back({Term(2), LogIndex(4), raft::EntryType::normal, Bytes()});
  recovered.log.entries.push_back({Term(2), LogIndex(5), raft::EntryType::normal, command});
  recovered.log.hard_state = {Term(3), MemberId(8), LogIndex(4)};
  return recovered;
}

TEST_CASE("one of three members continues alone with its whole log, and the others are removed for good") {
  Recovered recovered = one_of_three();
  const auto write = force_new_cluster(recovered, MemberId(7));
  REQUIRE(write.has_value());
  REQUIRE(write->append.size() == 2);
  CHECK(write->append.front().index == LogIndex(6));
  CHECK(write->append.front().term == Term(3));
  CHECK(write->hard_state == raft::HardState{Term(3), MemberId(8), LogIndex(7)});

  CHECK_FALSE(force_new_cluster(recovered, MemberId(7)).has_value());
  Driver driver(test_config(), std::move(recovered));
  driver.lead();
  CHECK(driver.replica.members().all().size() == 1);
  CHECK(driver.replica.members().removed() == std::set<MemberId>{MemberId(8), MemberId(9)});
  CHECK(driver.replica.status().revision == Revision(2));
  driver.turn({driver.request(1, kv::Method::put, put("a", "1"))});
  driver.settle();
  CHECK(driver.answer<etcdserverpb::PutResponse>(1).has_value());
}

TEST_CASE("a raise follows the whole log, and precedes the removals") {
  for (const auto& [to, raised] : {std::pair(0, 12), std::pair(50, 50)}) {
    Recovered recovered = one_of_three();
    const auto write = force_new_cluster(recovered, MemberId(7), kv::RevisionRaise{10, Revision(to)});
    REQUIRE(write.has_value());
    CHECK(write->append.front().type == raft::EntryType::normal);
    Driver driver(test_config(), std::move(recovered));
    driver.lead();
    CHECK(driver.replica.store().current_revision() == Revision(raised));
    CHECK(driver.replica.store().compact_revision() == Revision(raised));
    CHECK(driver.replica.store().live_keys() == 1);
  }
}

TEST_CASE("a member has missed no write if every quorum has needed it") {
  using enum MembershipChange::Kind;
  raft::Recovered log = one_of_three().log;
  const auto append = [&](MembershipChange::Kind kind, std::uint64_t id) {
    const MembershipChange change{kind, {.id = MemberId(id), .peer_urls = {"http://p"}}};
    log.entries.push_back({Term(2), log.entries.back().index.next(), raft::EntryType::conf_change, encode(change, 0)});
  };
  CHECK(may_have_missed_writes(log, MemberId(7)));
  append(remove, 9);
  CHECK(may_have_missed_writes(log, MemberId(7)));
  SUBCASE("the removal is committed") { log.hard_state.commit = log.entries.back().index; }
  SUBCASE("a later change shows that") { append(add_learner, 10); }
  CHECK_FALSE(may_have_missed_writes(log, MemberId(7)));
  CHECK(may_have_missed_writes(log, MemberId(10)));
}

TEST_CASE("the clock's number has at most 14 digits, and an implausible clock gives none") {
  const auto in_year = [](std::int64_t year) {
    return raise_at({Duration::seconds((year - 1970) * 31'556'952).nanoseconds()}).to.value();
  };
  CHECK(in_year(2025) == 0);
  CHECK(in_year(2028) - in_year(2027) == 31'556'952 * std::int64_t{100'000});
  CHECK(in_year(2057) / 10'000'000'000'000 == 9);
  CHECK(in_year(2058) == 0);
}

TEST_CASE("a learner becomes a voter before the others are removed") {
  Recovered recovered = one_of_three();
  const MembershipChange demoted{MembershipChange::Kind::add_learner, {.id = MemberId(7), .peer_urls = {"http://p7"}}};
  recovered.log.entries[3] = {Term(2), LogIndex(4), raft::EntryType::conf_change, encode(demoted, 0)};
  REQUIRE(force_new_cluster(recovered, MemberId(7)).has_value());
  Driver driver(test_config(), std::move(recovered));
  driver.lead();
  CHECK_FALSE(driver.replica.status().is_learner);
}

}  // namespace
}  // namespace metastore::testing
