#include "core/watch/batches.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::watch {

Batches::Offer Batches::offer(kv::Spliced event) {
  bytes_ += event.size();
  events_.push_back(std::move(event));
  return {.event = static_cast<Event>(events_.size() - 1)};
}

Batch Batches::link(Batch before, Event event) {
  ASSERT(links_.size() < UINT32_MAX);
  links_.push_back({before, event});
  return static_cast<Batch>(links_.size());
}

Batches::Events Batches::events_of(Batch batch) {
  if (std::exchange(listed_, batch) == batch) return listed_events_;
  listed_events_.clear();
  while (batch != Batch::empty) {
    const Link& last = links_[static_cast<std::size_t>(batch) - 1];
    listed_events_.push_back(last.event);
    batch = last.before;
  }
  std::ranges::reverse(listed_events_);
  return listed_events_;
}

Batches::Joined Batches::join(Bytes head, Events events, std::uint64_t block_bytes_max) {
  Joined response;
  std::uint64_t copied_bytes = 0;
  if (events.size() < 2 || !std::ranges::equal(events, joined_events_)) {
    std::size_t values = 0;
    for (const Event event : events) {
      copied_bytes += events_[event].bytes.size();
      values += events_[event].shared.size();
    }
    if (events.size() < 2 || copied_bytes > block_bytes_max) {
      response.parts.reserve(1 + events.size() + 2 * values);
      response.parts.push_back(std::move(head));
      for (const Event event : events) share(events_[event], response.parts);
      if (events.size() == 1) response.events_hash = events_[events.front()].hash();
      return response;
    }
    make_block(events, copied_bytes);
  }
  response.parts.reserve(2 + 2 * joined_.shared.size());
  response.parts.push_back(std::move(head));
  share(joined_, response.parts);
  shared_bytes_ -= copied_bytes;
  response.events_hash = joined_hash_;
  return response;
}

void Batches::make_block(Events events, std::uint64_t copied_bytes) {
  joined_ = {};
  joined_.bytes = Bytes::build(copied_bytes, [&](char* begin) {
    char* out = begin;
    for (const Event event : events) {
      joined_.share(static_cast<std::size_t>(out - begin), events_[event]);
      out = copy_bytes(out, events_[event].bytes.view());
    }
  });
  joined_hash_ = joined_.hash();
  joined_events_.assign(events.begin(), events.end());
}

void Batches::share(const kv::Spliced& events, std::vector<Bytes>& parts) {
  // A value and the bytes before it take two places in the queue of each stream. This memory is not shared.
  constexpr std::uint64_t places_bytes = 160;
  shared_bytes_ += events.size() - std::min(events.shared_bytes, places_bytes * events.shared.size());
  events.shared.empty() ? parts.push_back(events.bytes) : events.append_pieces(parts);
}

void Batches::clear() {
  // A burst must leave little memory behind.
  constexpr std::size_t kept_links_max = 65'536;
  if (links_.size() > kept_links_max) links_ = std::vector<Link>();
  links_.clear();
  events_.clear();
  bytes_ = 0;
  listed_ = Batch::empty;
  listed_events_.clear();
  joined_events_.clear();
  joined_ = {};
}

}  // namespace metastore::watch
