#include "core/watch/batches.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::watch {

Batches::Offer Batches::offer(Bytes event) {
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

std::vector<Bytes> Batches::join(Bytes head, Events events, std::uint64_t block_bytes_max) {
  if (events.size() < 2 || !std::ranges::equal(events, joined_events_)) {
    std::uint64_t size = 0;
    for (const Event event : events) size += size_of(event);
    if (events.size() < 2 || size > block_bytes_max) {
      std::vector<Bytes> parts;
      parts.reserve(1 + events.size());
      parts.push_back(std::move(head));
      for (const Event event : events) parts.push_back(events_[event]);
      shared_bytes_ += size;
      return parts;
    }
    joined_ = Bytes::build(size, [&](char* out) {
      for (const Event event : events) out = copy_bytes(out, events_[event].view());
    });
    joined_events_.assign(events.begin(), events.end());
  } else {
    shared_bytes_ += joined_.size();
  }
  return {std::move(head), joined_};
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
  joined_ = Bytes();
}

}  // namespace metastore::watch
