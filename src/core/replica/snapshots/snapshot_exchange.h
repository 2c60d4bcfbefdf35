// Snapshots between members. A leader sends its state to peers that need entries which have left its memory. A follower
// stages the received rows until it can replace its own state (law 3). The replica itself replaces the state in memory.
#ifndef METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
#define METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_

#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"
#include "core/replica/snapshots/snapshot_receiver.h"
#include "core/replica/snapshots/snapshot_sender.h"

namespace metastore {

class SnapshotExchange {
 public:
  SnapshotExchange(ReplicaState& state, CheckpointSchedule& checkpoints);

  void on_reply(Instant now, MemberId from, const raft::SnapshotReply& reply);
  void on_part(MemberId from, const SnapshotPart& part) { receiver_.on_part(from, part); }
  void on_staged(const ImageStaged& event) { receiver_.on_staged(event); }
  void on_log_written(LogWriteId id) { log_written_ = id; }
  void on_entries_read(Instant now, const EntriesRead& event);
  /// Sends and receives parts, and begins to install a complete snapshot.
  void run(Instant now, bool may_send, Effects& effects);

  bool is_idle() const {
    return sender_.empty() && !is_receiving() && state_.raft.floor_index() == state_.raft.compacted_index();
  }
  /// The memory of the state that is being received.
  std::uint64_t received_bytes() const;
  /// The parts in the windows of both directions.
  std::uint64_t window_bytes() const { return sender_.unacknowledged_bytes() + receiver_.unstaged_bytes(); }
  bool is_receiving() const { return receiver_.image() != 0; }
  /// From the mark in the log until take_installed(): nothing is applied, and no checkpoint is taken.
  bool is_installing() const { return installs_at_.has_value(); }
  /// Takes out the snapshot's state, once the engine has installed it.
  Image take_installed(const ImageInstalled& event);

  /// See SnapshotSender.
  Revision pinned() const { return sender_.pinned(); }
  std::vector<MemberId> receivers() const { return sender_.peers(); }
  bool give_up_before(MemberId peer, Revision revision) { return sender_.give_up_before(peer, revision); }

  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  void send(Instant now, bool may_send);
  void receive(Instant now, Effects& effects);
  /// For metrics: notes which transfers have begun, or ended without being counted.
  void count(Instant now);
  void count_sent(Instant now, MemberId peer);
  void count_wasted(MemberId peer, std::string reason);
  /// `message` is etcd's, because scripts wait for it.
  void log_transfer(std::string_view message, MemberId peer);

  ReplicaState& state_;
  CheckpointSchedule& checkpoints_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  std::optional<LogWriteId> installs_at_;  ///< Once this log write is durable, the engine may replace its file.
  bool is_engine_told_ = false;            ///< The engine has been asked to replace its file.
  LogWriteId log_written_;
  std::uint64_t counted_image_ = 0;
  std::uint64_t installed_image_ = 0;
  METASTORE_FIELDS(sender_, receiver_, installs_at_, is_engine_told_, log_written_, counted_image_, installed_image_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
