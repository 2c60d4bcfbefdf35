#include "core/watch/large_events.h"

#include <utility>

#include "core/base/assert.h"

namespace metastore::watch {

LargeEvents::LargeEvents(const Watcher& watcher, Revision revision, bool has_previous, std::uint64_t fragment_bytes_max)
    : stream_(watcher.stream),
      watch_id_(watcher.id),
      revision_(revision),
      has_previous_(has_previous),
      fragment_bytes_max_(fragment_bytes_max) {}

void LargeEvents::add(std::int64_t sub, std::uint64_t event_bytes, std::uint64_t text_bytes) {
  ++size_;
  if (spans_.empty() || spans_.back().end != sub) spans_.push_back({sub, sub});
  ++spans_.back().end;
  if (fragments_.empty() || fragments_.back() + event_bytes >= fragment_bytes_max_) fragments_.push_back(0);
  fragments_.back() += event_bytes;
  texts_.resize(fragments_.size());
  texts_.back() += text_bytes;
}

void LargeEvents::seal(const kv::Header& header, Revision revision) {
  header_ = header;
  current_ = revision;
}

LargeEvents::Events LargeEvents::next_events(const mvcc::Store& store, std::uint64_t bytes_max) const {
  const std::uint64_t left = bytes_left_ > 0 ? bytes_left_ : fragments_[next_fragment_];
  Events events;
  std::uint64_t bytes = 0;
  const auto has_room = [&] { return events.empty() || (bytes < bytes_max && bytes < left); };
  for (std::size_t i = next_span_; has_room(); ++i) {
    Span span = spans_[i];
    store.unfreed_history({revision_, span.begin}, [&](mvcc::Record record) {
      ASSERT((record.revision() == mvcc::RevisionPair{revision_, span.begin}));
      const mvcc::Record previous = previous_of(store, record, has_previous_);
      events.emplace_back(record, previous);
      bytes += event_size(record, previous);
      return ++span.begin < span.end && has_room();
    });
  }
  ASSERT(bytes <= left);
  return events;
}

std::vector<mvcc::Record> LargeEvents::ahead(const mvcc::Store& store, std::uint64_t bytes_max) const {
  std::vector<mvcc::Record> records;
  for (const auto& [record, previous] : next_events(store, bytes_max)) {
    records.push_back(record);
    if (previous) records.push_back(previous);
  }
  return records;
}

Response LargeEvents::read(const mvcc::Store& store, std::uint64_t bytes_max) {
  const Events events = next_events(store, bytes_max);
  Response part{stream_, 0, {}};
  if (bytes_left_ == 0) {
    // The anchor of a stored trace may lack the texts.
    if (next_fragment_ < texts_.size()) part.events_text_bytes = texts_[next_fragment_];
    bytes_left_ = fragments_[next_fragment_++];
    part.parts.push_back(
        encode(header_, current_, {.watch_id = watch_id_, .fragment = next_fragment_ < fragments_.size()}));
    part.message_bytes = part.size_bytes() + bytes_left_;
  }
  for (std::size_t i = 0; i < events.size(); ++i) {
    Span& span = spans_[next_span_];
    if (++span.begin == span.end) ++next_span_;
  }
  const kv::Spliced encoded = encode_events(store, events);
  encoded.append_pieces(part.parts);
  part.events_hash = encoded.hash();
  bytes_left_ -= encoded.size();
  return part;
}

}  // namespace metastore::watch
