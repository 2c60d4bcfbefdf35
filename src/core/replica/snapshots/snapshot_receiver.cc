#include "core/replica/snapshots/snapshot_receiver.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/replica/snapshots/snapshot_sender.h"

namespace metastore {

void SnapshotReceiver::on_offer(MemberId from, const raft::SnapshotOffer& offer) {
  if (transfer_.has_value()) {
    const raft::SnapshotOffer& current = transfer_->offer;
    if (from == transfer_->from && offer.image == current.image && offer.mark == current.mark) {
      owes_reply_ = true;
      return;
    }
    // Ignore offers that arrive late. A leader's image numbers rise within its term.
    const bool is_late = from == transfer_->from && offer.image < current.image;
    if (offer.term < current.term || (offer.term == current.term && is_late)) return;
  }
  // The engine discards older staged rows when it stages the first part of this image.
  transfer_.emplace(++last_number_, from, offer, residence_);
  owes_reply_ = true;
}

void SnapshotReceiver::on_part(MemberId from, const SnapshotPart& part) {
  if (!transfer_.has_value() || from != transfer_->from) return;
  Transfer& transfer = *transfer_;
  if (part.image != transfer.offer.image || part.term != transfer.offer.term || !transfer.refusal.empty()) return;
  // A reply to a repeated part would make the leader repeat its window once more.
  if (part.number < transfer.received) return;
  // A part that is out of order or beyond the window is dropped. The reply tells the leader which parts are staged.
  if (part.number == transfer.received)
    transfer.has_overflowed = transfer.waiting_bytes > limits_.snapshot_window_bytes;
  if (part.number > transfer.received || transfer.has_overflowed) {
    owes_reply_ = true;
    return;
  }
  ++transfer.received;
  transfer.waiting_bytes += part.rows.size();
  transfer.waiting.push_back(part);
  transfer.unstaged_bytes += transfer.unstaged.emplace_back(part.rows.size());
}

void SnapshotReceiver::on_staged(const ImageStaged& staged) {
  if (staged.image != image()) return;
  for (Transfer& transfer = *transfer_; transfer.staged < staged.parts; ++transfer.staged) {
    transfer.unstaged_bytes -= transfer.unstaged.front();
    transfer.unstaged.pop_front();
  }
  owes_reply_ = true;
}

void SnapshotReceiver::run(Effects& effects, std::vector<Envelope>& out) {
  if (!transfer_.has_value()) return;
  if (const Status<std::string> taken = take_some(effects); !taken) refuse(taken.error(), effects);
  if (!std::exchange(owes_reply_, false)) return;
  Transfer& transfer = *transfer_;
  out.push_back({self_, transfer.from,
                 raft::SnapshotReply{.term = transfer.offer.term,
                                     .image = transfer.offer.image,
                                     .wanted = transfer.refusal.empty(),
                                     .parts = transfer.staged,
                                     .incarnation = incarnation_}});
  // A reply without progress makes the leader send the dropped parts again. Otherwise they would wait for its next
  // offer.
  if (transfer.staged == transfer.received && std::exchange(transfer.has_overflowed, false))
    out.push_back(Envelope(out.back()));
}

Status<std::string> SnapshotReceiver::take_some(Effects& effects) {
  Transfer& transfer = *transfer_;
  std::uint64_t bytes_left = 2 * limits_.snapshot_part_bytes;
  while (!transfer.waiting.empty() && bytes_left > 0) {
    const SnapshotPart part = std::move(transfer.waiting.front());
    transfer.waiting.pop_front();
    transfer.waiting_bytes -= part.rows.size();
    bytes_left -= std::min<std::uint64_t>(bytes_left, part.rows.size());
    TRY(take_part(part, effects));
  }
  if (!transfer.has_last || transfer.is_finished) return Done{};
  transfer.is_finished = TRY(finish_some());
  return Done{};
}

Status<std::string> SnapshotReceiver::take_part(const SnapshotPart& part, Effects& effects) {
  Transfer& transfer = *transfer_;
  if (transfer.has_last) return std::string("a part follows the last part");
  transfer.checksum = checksum_of(transfer.checksum, part.rows.view());
  if (checks_hashes_ && part.checksum != transfer.checksum) return std::string("a part has a wrong checksum");
  if (!are_rows(part.rows.view())) return std::string("a part does not contain valid rows");
  RowReader rows(part.rows.view());
  while (const std::optional<Row> row = rows.next()) {
    if (const auto taken = transfer.image.take(row->table, row->key, *row->value); !taken) return taken.error().cause;
  }
  transfer.has_last = part.is_last;
  transfer.state_hash = part.state_hash;
  has_staged_ = true;
  effects.image_steps.push_back({.kind = part.is_last ? ImageStep::Kind::last_rows : ImageStep::Kind::rows,
                                 .image = transfer.number,
                                 .parts = part.number + 1,
                                 .rows = part.rows});
  return Done{};
}

Result<bool, std::string> SnapshotReceiver::finish_some() {
  Result<bool, std::string> finished = transfer_->image.finish_some(limits_.snapshot_keys_a_step);
  if (!finished || !finished.value()) return finished;
  if (transfer_->image.applied != transfer_->offer.mark)
    return std::string("the image ends at another entry than its offer");
  if (checks_hashes_ && transfer_->image.applier->hash() != transfer_->state_hash)
    return std::string("the state has a wrong hash");
  return finished;
}

void SnapshotReceiver::refuse(const std::string& why, Effects& effects) {
  effects.log_lines.push_back(
      {LogLevel::error, "refused a snapshot", {{"from", raft::describe(transfer_->from)}, {"error", why}}});
  const MemberId from = transfer_->from;
  const raft::SnapshotOffer offer = transfer_->offer;
  drop(effects);
  transfer_.emplace(++last_number_, from, offer, residence_);
  transfer_->refusal = why;
  owes_reply_ = true;
}

bool SnapshotReceiver::has_more() const {
  return transfer_.has_value() && (!transfer_->waiting.empty() || (transfer_->has_last && !transfer_->is_finished));
}

std::optional<raft::Mark> SnapshotReceiver::complete() const {
  if (!transfer_.has_value() || !transfer_->is_finished || transfer_->staged < transfer_->received) return std::nullopt;
  return transfer_->offer.mark;
}

Image SnapshotReceiver::take() {
  ASSERT(complete().has_value());
  Image image = std::move(transfer_->image);
  transfer_.reset();
  has_staged_ = false;
  return image;
}

void SnapshotReceiver::drop(Effects& effects) {
  if (!transfer_.has_value()) return;
  if (std::exchange(has_staged_, false)) {
    effects.image_steps.push_back({.kind = ImageStep::Kind::drop, .image = transfer_->number, .rows = {}});
  }
  transfer_.reset();
}

}  // namespace metastore
