#include "server/metrics/debug_variables.h"

#include <string_view>

#include "core/base/text.h"

namespace metastore::server {
namespace {

std::string quoted_id(MemberId id) { return '"' + hexadecimal(id.value()) + '"'; }

std::string_view state_name(raft::Role role) {
  constexpr std::string_view names[] = {"StateFollower", "StatePreCandidate", "StateCandidate", "StateLeader"};
  return names[static_cast<std::size_t>(role)];
}

std::string progress_member(const raft::PeerStatus& peer) {
  const char* state = peer.is_snapshotted ? "StateSnapshot" : peer.is_probed ? "StateProbe" : "StateReplicate";
  return quoted_id(peer.id) + R"(:{"match":)" + std::to_string(peer.match_index.value()) + R"(,"next":)" +
         std::to_string(peer.next_index.value()) + R"(,"state":")" + state + "\"}";
}

}  // namespace

std::string debug_variables_text(MemberId self, const Replica& replica, const port::Process* process) {
  const raft::Raft& raft = replica.raft();
  std::string text = "{\n";
  if (process != nullptr)
    text += "\"file_descriptor_limit\": " + std::to_string(process->use().descriptors_max) + ",\n";
  text += R"("raft.status": {"id":)" + quoted_id(self);
  text += R"(,"term":)" + std::to_string(raft.term().value());
  text += R"(,"vote":)" + quoted_id(raft.hard_state().vote);
  text += R"(,"commit":)" + std::to_string(raft.commit_index().value());
  text += R"(,"lead":)" + quoted_id(raft.leader());
  text.append(R"(,"raftState":")").append(state_name(raft.role()));
  text += R"(","applied":)" + std::to_string(replica.status().applied_index.value());
  text += R"(,"progress":{)";
  if (raft.role() == raft::Role::leader) {
    text +=
        progress_member({.id = self, .match_index = raft.persisted_index(), .next_index = raft.last_index().next()});
  }
  for (const raft::PeerStatus& peer : raft.peers()) text += ',' + progress_member(peer);
  return text + R"(},"leadtransferee":)" + quoted_id(raft.transferee()) + "}\n}\n";
}

}  // namespace metastore::server
