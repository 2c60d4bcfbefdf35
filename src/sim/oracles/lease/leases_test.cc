// lease/expires-on-time on leases: a valid history must pass, and every false answer must be reported.
#include "sim/oracles/lease/leases.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace metastore::sim::leases_test {
namespace {

constexpr LeaseTerms terms{.ttl_seconds_min = 2,
                           .grace = Duration::seconds(1),
                           .slack_at_least = Duration::seconds(1),
                           .slack_a_request = Duration::seconds(1)};
constexpr std::int64_t lease = 7;
constexpr std::string_view not_found = "etcdserver: requested lease not found";

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

/// Builds a history from requests and answers at given seconds, in the order of the requests.
class Story {
 public:
  explicit Story(const LeaseTerms& owed = terms) : terms_(owed) { boots(0); }

  Story& done(std::int64_t asked, std::int64_t answered, Request request, Response response) {
    truth_.model.apply(Put{"tick", std::to_string(asked)});
    response.revision = truth_.model.revision();
    history_.end_done(history_.begin(1, member_, std::move(request), at(asked)), std::move(response), at(answered));
    return *this;
  }
  /// Sends the following requests to another member.
  Story& at_member(std::uint64_t number) {
    member_ = number;
    return *this;
  }
  Story& failed(std::int64_t asked, std::int64_t answered, Request request, std::string_view error) {
    history_.end_failed(history_.begin(1, member_, std::move(request), at(asked)), std::string(error), at(answered));
    return *this;
  }
  Story& grant(std::int64_t asked, std::int64_t ttl, std::int64_t granted, std::int64_t id = lease) {
    return done(asked, asked + 1, Grant{lease, ttl}, {0, GrantReply{id, granted}});
  }
  Story& kept(std::int64_t asked, std::int64_t ttl, std::int64_t took = 1) {
    KeepAlive& keep_alive = history_.begin_keep_alive(lease, member_, at(asked));
    keep_alive.returned = at(asked + took);
    keep_alive.ttl_seconds = ttl;
    return *this;
  }
  /// A keep-alive that was answered long after it was sent. An earlier answer was lost.
  Story& too_late(std::int64_t asked, std::int64_t answered) {
    KeepAlive& keep_alive = history_.begin_keep_alive(lease, member_, at(asked));
    keep_alive.returned = at(answered);
    return *this;
  }
  Story& unanswered_keep_alive(std::int64_t asked) {
    history_.begin_keep_alive(lease, member_, at(asked));
    return *this;
  }
  Story& in_vain(std::uint64_t requests) {
    history_.asked_in_vain(requests);
    return *this;
  }
  Story& time(std::int64_t asked, std::int64_t remaining, std::int64_t granted, std::vector<std::string> keys = {}) {
    return done(asked, asked + 1, TimeToLive{lease, true}, {0, TimeToLiveReply{remaining, granted, std::move(keys)}});
  }
  Story& revoked(std::int64_t asked) { return done(asked, asked + 1, Revoke{lease}, {0, RevokeReply{}}); }
  Story& listed(std::int64_t asked, std::vector<std::int64_t> ids) {
    return done(asked, asked + 1, Leases{}, {0, LeasesReply{std::move(ids)}});
  }
  Story& hung(std::string key) {
    truth_.model.apply(Put{.key = std::move(key), .value = "x", .lease = lease});
    return *this;
  }
  /// Deletes the lease's keys. A client sees a later revision at `second`.
  Story& ended(std::int64_t second) {
    REQUIRE(truth_.model.end_lease(lease));
    truth_.lease_ends.push_back({lease, truth_.model.revision()});
    return done(second, second, Get{.keys = {"x", ""}}, {0, GetReply{}});
  }
  Story& counted(std::int64_t second) {
    history_.counts_down(lease, at(second));
    return *this;
  }
  Story& boots(std::int64_t second) {
    history_.booted(member_, at(second));
    history_.renewed_leases(at(second));
    return *this;
  }

  /// Returns "" if lease/expires-on-time accepts the history.
  std::string verdict() {
    const auto violation = check_leases(history_, truth_, terms_, counts_);
    if (!violation) return "";
    CHECK(violation->oracle == Oracle::expires_on_time);
    return violation->message.substr(0, violation->message.find(" #"));
  }
  const LeaseCounts& counts() const { return counts_; }

 private:
  const LeaseTerms terms_;
  std::uint64_t member_ = 1;
  History history_;
  Truth truth_;
  LeaseCounts counts_;
};

TEST_CASE("lease/expires-on-time accepts a lease that is granted, renewed, queried, and expires with its keys") {
  Story story;
  story.failed(0, 1, Put{"early", "1", false, lease}, not_found).grant(1, 10, 10).hung("a").time(3, 8, 10, {"a"});
  story.listed(5, {lease}).kept(6, 10).time(8, 8, 10, {"a"}).boots(9).time(12, 9, 10, {"a"}).ended(22);
  story.time(24, -1, 0).listed(26, {});
  CHECK(story.verdict() == "");
  CHECK(story.counts().promises == 2);
  CHECK(story.counts().expiries == 1);
  CHECK(story.counts().times_to_live == 4);
  CHECK(story.counts().keys == 3);
  CHECK(story.counts().lists == 2);
  CHECK(Story().grant(1, 10, 10).revoked(3).time(5, -1, 0).verdict() == "");
}

TEST_CASE("lease/expires-on-time rejects a grant with another time or id than requested") {
  CHECK(Story().grant(1, 10, 9).verdict() == "lease 7: it was granted 9s");
  CHECK(Story().grant(1, 0, 0).verdict() == "lease 7: it was granted 0s");
  CHECK(Story().grant(1, 10, 10, 8).verdict() == "lease 7: another was granted");
  CHECK(Story().done(1, 2, Grant{0, 5}, {0, GrantReply{-3, 5}}).verdict() ==
        "lease -3: the member picked an id that it must not");
}

TEST_CASE("lease/expires-on-time rejects every kind of evidence that a lease ended before its promised time") {
  const std::string until_11 = " at 5.000000s, but at 1.000000s it was promised until 11.000000s";
  CHECK(Story().grant(1, 10, 10).time(4, -1, 0).verdict() == "lease 7: it had no time to live" + until_11);
  CHECK(Story().grant(1, 10, 10).failed(4, 5, Put{"a", "1", false, lease}, not_found).verdict() ==
        "lease 7: a put did not find it" + until_11);
  CHECK(Story().grant(1, 10, 10).failed(4, 5, Revoke{lease}, not_found).verdict() ==
        "lease 7: a revocation did not find it" + until_11);
  CHECK(Story().grant(1, 10, 10).kept(4, 0).verdict() == "lease 7: a keep-alive did not find it" + until_11);
  CHECK(Story().grant(1, 10, 10).listed(4, {}).verdict() == "lease 7: it was not listed" + until_11);
  CHECK(Story().grant(1, 10, 10).hung("a").ended(5).verdict() == "lease 7: its keys were deleted" + until_11);
  CHECK(Story().grant(1, 10, 10).kept(8, 10).time(16, -1, 0).verdict() ==
        "lease 7: it had no time to live at 17.000000s, but at 8.000000s it was promised until 18.000000s");
  // A revoked lease may end early, but not before the revocation was sent.
  CHECK(Story().grant(1, 10, 10).time(4, -1, 0).revoked(6).verdict() == "lease 7: it had no time to live" + until_11);
}

TEST_CASE("lease/expires-on-time rejects a lease that comes back, or that was never granted") {
  CHECK(Story().grant(1, 3, 3).time(9, -1, 0).kept(12, 3).verdict() ==
        "lease 7: it was kept alive at 13.000000s, but it had no time to live at 10.000000s");
  CHECK(Story().grant(1, 9, 9).revoked(3).done(5, 6, Put{"a", "1", false, lease}, {0, PutReply{}}).verdict() ==
        "lease 7: a key was hung on it at 6.000000s, but it was revoked at 4.000000s");
  CHECK(Story().grant(1, 9, 9).revoked(3).listed(5, {lease}).verdict() ==
        "lease 7: it is listed, but it was revoked at 4.000000s");
  CHECK(Story().kept(1, 5).verdict() == "lease 7: it was kept alive at 2.000000s, but it was never granted");
  CHECK(Story().listed(1, {99}).verdict() == "lease 99: it is listed but was never granted");
}

TEST_CASE("lease/expires-on-time allows for the drift of clocks, but for no more than their limit") {
  LeaseTerms astray = terms;
  astray.clock_pace_ppm = 100'000;
  const auto story = [&] { return Story(astray); };
  CHECK(story().grant(1, 20, 20).time(18, -1, 0).verdict() == "");
  CHECK(story().grant(1, 20, 20).time(17, -1, 0).verdict().starts_with("lease 7: it had no time to live at 18"));
  const auto overdue = [&](std::int64_t left) {
    return story()
        .failed(1, 2, Grant{lease, 2}, "etcdserver: request timed out")
        .in_vain(200)
        .time(100, left, 2)
        .verdict();
  };
  CHECK(overdue(-108) == "");
  CHECK(overdue(-115) == "lease 7: less time is left than was promised:");
  CHECK(story().grant(1, 20, 20).time(11, 7, 20).verdict() == "");
  CHECK(story().grant(1, 20, 20).time(11, 4, 20).verdict() == "lease 7: less time is left than was promised:");
  CHECK(story().grant(1, 20, 20).time(12, 11, 20).verdict() == "");
  CHECK(story().grant(1, 20, 20).time(12, 12, 20).verdict() == "lease 7: more time is left than it was given:");
  CHECK(story().grant(1, 20, 20).time(26, -5, 20).verdict() == "");
  CHECK(story().grant(1, 20, 20).time(31, -9, 20).verdict() != "");
}

TEST_CASE("lease/expires-on-time lets a list be as old as its member's state, and rejects an older one") {
  LeaseTerms of_several = terms;
  of_several.is_alone = false;
  const auto story = [&] { return Story(of_several); };
  // The other member has not applied the grant yet, or the end.
  CHECK(story().grant(1, 10, 10).at_member(2).listed(3, {}).verdict() == "");
  CHECK(story().grant(1, 10, 10).revoked(3).at_member(2).listed(5, {lease}).verdict() == "");
  CHECK(story().grant(1, 10, 10).listed(3, {}).verdict() ==
        "lease 7: it was not listed at 4.000000s, but at 1.000000s it was promised until 11.000000s");
  CHECK(story().grant(1, 10, 10).revoked(3).listed(5, {lease}).verdict() ==
        "lease 7: it is listed, but it was revoked at 4.000000s");
  // A member may pass on the leader's answer without knowing it from its own state.
  CHECK(story().grant(1, 10, 10).at_member(2).time(3, 7, 10).listed(5, {}).verdict() == "");
  CHECK(story().grant(1, 3, 3).time(9, -1, 0).listed(11, {lease}).verdict() == "");
  // A restart may set a member's state back. A keep-alive that it forwarded says nothing about its own state.
  CHECK(story().grant(1, 10, 10).revoked(3).boots(5).listed(6, {lease}).verdict() == "");
  CHECK(story().at_member(2).grant(1, 10, 10).at_member(1).kept(3, 10).listed(5, {}).verdict() == "");
}

TEST_CASE("lease/expires-on-time rejects a lease that outlives its last renewal by too much") {
  CHECK(Story().grant(1, 3, 3).time(7, -2, 3).verdict() == "");
  CHECK(Story().grant(1, 3, 3).time(8, -3, 3).verdict() ==
        "lease 7: it had a time to live at 9.000000s, but it had to end by 7.000000s");
  CHECK(Story().grant(1, 3, 3).in_vain(1).time(8, -3, 3).verdict() == "");
  CHECK(Story().grant(1, 3, 3).unanswered_keep_alive(4).time(8, -1, 3).verdict() == "");
  CHECK(Story().grant(1, 3, 3).boots(6).time(8, 2, 3).verdict() == "");
  // The new leader was elected after the request was sent.
  CHECK(Story().grant(1, 3, 3).boots(9).time(8, 2, 3).verdict() == "");
}

TEST_CASE(
    "lease/expires-on-time counts from the moment at which the leader applies a grant that a follower has answered") {
  CHECK(Story().grant(1, 10, 10).counted(5).time(7, 8, 10).verdict() == "");
  CHECK(Story().grant(1, 10, 10).counted(5).time(7, 9, 10).verdict() ==
        "lease 7: more time is left than it was given:");
  CHECK(Story().grant(1, 3, 3).counted(5).time(10, -2, 3).verdict() == "");
  CHECK(Story().grant(1, 3, 3).counted(5).time(11, -3, 3).verdict() ==
        "lease 7: it had a time to live at 12.000000s, but it had to end by 10.000000s");
}

TEST_CASE("lease/expires-on-time lets only a repeated keep-alive renew its lease after the answer") {
  LeaseTerms of_several = terms;
  of_several.is_alone = false;
  of_several.repeats_after = Duration::seconds(2);
  of_several.underway = Duration::seconds(5);
  const auto verdict = [&](std::int64_t took, std::int64_t left) {
    return Story(of_several).grant(1, 60, 60).kept(10 - took, 60, took).time(20, left, 60).verdict();
  };
  CHECK(verdict(1, 50) == "");
  CHECK(verdict(1, 51) == "lease 7: more time is left than it was given:");
  CHECK(verdict(2, 55) == "");
  CHECK(verdict(2, 56) == "lease 7: more time is left than it was given:");
}

TEST_CASE("lease/expires-on-time rejects a time to live that does not count down from the promised time") {
  CHECK(Story().grant(1, 10, 10).time(4, 5, 10).verdict() == "lease 7: less time is left than was promised:");
  CHECK(Story().grant(1, 10, 10).time(4, 9, 10).verdict() == "lease 7: more time is left than it was given:");
  CHECK(Story().grant(1, 10, 10).too_late(8, 40).time(15, 4, 10).verdict() == "");
  CHECK(Story().grant(1, 10, 10).time(4, 7, 11).verdict() == "lease 7: another time was granted:");
  CHECK(Story().grant(1, 10, 10).kept(4, 11).verdict() == "lease 7: it was promised two times to live");
  CHECK(Story().grant(1, 3, 3).time(9, 1, 0).verdict() == "lease 7: it is gone, but has time left");
}

TEST_CASE("lease/expires-on-time rejects keys that are not attached to the lease, and keys that outlive it") {
  CHECK(Story().grant(1, 10, 10).hung("a").time(4, 7, 10, {"b"}).verdict() == "lease 7: it has other keys:");
  CHECK(Story().grant(1, 10, 10).hung("a").time(4, 7, 10).verdict() == "lease 7: it has other keys:");
  CHECK(Story().grant(1, 3, 3).hung("a").time(9, -1, 0).verdict() == "lease 7: its keys have outlived it:");
  CHECK(Story().grant(1, 10, 10).hung("a").revoked(4).verdict() == "lease 7: its keys have outlived it:");
}

}  // namespace
}  // namespace metastore::sim::leases_test
