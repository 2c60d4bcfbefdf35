#include "core/replica/snapshots/snapshot_exchange.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/kv/cost.h"

namespace metastore {

SnapshotExchange::SnapshotExchange(ReplicaState& state, CheckpointSchedule& checkpoints)
    : state_(state),
      checkpoints_(checkpoints),
      sender_(state.config.member, state.config.id_base(), state.config.election_timeout, state.config.limits,
              state.holds),
      receiver_(state.config.member, state.config.incarnation, state.config.limits, !state.config.is_redacted,
                state.config.residence()) {}

void SnapshotExchange::on_reply(Instant now, MemberId from, const raft::SnapshotReply& reply) {
  if (!sender_.on_reply(now, from, reply)) return;
  sender_.close(from);
  count_sent(now, from);
  state_.raft.on_snapshot_sent(now, from, true);
}

void SnapshotExchange::on_entries_read(Instant now, const EntriesRead& event) {
  // The segments of entries that no peer needs any more may be gone.
  if (event.entries.empty() && event.read.first > state_.raft.floor_index()) {
    state_.raft_output.log_lines.push_back(
        {LogLevel::warn,
         "failed to read the entries after a snapshot",
         {{"remote-peer-id", raft::describe(event.read.peer)}, {"error", event.failure}}});
  }
  state_.raft.on_log_read(now, event.read, event.entries, state_.raft_output);
}

void SnapshotExchange::run(Instant now, bool may_send, Effects& effects) {
  send(now, may_send);
  receive(now, effects);
  count(now);
}

void SnapshotExchange::count(Instant now) {
  for (auto& [peer, counts] : state_.counts.snapshots_sent) {
    if (counts.began.has_value() && !std::ranges::contains(sender_.peers(), peer)) counts.end(now, false);
  }
  if (receiver_.image() == counted_image_) return;
  for (auto& [peer, counts] : state_.counts.snapshots_received) {
    if (counts.end(now, counted_image_ == installed_image_)) log_transfer("received and saved database snapshot", peer);
  }
  counted_image_ = receiver_.image();
  if (receiver_.sender() == MemberId()) return;
  state_.counts.snapshots_received[receiver_.sender()].begin(now);
  log_transfer("receiving database snapshot", receiver_.sender());
}

void SnapshotExchange::count_sent(Instant now, MemberId peer) {
  if (state_.counts.snapshots_sent[peer].end(now, true)) log_transfer("sent database snapshot", peer);
}

void SnapshotExchange::count_wasted(MemberId peer, std::string reason) {
  SnapshotCounts& counts = state_.counts.snapshots_sent[peer];
  counts.began.reset();
  ++counts.failures;
  state_.raft_output.log_lines.push_back(
      {LogLevel::warn,
       "failed to send database snapshot",
       {{"remote-peer-id", raft::describe(peer)}, {"error", "the transfer was in vain: " + std::move(reason)}}});
}

void SnapshotExchange::log_transfer(std::string_view message, MemberId peer) {
  state_.raft_output.log_lines.push_back({LogLevel::info, message, {{"remote-peer-id", raft::describe(peer)}}});
}

void SnapshotExchange::send(Instant now, bool may_send) {
  if (!state_.is_leader()) sender_.close_all();
  if (!sender_.empty()) {
    for (const raft::PeerStatus& peer : state_.raft.peers()) {
      if (peer.is_snapshotted) continue;
      sender_.close(peer.id);
      count_sent(now, peer.id);
    }
  }
  for (const auto& [peer, index] : std::exchange(state_.raft_output.snapshots_wasted, {})) {
    sender_.close(peer);
    count_wasted(
        peer,
        index < state_.raft.floor_index()
            ? "the entries after the snapshot have exceeded pinned_bytes_max or the free space, or the peer was silent"
            : "the peer has not installed the snapshot");
  }
  for (const MemberId peer : sender_.take_lost(now)) {
    count_wasted(peer, "the peer has restarted or is silent, or a compaction has freed records of the snapshot");
    state_.raft.on_snapshot_sent(now, peer, false);
  }
  if (!may_send && state_.is_leader()) {
    // Their peers wait until this leader may send again, or has gone.
    for (const MemberId peer : sender_.peers()) state_.raft_output.snapshots_wanted.push_back(peer);
    return sender_.close_all();
  }
  for (const MemberId peer : std::exchange(state_.raft_output.snapshots_wanted, {})) {
    if (!state_.raft.on_snapshot_opened(peer, state_.applied_index)) continue;
    state_.counts.snapshots_sent[peer].begin(now);
    log_transfer("sending database snapshot", peer);
    sender_.open(
        now, state_.raft.term(), peer,
        ImageReader(state_.raft.mark_at(state_.applied_index), *state_.applier, state_.members, state_.cluster_version),
        kv::size_in_use(*state_.applier));
  }
  sender_.run(now, state_.store(), state_.messages());
}

void SnapshotExchange::receive(Instant now, Effects& effects) {
  const std::vector<raft::Envelope> offers = std::exchange(state_.raft_output.snapshots_offered, {});
  if (is_installing()) {
    // The offers can be dropped, because a leader repeats them.
    if (log_written_ < *installs_at_ || is_engine_told_) return;
    is_engine_told_ = true;
    effects.image_steps.push_back({.kind = ImageStep::Kind::install, .image = receiver_.image(), .rows = {}});
    return;
  }
  for (const raft::Envelope& envelope : offers) {
    receiver_.on_offer(envelope.from, get_as<raft::SnapshotOffer>(envelope.message));
  }
  // Drop a snapshot that the log has overtaken.
  if (receiver_.image() != 0 && receiver_.index() <= state_.raft.commit_index()) receiver_.drop(effects);
  receiver_.run(effects, state_.messages());
  const std::optional<raft::Mark> mark = receiver_.complete();
  if (!mark.has_value() || checkpoints_.is_under_way()) return;
  installs_at_ = state_.raft.install_snapshot(now, *mark, state_.raft_output);
  if (is_installing()) {
    checkpoints_.pause();
  } else {
    receiver_.drop(effects);
  }
}

Image SnapshotExchange::take_installed(const ImageInstalled& event) {
  ASSERT(is_installing());
  ASSERT(event.image == receiver_.image());
  installed_image_ = event.image;
  installs_at_.reset();
  is_engine_told_ = false;
  state_.raft.on_snapshot_installed();
  Image image = receiver_.take();
  ASSERT(image.applied.index > state_.applied_index);
  return image;
}

std::uint64_t SnapshotExchange::received_bytes() const {
  return is_receiving() ? kv::resident_bytes(*receiver_.state(), state_.config.has_engine) : 0;
}

Instant SnapshotExchange::wake_at(Instant now) const {
  return sender_.has_more() || receiver_.has_more() ? now : sender_.wake_at();
}

}  // namespace metastore
