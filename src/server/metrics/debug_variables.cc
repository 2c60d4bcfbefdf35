#include "server/metrics/debug_variables.h"

#include <string_view>

#include "core/base/json_text.h"

namespace metastore::server {
namespace {

std::string_view state_name(raft::Role role) {
  constexpr std::string_view names[] = {"StateFollower", "StatePreCandidate", "StateCandidate", "StateLeader"};
  return names[static_cast<std::size_t>(role)];
}

void add_progress(JsonText& json, const raft::PeerStatus& peer) {
  json.object(hexadecimal(peer.id.value()), [&] {
    json.number("match", peer.match_index.value()).number("next", peer.next_index.value());
    json.string("state", peer.is_snapshotted ? "StateSnapshot" : peer.is_probed ? "StateProbe" : "StateReplicate");
  });
}

}  // namespace

std::string debug_variables_text(MemberId self, const Replica& replica, const port::Process* process) {
  const raft::Raft& raft = replica.raft();
  JsonText json;
  if (process != nullptr) json.number("file_descriptor_limit", process->use().descriptors_max);
  json.object("raft.status", [&] {
    json.string("id", hexadecimal(self.value())).number("term", raft.term().value());
    json.string("vote", hexadecimal(raft.hard_state().vote.value())).number("commit", raft.commit_index().value());
    json.string("lead", hexadecimal(raft.leader().value())).string("raftState", state_name(raft.role()));
    json.number("applied", replica.status().applied_index.value());
    json.object("progress", [&] {
      if (raft.role() == raft::Role::leader)
        add_progress(json, {.id = self, .match_index = raft.persisted_index(), .next_index = raft.last_index().next()});
      for (const raft::PeerStatus& peer : raft.peers()) add_progress(json, peer);
    });
    json.string("leadtransferee", hexadecimal(raft.transferee().value()));
  });
  return json.line();
}

}  // namespace metastore::server
