#include "server/takeover/drift.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace metastore::server {
namespace {

using Program = MemberSample::Program;

/// Between the members at two places of a round.
struct Drift {
  std::size_t one = 0;
  std::size_t other = 0;
  std::string evidence;

  bool involves(std::size_t member) const { return member == one || member == other; }
};

/// The most entries that `a` can have applied and `b` has not.
std::uint64_t lead_max(const AppliedState& a, const AppliedState& b) {
  return a.last > b.first ? a.last.value() - b.first.value() : 0;
}

bool is_at_one_index(const AppliedState& a, const AppliedState& b) { return lead_max(a, b) + lead_max(b, a) == 0; }

/// An entry raises the revision by at most one, and never lowers it.
bool has_too_high_revision(const AppliedState& a, const AppliedState& b) {
  return a.revision > b.revision && std::cmp_greater(a.revision.value() - b.revision.value(), lead_max(a, b));
}

std::string at_index(const AppliedState& state) {
  const std::string last = state.last == state.first ? "" : " to " + std::to_string(state.last.value());
  return " at applied index " + std::to_string(state.first.value()) + last;
}

std::optional<std::string> revision_difference(const MemberSample& a, const MemberSample& b) {
  if (!a.applied || !b.applied) return std::nullopt;
  if (!has_too_high_revision(*a.applied, *b.applied) && !has_too_high_revision(*b.applied, *a.applied))
    return std::nullopt;
  const auto told = [](const MemberSample& one) {
    return one.name + " has revision " + std::to_string(one.applied->revision.value()) + at_index(*one.applied);
  };
  return told(a) + ", and " + told(b);
}

bool have_leases(const MemberSample& a, const MemberSample& b) {
  return a.applied && a.applied->leases && b.applied && b.applied->leases;
}

/// An entry grants or revokes at most one lease.
std::optional<std::string> lease_difference(const MemberSample& a, const MemberSample& b) {
  if (!have_leases(a, b)) return std::nullopt;
  std::vector<LeaseId> unshared;
  std::ranges::set_symmetric_difference(*a.applied->leases, *b.applied->leases, std::back_inserter(unshared));
  if (unshared.size() <= std::max(lead_max(*a.applied, *b.applied), lead_max(*b.applied, *a.applied)))
    return std::nullopt;
  const bool is_of_a = std::ranges::binary_search(*a.applied->leases, unshared.front());
  const MemberSample& holder = is_of_a ? a : b;
  const MemberSample& other = is_of_a ? b : a;
  // As etcdctl prints it.
  const std::string id = hexadecimal(static_cast<std::uint64_t>(unshared.front().value()), 16);
  return holder.name + " has the lease " + id + at_index(*holder.applied) + ", and " + other.name + " lacks it" +
         at_index(*other.applied);
}

/// The hash of `member` that covers the same changes as `hash`, or null.
const mvcc::HashOfKeys* counterpart(const mvcc::HashOfKeys& hash, const MemberSample& member) {
  const auto found = std::ranges::find_if(member.hashes, [&](const mvcc::HashOfKeys& one) {
    return one.revision == hash.revision && one.compacted == hash.compacted;
  });
  return found == member.hashes.end() ? nullptr : &*found;
}

std::optional<std::string> hash_difference(const MemberSample& a, const MemberSample& b) {
  for (const mvcc::HashOfKeys& hash : a.hashes) {
    const mvcc::HashOfKeys* other = counterpart(hash, b);
    if (other == nullptr || other->hash == hash.hash) continue;
    return "at revision " + std::to_string(hash.revision.value()) + ", " + a.name + " has the hash " +
           std::to_string(hash.hash) + " and " + b.name + " has " + std::to_string(other->hash);
  }
  return std::nullopt;
}

std::optional<std::string> any_difference(const MemberSample& a, const MemberSample& b) {
  for (const auto find : {revision_difference, lease_difference, hash_difference}) {
    if (auto evidence = find(a, b)) return evidence;
  }
  return std::nullopt;
}

/// Such as "a, b and c".
std::string joined_names(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i)
    text += (i == 0 ? "" : i + 1 < names.size() ? ", " : " and ") + names[i];
  return text;
}

std::size_t quorum_of(const DriftRound& round) {
  return static_cast<std::size_t>(std::ranges::count_if(round, &MemberSample::is_voter)) / 2 + 1;
}

/// A silent voter may have been converted. A refusal is still harmless if etcd has a quorum without it.
bool may_refuse(const DriftRound& round) {
  const auto voters_with = [&](Program program) {
    return static_cast<std::size_t>(std::ranges::count_if(
        round, [&](const MemberSample& member) { return member.is_voter && member.program == program; }));
  };
  return voters_with(Program::unknown) == 0 || voters_with(Program::etcd) >= quorum_of(round);
}

/// The members that a quorum differs from. Empty unless the others are a quorum, and do not differ among themselves.
std::vector<std::string> outvoted_names(const DriftRound& round, std::vector<Drift> drifts) {
  std::vector<std::size_t> opponents(round.size());
  for (const Drift& drift : drifts) {
    opponents[drift.one] += round[drift.other].is_voter;
    opponents[drift.other] += round[drift.one].is_voter;
  }
  std::vector<std::string> names;
  std::size_t other_voters = 0;
  for (std::size_t member = 0; member < round.size(); ++member) {
    if (opponents[member] >= quorum_of(round)) {
      names.push_back(round[member].name);
      std::erase_if(drifts, [&](const Drift& drift) { return drift.involves(member); });
    } else if (round[member].is_voter && round[member].program != Program::unknown) {
      ++other_voters;
    }
  }
  if (!drifts.empty() || other_voters < quorum_of(round)) names.clear();
  return names;
}

std::vector<std::string> involved_names(const DriftRound& round, const std::vector<Drift>& drifts) {
  std::vector<std::string> names;
  for (std::size_t member = 0; member < round.size(); ++member) {
    if (std::ranges::any_of(drifts, [&](const Drift& drift) { return drift.involves(member); }))
      names.push_back(round[member].name);
  }
  return names;
}

void report_drifts(const DriftRound& round, const std::vector<Drift>& drifts, DriftVerdict& verdict) {
  const std::string outvoted = joined_names(outvoted_names(round, drifts));
  const std::string finding = (outvoted.empty() ? "the data of " + joined_names(involved_names(round, drifts)) +
                                                      " differs, and no majority shows which is right"
                                                : "the data of " + outvoted + " differs from that of the majority") +
                              ": " + drifts.front().evidence + ".";
  if (!may_refuse(round)) {
    verdict.warnings.push_back("A silent member may run MetaStore already, so this is only a warning: " + finding);
    return;
  }
  verdict.refusal =
      finding +
      " A migration could overwrite sound data. Keep etcd on all members, and start it where it is stopped. Save a "
      "snapshot of each member, because any of them may hold the only copy of a key. Then " +
      (outvoted.empty() ? "compare the snapshots, and replace the wrong members" : "replace " + outvoted) +
      ": remove one member at a time, and add it again on an empty directory. Repeat 'metastore preflight' afterwards";
}

/// Names the members of which a fact is missing, or could be compared with that of no other member.
void warn_of_gaps(const DriftRound& round, std::vector<std::string>& warnings) {
  std::vector<std::string> lone_hashes;
  std::vector<std::string> lone_states;
  for (const MemberSample& member : round) {
    if (!member.obstacle.empty()) warnings.push_back(member.name + " was not fully compared: " + member.obstacle);
    bool has_hash_match = false;
    bool has_state_match = false;
    for (const MemberSample& other : round) {
      if (&other == &member) continue;
      for (const mvcc::HashOfKeys& hash : member.hashes) has_hash_match |= counterpart(hash, other) != nullptr;
      has_state_match |= have_leases(member, other) && is_at_one_index(*member.applied, *other.applied);
    }
    if (!has_hash_match && !member.hashes.empty()) lone_hashes.push_back(member.name);
    if (!has_state_match && member.applied && member.applied->leases) lone_states.push_back(member.name);
  }
  if (!lone_hashes.empty()) {
    warnings.push_back("The keys of " + joined_names(lone_hashes) +
                       " were not compared: no other member gave a hash at the same revision and compaction.");
  }
  if (!lone_states.empty()) {
    warnings.push_back("The revision and leases of " + joined_names(lone_states) +
                       " were not fully compared: no other member gave them at the same applied index.");
  }
}

}  // namespace

DriftVerdict judge_drift(std::span<const DriftRound> rounds) {
  ASSERT(!rounds.empty());
  const DriftRound& newest = rounds.back();
  if (newest.size() < 2) return {.skipped = "there is no other member"};
  const auto converted = std::ranges::find(newest, Program::metastore, &MemberSample::program);
  if (converted != newest.end()) return {.skipped = converted->name + " runs MetaStore already"};

  DriftVerdict verdict;
  warn_of_gaps(newest, verdict.warnings);
  std::vector<Drift> drifts;
  for (std::size_t one = 0; one < newest.size(); ++one) {
    for (std::size_t other = one + 1; other < newest.size(); ++other) {
      std::vector<std::string> seen;
      for (const DriftRound& round : rounds) {
        if (auto evidence = any_difference(round[one], round[other])) seen.push_back(*std::move(evidence));
      }
      if (seen.size() > 1) drifts.push_back({one, other, seen.back()});
      if (seen.size() != 1) continue;
      verdict.warnings.push_back("A difference was seen only once: " + seen.back() + ".");
      verdict.wants_another_round = true;
    }
  }
  if (!drifts.empty()) report_drifts(newest, drifts, verdict);
  return verdict;
}

}  // namespace metastore::server
