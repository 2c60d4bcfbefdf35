// The leader's side of snapshots. Each peer that needs entries which have left memory gets its own image of the state.
// The image is read in slices and sent in parts, which the peer acknowledges once it has written them. A window
// limits the unacknowledged parts. It starts at an eighth of its limit, grows by what the peer acknowledges, and starts
// again when parts must be repeated. So it fills a long link, and a peer that takes less gets less. All peers share one
// budget per step. This class knows neither Raft nor the network; it only fills envelopes.
#ifndef METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_SENDER_H_
#define METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_SENDER_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/mvcc/holds.h"
#include "core/raft/types.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/stored/image_reader.h"

namespace metastore {

/// The checksum of a part, which covers the rows of all parts up to it. `checksum_before` is that of the part before,
/// and 0 for the first part. Parts of an image are numbered from 0.
std::uint64_t checksum_of(std::uint64_t checksum_before, BytesView rows);

class SnapshotSender {
 public:
  /// `offer_interval`: an offer is repeated when no part was acknowledged for this long.
  SnapshotSender(MemberId self, std::uint64_t id_base, Duration offer_interval, const Limits& limits,
                 mvcc::Holds& holds);

  /// Starts to send this image to `peer`, instead of any earlier one. Requires: `reader` has not read yet.
  void open(Instant now, Term term, MemberId peer, ImageReader reader, std::uint64_t size_bytes);
  /// Returns whether the peer does not want the image any more.
  [[nodiscard]] bool on_reply(Instant now, MemberId peer, const raft::SnapshotReply& reply);
  void close(MemberId peer);
  void close_all();

  /// Reads within the budget of a step, sends the parts that fit into the windows, and repeats offers.
  void run(Instant now, const mvcc::Store& store, std::vector<Envelope>& out);
  /// Closes failed transfers and returns their peers. A transfer fails if its peer was silent for too long, if the peer
  /// restarted and lost its parts, or if it was given up.
  std::vector<MemberId> take_lost(Instant now);

  /// The oldest revision that must stay pinned in the store.
  Revision pinned() const;
  /// Gives up the peer's transfer, and returns true, if it pins an older revision. take_lost() then returns it.
  bool give_up_before(MemberId peer, Revision revision);

  std::vector<MemberId> peers() const;
  bool empty() const { return transfers_.empty(); }
  /// Whether run() could do more at once.
  bool has_more() const { return has_more_; }
  Instant wake_at() const;
  /// The size of all parts that were read and not acknowledged yet, sent or not.
  std::uint64_t unacknowledged_bytes() const;

  struct Transfer {
    Term term;
    std::uint64_t image = 0;
    ImageReader reader;
    std::uint64_t size_bytes = 0;
    Instant heard_at;  ///< The last reply that still had all acknowledged parts.
    Instant offer_at;  ///< When the next offer is due.
    bool is_wanted = false;
    bool is_lost = false;
    bool may_go_back = true;         ///< Parts may be sent again: once after each offer and after each acknowledgement.
    Incarnation incarnation;         ///< The peer's run that receives the image.
    std::uint64_t acknowledged = 0;  ///< Number of parts acknowledged.
    std::uint64_t sent = 0;          ///< Number of parts sent. Falls when parts are sent again.
    std::uint64_t checksum = 0;      ///< Of all parts that were read.
    std::deque<SnapshotPart> parts;  ///< Parts that were read and not acknowledged.
    std::uint64_t bytes = 0;         ///< Their size.
    std::uint64_t growth_bytes = 0;  ///< Of the window.
    METASTORE_FIELDS(term, image, reader, size_bytes, heard_at, offer_at, is_wanted, is_lost, may_go_back, incarnation,
                     acknowledged, sent, checksum, parts, bytes, growth_bytes);
  };

 private:
  void send(MemberId peer, Transfer& transfer, const mvcc::Store& store, std::vector<Envelope>& out);
  bool read(MemberId peer, Transfer& transfer, const mvcc::Store& store);
  Duration silence_max() const;
  /// At most half of the queue for one peer. The queue drops messages when it is full, and a dropped part is only sent
  /// again after the next offer.
  std::uint64_t window_bytes(const Transfer& transfer) const {
    const std::uint64_t most = std::min(limits_.snapshot_window_bytes, limits_.peer_bulk_bytes_max / 2);
    return std::min(most / 8 + transfer.growth_bytes, most);
  }

  const MemberId self_;
  const Duration offer_interval_;
  const Limits limits_;
  mvcc::Holds& holds_;
  std::uint64_t last_image_;
  std::map<MemberId, Transfer> transfers_;
  std::uint64_t bytes_left_ = 0;  ///< In this step.
  std::uint64_t keys_left_ = 0;   ///< In this step.
  bool has_more_ = false;
  METASTORE_FIELDS(last_image_, transfers_, bytes_left_, keys_left_, has_more_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_SNAPSHOTS_SNAPSHOT_SENDER_H_
