#include "core/raft/membership.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/proto/raft.pb.h"
#include "core/raft/quorum.h"

namespace metastore::raft {
namespace {

void insert(std::vector<MemberId>& members, MemberId id) {
  if (std::ranges::contains(members, id)) return;
  members.insert(std::lower_bound(members.begin(), members.end(), id), id);
}

void erase(std::vector<MemberId>& members, MemberId id) { std::erase(members, id); }

void apply(ConfState& conf, raftpb::ConfChangeType type, MemberId id) {
  if (id == MemberId()) return;
  switch (type) {
    case raftpb::ConfChangeAddNode:
      erase(conf.learners, id);
      insert(conf.voters, id);
      return;
    case raftpb::ConfChangeAddLearnerNode:
      erase(conf.voters, id);
      insert(conf.learners, id);
      return;
    case raftpb::ConfChangeRemoveNode:
      erase(conf.voters, id);
      erase(conf.learners, id);
      return;
    case raftpb::ConfChangeUpdateNode:
      return;
  }
}

}  // namespace

ConfState changed(const ConfState& before, const Entry& entry) {
  raftpb::ConfChange change;
  if (!change.ParseFromArray(entry.data.data(), static_cast<int>(entry.data.size()))) return before;
  ConfState after = before;
  apply(after, change.type(), MemberId(change.node_id()));
  return after.voters.empty() ? before : after;
}

bool Membership::append(const Entry& entry) {
  ASSERT(entry.index > index());
  if (entry.type == EntryType::normal) return false;
  ConfState after = changed(current(), entry);
  const bool is_other = after != current();
  history_.push_back({entry.index, std::move(after)});
  return is_other;
}

bool Membership::truncate_from(LogIndex first) {
  const ConfState before = current();
  while (index() >= first) {
    ASSERT(history_.size() > 1);
    history_.pop_back();
  }
  return before != current();
}

const ConfState& Membership::at(LogIndex index) const {
  auto version = history_.rbegin();
  while (version->index > index) {
    ++version;
    ASSERT(version != history_.rend());
  }
  return version->conf_state;
}

void Membership::compact(LogIndex index) {
  const auto rules_there = std::find_if(history_.rbegin(), history_.rend(),
                                        [index](const Version& version) { return version.index <= index; });
  if (rules_there != history_.rend()) history_.erase(history_.begin(), rules_there.base() - 1);
}

}  // namespace metastore::raft
