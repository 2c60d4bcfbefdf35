// The follower's side of snapshots. It takes the parts of an offered image in order. From their rows it builds a second
// state, without its large values, and the engine stages them in a second file. The new state becomes visible only when
// it is complete and verified: each part by its checksum, the whole by its last entry and its hash. The work per step
// and the waiting parts are bounded.
#ifndef METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_RECEIVER_H_
#define METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_RECEIVER_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/limits.h"
#include "core/base/result.h"
#include "core/raft/types.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/stored/image.h"

namespace metastore {

class SnapshotReceiver {
 public:
  SnapshotReceiver(MemberId self, Incarnation incarnation, const Limits& limits, bool checks_hashes = true,
                   const mvcc::Residence& residence = {})
      : self_(self), incarnation_(incarnation), limits_(limits), checks_hashes_(checks_hashes), residence_(residence) {}

  /// Requires: Raft needs the offered snapshot.
  void on_offer(MemberId from, const raft::SnapshotOffer& offer);
  void on_part(MemberId from, const SnapshotPart& part);
  void on_staged(const ImageStaged& staged);

  /// Processes waiting parts within the budget of a step, and acknowledges the staged ones.
  void run(Effects& effects, std::vector<Envelope>& out);
  bool has_more() const;

  /// The mark of the image, once the image is completely received, verified and staged.
  std::optional<raft::Mark> complete() const;
  /// Takes out the image. Requires: complete(), and the engine has installed it.
  Image take();
  /// Discards the image, if there is one.
  void drop(Effects& effects);

  /// This member's own number for the image that it receives. 0 if there is none. The leaders' numbers are not used,
  /// because two leaders may use the same one.
  std::uint64_t image() const { return transfer_ ? transfer_->number : 0; }
  /// The sender of the image. 0 if there is none, or if it was refused.
  MemberId sender() const { return transfer_ && transfer_->refusal.empty() ? transfer_->from : MemberId(); }
  /// The log index of the image's mark.
  LogIndex index() const { return transfer_ ? transfer_->offer.mark.index : LogIndex(); }
  /// The size of the received parts that were not processed yet.
  std::uint64_t waiting_bytes() const { return transfer_ ? transfer_->waiting_bytes : 0; }
  /// The same with the parts that wait for the engine.
  std::uint64_t unstaged_bytes() const { return transfer_ ? transfer_->unstaged_bytes : 0; }
  const kv::Applier* state() const { return transfer_.has_value() ? transfer_->image.applier.get() : nullptr; }

 private:
  struct Transfer {
    Transfer(std::uint64_t number_, MemberId from_, raft::SnapshotOffer offer_, const mvcc::Residence& residence)
        : number(number_), from(from_), offer(std::move(offer_)), image(Image::Source::snapshot, residence) {}

    std::uint64_t number;  ///< Identifies the image to the engine.
    MemberId from;
    raft::SnapshotOffer offer;
    Image image;
    std::deque<SnapshotPart> waiting;
    std::uint64_t waiting_bytes = 0;
    std::deque<std::uint64_t> unstaged;  ///< The size of each part that is received and not staged yet.
    std::uint64_t unstaged_bytes = 0;
    std::uint64_t received = 0;  ///< Number of parts received.
    std::uint64_t staged = 0;    ///< Number of parts staged.
    std::uint64_t checksum = 0;
    std::uint64_t state_hash = 0;
    bool has_overflowed = false;  ///< The next part was dropped, because the leader has a larger window.
    bool has_last = false;        ///< The last part was processed.
    bool is_finished = false;     ///< The image is complete and verified.
    std::string refusal;          ///< Why the image was refused. Further parts of it are ignored.
  };

  Status<std::string> take_some(Effects& effects);
  Status<std::string> take_part(const SnapshotPart& part, Effects& effects);
  /// Completes the image in slices. Returns true once it is complete and verified.
  Result<bool, std::string> finish_some();
  void refuse(const std::string& why, Effects& effects);

  const MemberId self_;
  const Incarnation incarnation_;
  const Limits limits_;
  const bool checks_hashes_;
  const mvcc::Residence residence_;
  std::optional<Transfer> transfer_;
  std::uint64_t last_number_ = 0;
  bool has_staged_ = false;  ///< The engine has staged rows, of this transfer or of an earlier one that it replaced.
  bool owes_reply_ = false;
  // Empty whenever a replica can be saved: transfer_.
  METASTORE_FIELDS(last_number_, has_staged_, owes_reply_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_RECEIVER_H_
