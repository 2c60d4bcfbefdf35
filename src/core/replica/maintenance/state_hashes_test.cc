#include "core/replica/maintenance/state_hashes.h"

#include <doctest/doctest.h>

#include <string>

namespace metastore {
namespace {

using Suspects = std::vector<StateHashes::Suspect>;

constexpr Instant boot = Instant::from_nanoseconds(1'000'000'000);
constexpr Duration timeout = Duration::seconds(7);

std::vector<MemberId> members(std::uint64_t count) {
  std::vector<MemberId> ids;
  for (std::uint64_t id = 1; id <= count; ++id) ids.emplace_back(id);
  return ids;
}

/// Members 1, 2 and so on report these hashes for the point at `index`. A 0 means no report.
void report(StateHashes& hashes, std::uint64_t index, const std::vector<std::uint64_t>& of_members) {
  for (std::uint64_t i = 0; i < of_members.size(); ++i) {
    if (of_members[i] != 0) hashes.report(MemberId(i + 1), LogIndex(index), of_members[i]);
  }
}

std::string member_ids(const Suspects& suspects) {
  std::string ids;
  for (const StateHashes::Suspect& suspect : suspects) ids += std::to_string(suspect.member.value());
  return ids;
}

TEST_CASE("a member that differs from the majority is reported at once, and once per point") {
  StateHashes hashes(timeout);
  report(hashes, 10, {5, 5, 5});
  CHECK(hashes.judge(boot, members(3)).empty());
  report(hashes, 20, {6, 7, 0});
  CHECK(hashes.judge(boot, members(3)).empty());
  CHECK(hashes.wake_at() == boot + timeout);
  report(hashes, 20, {0, 0, 6});
  CHECK(hashes.judge(boot, members(3)) == Suspects{{MemberId(2), LogIndex(20), 7, 6}});
  CHECK(hashes.judge(boot, members(3)).empty());
  CHECK(hashes.wake_at() == Instant::never());
  report(hashes, 30, {8, 9, 8});
  CHECK(member_ids(hashes.judge(boot, members(3))) == "2");
  // A late report is still judged, also for an earlier point than the newest agreed one.
  report(hashes, 30, {0, 0, 0, 1});
  CHECK(member_ids(hashes.judge(boot, members(3))) == "4");
  report(hashes, 20, {0, 0, 0, 1});
  CHECK(member_ids(hashes.judge(boot, members(3))) == "4");
  // Without a majority, an earlier point makes no member a suspect.
  report(hashes, 15, {1, 2, 3});
  CHECK(hashes.judge(boot, members(3)).empty());
  CHECK(hashes.wake_at() == Instant::never());
}

TEST_CASE("without a majority all members that sent a hash are suspects") {
  StateHashes hashes(timeout);
  report(hashes, 10, {1, 2, 3});
  const Suspects all = hashes.judge(boot, members(3));
  CHECK(member_ids(all) == "123");
  CHECK_FALSE(all.front().of_majority.has_value());

  StateHashes of_five(timeout);
  report(of_five, 10, {1, 1, 2, 2});
  CHECK(of_five.judge(boot, members(5)).empty());
  report(of_five, 10, {0, 0, 0, 0, 3});
  CHECK(member_ids(of_five.judge(boot, members(5))) == "12345");

  StateHashes of_two(timeout);
  report(of_two, 10, {1, 2});
  CHECK(member_ids(of_two.judge(boot, members(2))) == "12");
}

TEST_CASE("a missing hash that could make a majority is awaited, up to a timeout") {
  StateHashes hashes(timeout);
  report(hashes, 10, {1, 2});
  CHECK(hashes.judge(boot, members(3)).empty());
  // Later points do not extend the timeout.
  for (std::uint64_t index = 20; index < 3'000; index += 10) {
    report(hashes, index, {index, index + 1});
    CHECK(hashes.judge(boot + Duration::seconds(1), members(3)).empty());
  }
  CHECK(hashes.wake_at() == boot + timeout);
  CHECK(hashes.judge(boot + timeout - Duration::nanoseconds(1), members(3)).empty());
  CHECK(member_ids(hashes.judge(boot + timeout, members(3))).starts_with("12"));
  CHECK(hashes.wake_at() == Instant::never());
  // After the timeout, members are reported at once.
  report(hashes, 3'000, {1, 2});
  CHECK(member_ids(hashes.judge(boot + timeout, members(3))) == "12");
  // The third member's report makes a majority again.
  report(hashes, 3'010, {1, 2, 1});
  CHECK(member_ids(hashes.judge(boot + timeout, members(3))) == "2");
  report(hashes, 3'020, {1, 2});
  CHECK(hashes.judge(boot + timeout, members(3)).empty());
  CHECK(hashes.wake_at() == boot + timeout * 2);
}

TEST_CASE("a learner's hash is judged but does not count for the majority") {
  StateHashes hashes(timeout);
  report(hashes, 10, {1, 2, 2});
  CHECK(hashes.judge(boot, {MemberId(1)}) ==
        Suspects{{MemberId(2), LogIndex(10), 2, 1}, {MemberId(3), LogIndex(10), 2, 1}});
}

TEST_CASE("a new leader does not use the reports of the former one") {
  StateHashes hashes(timeout);
  report(hashes, 10, {1, 2});
  CHECK(hashes.judge(boot, members(3)).empty());
  hashes.clear();
  CHECK(hashes.wake_at() == Instant::never());
  report(hashes, 5, {0, 0, 2});
  CHECK(hashes.judge(boot, members(3)).empty());
}

}  // namespace
}  // namespace metastore
