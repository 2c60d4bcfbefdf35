#include "core/watch/outboxes.h"

#include "core/base/assert.h"

namespace metastore::watch {

void Outboxes::add(LargeEvents events, Revision pinned) {
  Outbox& outbox = outboxes_[events.stream()];
  ASSERT(outbox.waiting.empty() || outbox.pinned == pinned);
  outbox.pinned = pinned;
  pins_.emplace(pinned, events.stream());
  outbox.waiting.emplace_back(std::move(events));
}

void Outboxes::add(RequestId stream, Bytes message) {
  constexpr std::uint64_t place_bytes = 256;
  Outbox& outbox = outboxes_.at(stream);
  outbox.held_bytes += place_bytes + message.size();
  held_bytes_ += place_bytes + message.size();
  outbox.waiting.emplace_back(std::move(message));
}

void Outboxes::close(RequestId stream) {
  const auto found = outboxes_.find(stream);
  if (found == outboxes_.end()) return;
  holds_.release(holder_of(stream));
  pins_.erase({found->second.pinned, stream});
  held_bytes_ -= found->second.held_bytes;
  outboxes_.erase(found);
}

bool Outboxes::has_values(RequestId stream, const LargeEvents& events, const mvcc::Store& store,
                          std::uint64_t bytes_max) {
  if (holds_.is_waiting(holder_of(stream))) return false;
  holds_.release(holder_of(stream));
  if (!store.values().has_missing()) return true;
  const std::vector<mvcc::Record> records = events.ahead(store, bytes_max);
  if (!mvcc::is_any_missing(records)) return true;
  holds_.hold(holder_of(stream), store.values(), records);
  return false;
}

std::optional<Response> Outboxes::take(RequestId stream, const mvcc::Store& store, std::uint64_t bytes_max) {
  Outbox& outbox = outboxes_.at(stream);
  auto* const events = get_if<LargeEvents>(&outbox.waiting.front());
  if (events != nullptr && !has_values(stream, *events, store, bytes_max)) return std::nullopt;
  const auto* message = get_if<Bytes>(&outbox.waiting.front());
  Response part = events != nullptr ? events->read(store, bytes_max) : Response{stream, message->size(), {*message}};
  if (events == nullptr || events->is_finished()) outbox.waiting.pop_front();
  if (outbox.waiting.empty()) close(stream);
  return part;
}

std::vector<RequestId> Outboxes::pinning_before(Revision revision) const {
  std::vector<RequestId> streams;
  for (auto pin = pins_.begin(); pin != pins_.end() && pin->first < revision; ++pin) streams.push_back(pin->second);
  return streams;
}

}  // namespace metastore::watch
