#include "core/replica/snapshots/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "core/mvcc/hash.h"

namespace metastore {
namespace {

mvcc::Holder snapshot_holder(MemberId peer) { return {mvcc::Holder::Kind::snapshot, peer.value()}; }

Duration milliseconds(std::uint64_t count) { return Duration::milliseconds(static_cast<std::int64_t>(count)); }

/// The whole seconds that the next part to be acknowledged takes at 1 Mbit/s. All timeouts wait so much longer, because
/// repeated parts would crowd out the new ones on a slow link.
Duration transit_time(const SnapshotSender::Transfer& transfer) {
  constexpr std::size_t bytes_a_second = 128 << 10;
  return milliseconds(transfer.parts.empty() ? 0 : transfer.parts.front().rows.size() / bytes_a_second * 1'000);
}

}  // namespace

std::uint64_t checksum_of(std::uint64_t checksum_before, BytesView rows) {
  // The factor makes the checksum depend on the order of the parts. It is odd, so that no bits are lost.
  return checksum_before * 0x9e37'79b9'7f4a'7c15 + mvcc::hash_of(rows);
}

SnapshotSender::SnapshotSender(MemberId self, std::uint64_t id_base, Duration offer_interval, const Limits& limits,
                               mvcc::Holds& holds)
    : self_(self), offer_interval_(offer_interval), limits_(limits), holds_(holds), last_image_(id_base) {}

Duration SnapshotSender::silence_max() const { return milliseconds(2 * limits_.peer_silence_ms); }

void SnapshotSender::open(Instant now, Term term, MemberId peer, ImageReader reader, std::uint64_t size_bytes) {
  close(peer);
  transfers_.emplace(peer, Transfer{.term = term,
                                    .image = ++last_image_,
                                    .reader = std::move(reader),
                                    .size_bytes = size_bytes,
                                    .heard_at = now,
                                    .offer_at = now,
                                    .parts = {}});
}

void SnapshotSender::close(MemberId peer) {
  transfers_.erase(peer);
  holds_.release(snapshot_holder(peer));
}

void SnapshotSender::close_all() {
  while (!transfers_.empty()) close(transfers_.begin()->first);
}

bool SnapshotSender::on_reply(Instant now, MemberId peer, const raft::SnapshotReply& reply) {
  const auto found = transfers_.find(peer);
  if (found == transfers_.end() || found->second.image != reply.image) return false;
  Transfer& transfer = found->second;
  if (!reply.wanted) return true;
  if (transfer.term != reply.term) return false;
  if (!std::exchange(transfer.is_wanted, true)) transfer.incarnation = reply.incarnation;
  // The peer has restarted and lost its parts. The acknowledged ones are no longer in memory here. A peer whose
  // incarnation has not risen is ignored below, so its transfer ends in silence and another one begins.
  if (transfer.incarnation < reply.incarnation && transfer.acknowledged > 0) transfer.is_lost = true;
  if (transfer.incarnation > reply.incarnation || reply.parts > transfer.acknowledged + transfer.parts.size()) {
    return false;
  }
  transfer.incarnation = reply.incarnation;
  if (reply.parts < transfer.acknowledged) return false;
  transfer.heard_at = now;
  if (reply.parts > transfer.acknowledged) {
    transfer.may_go_back = true;
    transfer.offer_at = now + offer_interval_;
    for (; transfer.acknowledged < reply.parts; ++transfer.acknowledged) {
      transfer.bytes -= transfer.parts.front().rows.size();
      transfer.growth_bytes += transfer.parts.front().rows.size();
      transfer.parts.pop_front();
    }
    transfer.sent = std::max(transfer.sent, transfer.acknowledged);
  } else if (std::exchange(transfer.may_go_back, false)) {
    // The peer has made no progress, so later parts may have been lost. Send them again.
    transfer.sent = transfer.acknowledged;
    transfer.growth_bytes = 0;
  }
  return false;
}

void SnapshotSender::run(Instant now, const mvcc::Store& store, std::vector<Envelope>& out) {
  has_more_ = false;
  bytes_left_ = 2 * limits_.snapshot_part_bytes;
  keys_left_ = limits_.snapshot_keys_a_step;
  for (auto& [peer, transfer] : transfers_) {
    if (now >= transfer.offer_at + transit_time(transfer)) {
      transfer.offer_at = now + offer_interval_;
      transfer.may_go_back = true;
      out.push_back(
          {self_, peer,
           raft::SnapshotOffer{transfer.term, transfer.reader.applied(), transfer.image, transfer.size_bytes}});
    }
    if (transfer.is_wanted && !transfer.is_lost) send(peer, transfer, store, out);
  }
}

void SnapshotSender::send(MemberId peer, Transfer& transfer, const mvcc::Store& store, std::vector<Envelope>& out) {
  for (;;) {
    for (; transfer.sent < transfer.acknowledged + transfer.parts.size(); ++transfer.sent) {
      out.push_back({self_, peer, transfer.parts[transfer.sent - transfer.acknowledged]});
    }
    if (transfer.reader.is_finished() || holds_.is_waiting(snapshot_holder(peer))) return;
    // One part may always be under way, even if it is larger than the window.
    if (!transfer.parts.empty() && transfer.bytes >= window_bytes(transfer)) return;
    if (bytes_left_ == 0 || keys_left_ == 0 || !read(peer, transfer, store)) {
      has_more_ = has_more_ || !holds_.is_waiting(snapshot_holder(peer));
      return;
    }
  }
}

bool SnapshotSender::read(MemberId peer, Transfer& transfer, const mvcc::Store& store) {
  std::optional<Bytes> rows = transfer.reader.read(store, limits_.snapshot_part_bytes, keys_left_);
  if (const std::vector<mvcc::Record> needed = transfer.reader.take_needed(); !needed.empty()) {
    holds_.release(snapshot_holder(peer));
    holds_.hold(snapshot_holder(peer), store.values(), needed);
  }
  if (!rows.has_value()) return false;
  bytes_left_ -= std::min<std::uint64_t>(bytes_left_, rows->size());
  transfer.bytes += rows->size();
  transfer.checksum = checksum_of(transfer.checksum, rows->view());
  const bool is_last = transfer.reader.is_finished();
  transfer.parts.push_back({.term = transfer.term,
                            .image = transfer.image,
                            .number = transfer.acknowledged + transfer.parts.size(),
                            .is_last = is_last,
                            .checksum = transfer.checksum,
                            .state_hash = is_last ? transfer.reader.state_hash() : 0,
                            .rows = std::move(*rows)});
  return true;
}

std::vector<MemberId> SnapshotSender::take_lost(Instant now) {
  std::vector<MemberId> lost;
  for (const auto& [peer, transfer] : transfers_) {
    if (transfer.is_lost || now >= transfer.heard_at + silence_max() + transit_time(transfer)) lost.push_back(peer);
  }
  for (const MemberId peer : lost) close(peer);
  return lost;
}

Revision SnapshotSender::pinned() const {
  Revision oldest = mvcc::unpinned;
  for (const auto& [peer, transfer] : transfers_) {
    if (!transfer.is_lost) oldest = std::min(oldest, transfer.reader.pinned());
  }
  return oldest;
}

bool SnapshotSender::give_up_before(MemberId peer, Revision revision) {
  Transfer& transfer = transfers_.at(peer);
  return transfer.reader.pinned() < revision && !std::exchange(transfer.is_lost, true);
}

std::vector<MemberId> SnapshotSender::peers() const {
  std::vector<MemberId> peers;
  peers.reserve(transfers_.size());
  for (const auto& [peer, transfer] : transfers_) peers.push_back(peer);
  return peers;
}

Instant SnapshotSender::wake_at() const {
  Instant at = Instant::never();
  for (const auto& [peer, transfer] : transfers_) {
    at = std::min(at, std::min(transfer.offer_at, transfer.heard_at + silence_max()) + transit_time(transfer));
  }
  return at;
}

std::uint64_t SnapshotSender::unacknowledged_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [peer, transfer] : transfers_) bytes += transfer.bytes;
  return bytes;
}

}  // namespace metastore
