#include "core/watch/batches.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::watch {

std::uint64_t shareable_bytes(const kv::Spliced& events) {
  // A value and the bytes before it take two places in the queue of each stream.
  constexpr std::uint64_t places_bytes = 160;
  return events.size() - std::min(events.shared_bytes, places_bytes * events.shared.size());
}

Batches::Offer Batches::offer(kv::Spliced event, Revision revision) {
  revisions_.push_back(revision);
  bytes_ += event.size();
  events_.push_back(std::move(event));
  return {.event = static_cast<Event>(events_.size() - 1)};
}

Batch Batches::link(Batch before, Event event) {
  ASSERT(links_.size() < UINT32_MAX);
  Totals totals = before == Batch::empty ? Totals() : totals_of(before);
  totals.revisions += before == Batch::empty || revisions_[last_of(before).event] != revisions_[event];
  totals.bytes += events_[event].size();
  links_.push_back({before, event, totals});
  return static_cast<Batch>(links_.size());
}

Batches::Events Batches::events_of(Batch batch) {
  if (std::exchange(listed_, batch) == batch) return listed_events_;
  listed_events_.clear();
  while (batch != Batch::empty) {
    const Link& last = last_of(batch);
    listed_events_.push_back(last.event);
    batch = last.before;
  }
  std::ranges::reverse(listed_events_);
  return listed_events_;
}

Batches::Events Batches::take_revision(Events& events) const {
  std::size_t count = 1;
  while (count < events.size() && revisions_[events[count]] == revisions_[events.front()]) ++count;
  return std::exchange(events, events.subspan(count)).first(count);
}

Batches::Events Batches::take_fragment(Events& events, std::uint64_t bytes_max) const {
  std::size_t count = 1;
  for (std::uint64_t bytes = events_[events.front()].size(); count < events.size(); ++count) {
    bytes += events_[events[count]].size();
    if (bytes >= bytes_max) break;
  }
  return std::exchange(events, events.subspan(count)).first(count);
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
  shared_bytes_ += shareable_bytes(events);
  events.shared.empty() ? parts.push_back(events.bytes) : events.append_pieces(parts);
}

void Batches::clear() {
  // A burst must leave little memory behind.
  constexpr std::size_t kept_links_max = 65'536;
  if (links_.size() > kept_links_max) links_ = std::vector<Link>();
  links_.clear();
  events_.clear();
  revisions_.clear();
  bytes_ = 0;
  listed_ = Batch::empty;
  listed_events_.clear();
  joined_events_.clear();
  joined_ = {};
}

}  // namespace metastore::watch
