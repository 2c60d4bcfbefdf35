// liveness/quorum-serves and DurableLogs: valid runs must pass, and broken ones must be rejected. The members that may
// stay broken must leave a majority.
#include "sim/oracles/liveness/liveness.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "sim/oracles/liveness/quorum.h"
#include "sim/oracles/raft/durable_logs.h"

namespace metastore::sim::liveness_test {
namespace {

constexpr Duration bound = Duration::seconds(10);
constexpr Served all = {
    .is_written = true, .is_read = true, .have_leases_ended = true, .have_watchers_been_told = true};

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

std::string said(const std::optional<Violation>& violation) {
  if (!violation) return "";
  CHECK(violation->oracle == Oracle::quorum_serves);
  return violation->message;
}

TEST_CASE(
    "liveness/quorum-serves rejects a run without a next event, one that never ends, and one in which time stands "
    "still") {
  LivenessOracle oracle;
  CHECK(said(oracle.on_event(at(1), true)).empty());
  CHECK(said(oracle.on_event(at(1), false)) == "nothing is left to happen, but requests wait");
  CHECK(said(oracle.on_event(at(8 * 24 * 3600), true)) == "the workload does not end");
  for (int i = 0; i < 1'000'000; ++i) REQUIRE(said(oracle.on_event(at(9), true)).empty());
  CHECK(said(oracle.on_event(at(10), true)).empty());
  bool has_spun = false;
  for (int i = 0; i < 3'000'000 && !has_spun; ++i) {
    has_spun = said(oracle.on_event(at(10), true)) == "it spins and time stands still";
  }
  CHECK(has_spun);
}

TEST_CASE("liveness/quorum-serves names the first missing step once the bound has passed without an answer") {
  for (const bool is_rest_broken : {false, true}) {
    LivenessOracle oracle;
    oracle.on_faults_ended(at(100), bound, is_rest_broken);
    const auto owed = [&](Served served) { return said(oracle.on_served(at(111), served)); };
    const std::string begin = is_rest_broken ? "a quorum is whole again, but " : "the faults have ended, but ";
    Served served = all;
    CHECK(said(oracle.on_served(at(110), Served())).empty());
    CHECK(owed(served) == begin + "a member stays behind");
    served.have_watchers_been_told = false;
    CHECK(owed(served) == begin + "a watcher or a backup is not told everything");
    served.have_leases_ended = false;
    CHECK(owed(served) == begin + "a lease does not");
    served.is_read = false;
    CHECK(owed(served) == begin + "the newest revision cannot be read");
    served.is_written = false;
    CHECK(owed(served) == begin + "no write commits");
  }
}

TEST_CASE("liveness/quorum-serves extends its bound with each answer, and starts again when the rest is repaired") {
  LivenessOracle oracle;
  oracle.on_faults_ended(at(100), bound, true);
  CHECK(said(oracle.on_served(at(109), {.answers = 1})).empty());
  CHECK(said(oracle.on_served(at(119), {.answers = 1})).empty());
  CHECK_FALSE(said(oracle.on_served(at(120), {.answers = 1})).empty());
  CHECK_FALSE(oracle.recovery());
  oracle.on_answer(at(107));
  oracle.on_answer(at(117));
  CHECK(oracle.recovery() == Duration::seconds(7));
  oracle.on_faults_ended(at(200), bound, false);
  CHECK(said(oracle.on_served(at(210), all)).empty());
  CHECK_FALSE(said(oracle.on_served(at(211), all)).empty());
  CHECK(oracle.recovery() == Duration::seconds(7));
}

constexpr MemberId one = MemberId(1), two = MemberId(2), three = MemberId(3);

/// Writes entries 1 to 3 of term 1, durable up to `durable`.
void write(DurableLogs& durable_logs, MemberId member, std::uint64_t durable) {
  for (std::uint64_t index = 1; index <= 3; ++index) {
    durable_logs.on_entry(member, LogWriteId(index), LogIndex(index), Term(1));
  }
  durable_logs.on_written(member, LogWriteId(durable));
}

TEST_CASE("DurableLogs knows whether a running member has the committed entries on its disk") {
  const std::vector<std::vector<MemberId>> voters = {{one, two, three}};
  DurableLogs durable_logs;
  CHECK(durable_logs.verdict({one, two}, voters) == "recoverable: nothing was committed yet");
  write(durable_logs, one, 3);
  write(durable_logs, two, 3);
  write(durable_logs, three, 2);
  durable_logs.on_committed(one, LogIndex(3));
  CHECK(durable_logs.verdict({two, three}, voters) ==
        "recoverable: entry 3 of term 1 is the last that is committed, and durable at 2 (log 0 to 3)");
  CHECK(durable_logs.verdict({two}, voters) == "not recoverable: 1 of 3 voters are there");
  CHECK(durable_logs.verdict({one, two, three},
                             {{one, two, three}, {one, two, three, MemberId(4), MemberId(5), MemberId(6)}}) ==
        "not recoverable: 3 of 6 voters are there");
  // An entry of another term replaces it, until recovery shows that this never became durable.
  durable_logs.on_entry(two, LogWriteId(4), LogIndex(3), Term(2));
  CHECK(durable_logs.verdict({two, three}, voters) ==
        "not recoverable: entry 3 of term 1 is committed, and on no disk for certain");
  durable_logs.on_written(two, LogWriteId(4));
  CHECK(durable_logs.verdict({two, three}, voters).starts_with("not recoverable: entry 3 of term 1"));
  CHECK(durable_logs.verdict({one, three}, voters).starts_with("recoverable: "));
}

TEST_CASE("DurableLogs counts nothing that a crash may have destroyed, until recovery finds it") {
  const std::vector<std::vector<MemberId>> voters = {{one}};
  DurableLogs durable_logs;
  write(durable_logs, one, 2);
  durable_logs.on_committed(one, LogIndex(3));
  durable_logs.on_crash(one);
  CHECK(durable_logs.verdict({one}, voters).starts_with("not recoverable: entry 3 of term 1"));
  durable_logs.on_boot(one, LogIndex(), Term());
  for (std::uint64_t index = 1; index <= 3; ++index) durable_logs.on_found(one, LogIndex(index), Term(1));
  CHECK(durable_logs.verdict({one}, voters).starts_with("recoverable: entry 3 of term 1"));
  // A checkpoint or a snapshot covers all entries before it.
  durable_logs.on_mark(two, LogWriteId(1), LogIndex(5), Term(1));
  CHECK(durable_logs.verdict({two}, {{two}}).starts_with("not recoverable: "));
  durable_logs.on_written(two, LogWriteId(1));
  CHECK(durable_logs.verdict({two}, {{two}}).ends_with("durable at 2 (log 5 to 5)"));
}

TEST_CASE("DurableLogs counts a snapshot that replaces a longer log only once its own write is durable") {
  DurableLogs durable_logs;
  write(durable_logs, one, 2);
  durable_logs.on_mark(one, LogWriteId(4), LogIndex(2), Term(2));
  CHECK_FALSE(durable_logs.holds(one, LogIndex(2), Term(2)));
  durable_logs.on_written(one, LogWriteId(3));
  CHECK_FALSE(durable_logs.holds(one, LogIndex(2), Term(2)));
  durable_logs.on_written(one, LogWriteId(4));
  CHECK(durable_logs.holds(one, LogIndex(2), Term(2)));
}

TEST_CASE("the members that may stay broken are drawn, and leave a majority in every configuration") {
  Prng prng(1, "quorum");
  const std::vector<std::optional<MemberId>> members = {one, std::nullopt, two, three, MemberId(4), MemberId(5)};
  const std::vector<MemberId> former = {one, two, three};
  const std::vector<MemberId> latter = {one, two, three, MemberId(4)};
  std::vector<bool> was_spared(members.size());
  std::size_t most = 0;
  for (int i = 0; i < 200; ++i) {
    const std::vector<std::size_t> dispensable = draw_dispensable(members, {former, latter}, prng);
    std::size_t former_left = former.size(), latter_left = latter.size();
    for (const std::size_t place : dispensable) {
      CHECK(place != 1);
      was_spared[place] = true;
      if (place <= 3) --former_left;
      if (place <= 4) --latter_left;
    }
    CHECK(former_left >= 2);
    CHECK(latter_left >= 3);
    most = std::max(most, dispensable.size());
  }
  CHECK(most == 2);
  CHECK(was_spared == std::vector<bool>{true, false, true, true, true, true});
}

}  // namespace
}  // namespace metastore::sim::liveness_test
