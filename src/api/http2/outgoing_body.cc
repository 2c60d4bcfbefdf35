#include "api/http2/outgoing_body.h"

#include "core/base/endian.h"

namespace metastore::api {

void OutgoingBody::begin_message(std::uint64_t bytes) {
  ASSERT(is_complete());
  ASSERT(bytes <= 0xffffffff);
  store_big(next_prefix_.data(), bytes, next_prefix_.size());
  has_next_prefix_ = true;
  expected_bytes_ = bytes;
  if (bytes == 0) add(Bytes());
}

void OutgoingBody::add(Bytes part) {
  ASSERT(part.size() <= expected_bytes_);
  if (part.empty() && !has_next_prefix_) return;
  expected_bytes_ -= part.size();
  const std::size_t prefix_size = std::exchange(has_next_prefix_, false) ? message_prefix_bytes : 0;
  unsent_bytes_ += prefix_size + part.size();
  pieces_.emplace_back(next_prefix_, prefix_size, std::move(part), account_);
}

void OutgoingBody::add_unframed(Bytes part) {
  expected_bytes_ = part.size();
  add(std::move(part));
}

void OutgoingBody::drop_pieces() {
  // The limits on memory do not count an idle stream's pieces, so it keeps room for only a few.
  constexpr std::size_t pieces_kept = 32;
  pieces_.clear();
  if (pieces_.capacity() > pieces_kept) pieces_.shrink_to_fit();
  first_ = 0;
}

void OutgoingBody::clear() {
  drop_pieces();
  sent_bytes_ = 0;
  unsent_bytes_ = 0;
  expected_bytes_ = 0;
  has_next_prefix_ = false;
}

std::uint64_t OutgoingBody::send(std::uint64_t bytes, Rope& out) {
  ASSERT(bytes <= unsent_bytes_);
  unsent_bytes_ -= bytes;
  std::uint64_t payload = 0;
  while (bytes > 0) {
    Piece& piece = pieces_[first_];
    if (sent_bytes_ < piece.prefix_size) {
      const std::uint64_t size = std::min(bytes, piece.prefix_size - sent_bytes_);
      out.tail().append(piece.prefix.data() + sent_bytes_, size);
      sent_bytes_ += size;
      bytes -= size;
    }
    const std::uint64_t from = sent_bytes_ - std::min<std::uint64_t>(sent_bytes_, piece.prefix_size);
    const std::uint64_t size = std::min(bytes, piece.bytes.size() - from);
    out.append(piece.bytes.bytes(), from, size);
    sent_bytes_ += size;
    bytes -= size;
    payload += size;
    if (sent_bytes_ < piece.prefix_size + piece.bytes.size()) break;
    piece.bytes = QueuedBytes();
    sent_bytes_ = 0;
    ++first_;
  }
  if (first_ == pieces_.size()) {
    drop_pieces();
  } else if (first_ > pieces_.size() / 2 && first_ > 64) {
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
  return payload;
}

}  // namespace metastore::api
