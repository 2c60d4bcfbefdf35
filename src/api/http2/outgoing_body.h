// The unsent part of a stream's body: messages with their prefixes, in pieces of any size. Bytes are shared, not
// copied.
#ifndef METASTORE_API_HTTP2_OUTGOING_BODY_H_
#define METASTORE_API_HTTP2_OUTGOING_BODY_H_

#include <vector>

#include "api/calls/memory_budget.h"
#include "api/grpc/grpc.h"
#include "core/base/rope.h"

namespace metastore::api {

class OutgoingBody {
 public:
  /// `account` counts the parts, and outlives this. A client has none.
  explicit OutgoingBody(Account* account = nullptr) : account_(account) {}

  /// Begins a message of this size. Requires: the last one is complete; the size fits in 32 bits.
  void begin_message(std::uint64_t bytes);
  /// The message's next part. Requires: it does not exceed the message's size.
  void add(Bytes part);
  /// A part that needs no prefix: it is not gRPC, or has its prefixes already.
  void add_unframed(Bytes part);
  void clear();

  /// With prefixes.
  std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  /// Whether the last message has all its bytes.
  bool is_complete() const { return expected_bytes_ == 0; }
  /// Appends the next `bytes` bytes to `out`, and returns how many of them belong to messages.
  /// Requires: bytes <= unsent_bytes().
  std::uint64_t send(std::uint64_t bytes, Rope& out);
  void check(Recount& recount) const {
    for (const Piece& piece : pieces_) piece.bytes.check(recount);
  }

 private:
  struct Piece {
    Piece(MessagePrefix before, std::size_t before_size, Bytes&& part, Account* account)
        : prefix(before), prefix_size(before_size), bytes(std::move(part), account) {}

    MessagePrefix prefix;
    std::size_t prefix_size = 0;  ///< 0 for a part that continues a message.
    QueuedBytes bytes;
  };

  void drop_pieces();

  Account* account_;
  std::vector<Piece> pieces_;
  std::size_t first_ = 0;         ///< The piece that is being sent.
  std::uint64_t sent_bytes_ = 0;  ///< Of that piece.
  std::uint64_t unsent_bytes_ = 0;
  std::uint64_t expected_bytes_ = 0;
  MessagePrefix next_prefix_{};
  bool has_next_prefix_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_OUTGOING_BODY_H_
