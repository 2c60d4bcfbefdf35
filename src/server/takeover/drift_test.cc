#include "server/takeover/drift.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace metastore::server::drift_test {
namespace {

using Program = MemberSample::Program;

/// A running etcd without leases, whose keys were never compacted.
MemberSample etcd(const std::string& name, std::uint64_t index = 20, std::int64_t revision = 10) {
  return {name,
          true,
          Program::etcd,
          AppliedState{LogIndex(index), LogIndex(index), Revision(revision), std::vector<LeaseId>()},
          {{Revision(revision), mvcc::never_compacted, 1}}};
}

MemberSample with_hash(MemberSample member, std::uint32_t hash, Revision compacted = mvcc::never_compacted) {
  member.hashes = {{member.applied->revision, compacted, hash}};
  return member;
}

MemberSample with_leases(MemberSample member, const std::vector<std::int64_t>& ids) {
  for (const std::int64_t id : ids) member.applied->leases->emplace_back(id);
  return member;
}

MemberSample as(Program program, MemberSample member) {
  member.program = program;
  return member;
}

MemberSample silent(const std::string& name) { return {.name = name, .obstacle = "no answer in time"}; }

DriftVerdict twice(const DriftRound& round) { return judge_drift(std::vector{round, round}); }

bool refuses(const DriftRound& round, const std::string& words) {
  return twice(round).refusal.value_or("").contains(words);
}

bool only_warns(const DriftVerdict& verdict, const std::string& words) {
  std::string warnings;
  for (const std::string& warning : verdict.warnings) warnings += warning;
  return !verdict.refusal && warnings.contains(words);
}

TEST_CASE("equal members pass the drift check in one round, without a warning") {
  const DriftVerdict verdict = judge_drift(std::vector<DriftRound>{{etcd("a"), etcd("b"), etcd("c")}});
  CHECK(!verdict.refusal);
  CHECK(!verdict.skipped);
  CHECK(!verdict.wants_another_round);
  CHECK(verdict.warnings.empty());
}

TEST_CASE("another revision, lease or hash is a drift, and the refusal names the outvoted member") {
  CHECK(refuses({etcd("a"), etcd("b", 20, 9), etcd("c")},
                "the data of b differs from that of the majority: a has revision 10 at applied index 20, and b has "
                "revision 9 at applied index 20."));
  CHECK(refuses({etcd("a"), etcd("b"), with_leases(etcd("c"), {255})},
                "of c differs from that of the majority: c has the lease 00000000000000ff"));
  CHECK(refuses({with_hash(etcd("a"), 2), etcd("b"), etcd("c")}, "at revision 10, a has the hash 2 and b has 1."));
  CHECK(refuses({with_hash(etcd("a"), 2), etcd("b"), etcd("c")}, "Then replace a:"));
  CHECK(refuses({etcd("a"), with_hash(etcd("b"), 2), etcd("c"), with_hash(etcd("d"), 3), etcd("e")},
                "Then replace b and d:"));
  MemberSample learner = with_hash(etcd("b"), 2);
  learner.is_voter = false;
  CHECK(refuses({etcd("a"), learner}, "Then replace b:"));
}

TEST_CASE("a drift without a majority blames no member") {
  CHECK(refuses({etcd("a"), with_hash(etcd("b"), 2)}, "of a and b differs, and no majority"));
  CHECK(refuses({etcd("a"), with_hash(etcd("b"), 2), with_hash(etcd("c"), 3)}, "of a, b and c differs, and no"));
  CHECK(refuses({etcd("a"), with_hash(etcd("b"), 2), silent("c")}, "of a and b differs, and no majority"));
  CHECK(refuses({etcd("a"), etcd("b"), with_hash(etcd("c"), 2), with_hash(etcd("d"), 2)}, "no majority"));
}

TEST_CASE("a difference is a drift only when two rounds show it between the same members") {
  const DriftRound equal{etcd("a"), etcd("b"), etcd("c")};
  const DriftRound differing{etcd("a"), etcd("b", 20, 9), etcd("c")};
  const DriftVerdict once = judge_drift(std::vector{differing, equal});
  CHECK(only_warns(once, "seen only once"));
  CHECK(once.wants_another_round);
  CHECK(judge_drift(std::vector{differing, equal, differing}).refusal);
  const DriftRound a_and_b{etcd("a"), etcd("b", 20, 9), silent("c")};
  const DriftRound b_and_c{silent("a"), etcd("b", 20, 9), etcd("c")};
  CHECK(!judge_drift(std::vector{a_and_b, b_and_c}).refusal);
}

TEST_CASE("a difference that lag can explain is no drift") {
  const MemberSample stopped = as(Program::stopped_etcd, etcd("a", 17, 7));
  CHECK(only_warns(twice({stopped, etcd("b"), etcd("c")}), "The keys of a were not compared"));
  CHECK(only_warns(twice({with_leases(stopped, {1, 2, 3}), etcd("b"), etcd("c")}), "leases of a were not fully"));
  CHECK(only_warns(twice({with_hash(etcd("a"), 2, Revision(5)), etcd("b"), etcd("c")}), "The keys of a"));
  MemberSample applying = etcd("a", 20, 11);
  applying.applied->last = LogIndex(21);
  CHECK(!twice({applying, etcd("b"), etcd("c")}).refusal);
}

TEST_CASE("a difference that lag cannot explain is a drift at any two indexes") {
  CHECK(refuses({etcd("a", 17, 6), etcd("b"), etcd("c")}, "Then replace a:"));
  CHECK(refuses({etcd("a", 21, 9), etcd("b"), etcd("c")}, "Then replace a:"));
  CHECK(refuses({with_leases(etcd("a", 19), {1, 2}), etcd("b"), etcd("c")}, "Then replace a:"));
}

TEST_CASE("silence and denied access only warn, and hashes alone can show a drift") {
  CHECK(only_warns(twice({etcd("a"), etcd("b"), silent("c")}), "c was not fully compared: no answer in time"));
  DriftRound denied{etcd("a"), etcd("b"), etcd("c")};
  for (MemberSample& member : denied) {
    member.applied.reset();
    member.obstacle = "permission denied";
  }
  CHECK(only_warns(twice(denied), "permission denied"));
  denied[1].hashes[0].hash = 2;
  CHECK(refuses(denied, "Then replace b:"));
}

TEST_CASE("a drift is not refused if that could cost the majority") {
  const MemberSample stopped = as(Program::stopped_etcd, with_hash(etcd("a"), 2));
  const DriftVerdict later = twice({stopped, etcd("b"), {"c", true, Program::metastore}});
  CHECK(!later.refusal);
  CHECK(later.skipped == "c runs MetaStore already");
  CHECK(only_warns(twice({stopped, etcd("b"), silent("c")}), "the data of a and b differs"));
  CHECK(twice({stopped, etcd("b")}).refusal);
  CHECK(refuses({stopped, etcd("b"), etcd("c"), etcd("d"), silent("e")}, "Then replace a:"));
}

}  // namespace
}  // namespace metastore::server::drift_test
