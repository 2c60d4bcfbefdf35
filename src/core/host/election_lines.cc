#include "core/host/election_lines.h"

#include <array>
#include <string>

#include "core/base/text.h"

namespace metastore {

void add_election_lines(MemberId self, const ReplicaProgress& before, const ReplicaProgress& after,
                        std::vector<LogLine>& lines) {
  const bool campaigns = before.campaigns != after.campaigns;
  const bool has_changed = campaigns || before.role != after.role || before.term != after.term;
  const auto name = [](MemberId id) { return hexadecimal(id.value()); };
  const auto add = [&](std::string_view prefix, std::string_view step, const std::string& rest, Term term) {
    lines.push_back({.message = step,
                     .fields = {{"logger", std::string("raft")}},
                     .sentence = std::string(prefix) + name(self) + " " + std::string(step) + rest + " at term " +
                                 std::to_string(term.value()),
                     .is_frequent = true});
  };
  if (campaigns) add("", "is starting a new election", "", before.term);
  if (has_changed) {
    constexpr std::array<std::string_view, 4> steps = {"became follower", "became pre-candidate", "became candidate",
                                                       "became leader"};
    add("", steps[static_cast<std::size_t>(after.role)], "", after.term);
  }
  if (before.leader == after.leader) return;
  constexpr std::string_view node = "raft.node: ";
  if (before.leader == MemberId()) return add(node, "elected leader", " " + name(after.leader), after.term);
  if (after.leader == MemberId()) return add(node, "lost leader", " " + name(before.leader), after.term);
  add(node, "changed leader", " from " + name(before.leader) + " to " + name(after.leader), after.term);
}

}  // namespace metastore
