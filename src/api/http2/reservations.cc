#include "api/http2/reservations.h"

#include <algorithm>
#include <charconv>

namespace metastore::api {

bool Reservations::pace(CallStream& stream) {
  const std::uint64_t expected = stream.reservation.bytes() > 0 ? 0 : expected_bytes(stream);
  if (!account_.budget().is_large_request(expected)) {
    transport_.open_window(stream);
    return expected == 0 || account_.has_room_for_small_call();
  }
  if (without_room_.empty() && account_.may_reserve()) {
    reserve(stream);
    return true;
  }
  // Now it is not the client that leaves the request unfinished.
  unfinished_.remove(stream.unfinished);
  without_room_.insert(stream.number());
  account_.wait_for_reservation();
  if (account_.may_wait()) return true;
  account_.on_refused(Pool::requests);
  return false;
}

std::uint64_t Reservations::expected_bytes(const CallStream& stream) const {
  if (stream.is_request_ignored) return 0;
  if (!stream.is_http) return stream.reader.expected_bytes();
  const std::string_view digits = stream.request->header("content-length").value_or("0");
  std::uint64_t length = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), length);
  const std::uint64_t received = stream.request->body.size();
  if (length >= received) return std::min(length, options_.body_bytes_max());
  // Its length is unknown. Once it fills the first window, it may be the largest.
  return received < options_.limits.stream_window_bytes ? received : options_.body_bytes_max();
}

void Reservations::reserve(CallStream& stream) {
  stream.reservation = {account_, expected_bytes(stream)};
  if (!stream.is_http) stream.reader.allocate_message();
  // The client may have sent a first window before it read our settings. Its own count is then lower by that.
  transport_.open_window(stream, stream.reservation.bytes() + http2::first_window_bytes);
}

CallStream* Reservations::use_room(Instant now) {
  if (!has_waiting() || !account_.may_reserve()) return nullptr;
  auto& stream = static_cast<CallStream&>(*transport_.find(without_room_.extract(without_room_.begin()).value()));
  reserve(stream);
  unfinished_.on_part(stream.unfinished, now);
  stream.sending.update(0, stream.reservation.bytes(), now);
  return &stream;
}

void Reservations::release(CallStream& stream) {
  stream.reservation = {};
  stream.sending = {};
  if (!without_room_.empty()) without_room_.erase(stream.number());
}

}  // namespace metastore::api
