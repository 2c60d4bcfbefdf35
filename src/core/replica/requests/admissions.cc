#include "core/replica/requests/admissions.h"

#include <utility>

namespace metastore {

void Admissions::add(RequestId id, Event event) {
  Held& held = calls_.find(id)->second;
  if (const auto* request = get_if<StreamRequest>(&event)) {
    // Even an empty request takes a place in the list.
    const std::uint64_t bytes = 256 + request->message.size();
    held.bytes += bytes;
    stream_bytes_ += bytes;
  }
  held.events.push_back(std::move(event));
}

std::optional<Admissions::Held> Admissions::take(RequestId id) {
  auto found = calls_.extract(id);
  if (found.empty()) return std::nullopt;
  stream_bytes_ -= found.mapped().bytes;
  return std::move(found.mapped());
}

}  // namespace metastore
