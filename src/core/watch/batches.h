// The encoded events of one turn, and which of them each watcher gets. A batch is a list that is linked from its last
// event to its first. Consecutive watchers with the same events share a batch, and their responses share one block.
#ifndef METASTORE_CORE_WATCH_BATCHES_H_
#define METASTORE_CORE_WATCH_BATCHES_H_

#include <cstdint>
#include <span>
#include <vector>

#include "core/base/bytes.h"
#include "core/kv/spliced.h"

namespace metastore::watch {

enum class Batch : std::uint32_t { empty };

/// How much of `events` takes no more memory when a further stream sends them.
std::uint64_t shareable_bytes(const kv::Spliced& events);

class Batches {
 public:
  /// A place among the events of this turn.
  using Event = std::uint32_t;
  using Events = std::span<const Event>;

  /// An event, and its last use: add() turned the batch `before` into `after`.
  struct Offer {
    Event event = 0;
    Batch before = Batch::empty;
    Batch after = Batch::empty;
  };
  struct Totals {
    std::uint32_t revisions = 0;
    std::uint64_t bytes = 0;
  };

  Offer offer(kv::Spliced event, Revision revision);
  void add(Offer& offer, Batch& batch) {
    if (offer.after == Batch::empty || offer.before != batch) offer = {offer.event, batch, link(batch, offer.event)};
    batch = offer.after;
  }

  /// In the order in which they were added. The result is valid until the next call.
  Events events_of(Batch batch);
  /// Requires: the batch is not empty.
  Totals totals_of(Batch batch) const { return last_of(batch).totals; }
  const kv::Spliced& encoded(Event event) const { return events_[event]; }
  Revision revision_of(Event event) const { return revisions_[event]; }
  /// Both take at least one event from the front of `events`. A fragment ends before it reaches `bytes_max`.
  Events take_revision(Events& events) const;
  Events take_fragment(Events& events, std::uint64_t bytes_max) const;
  /// The size of all events.
  std::uint64_t bytes() const { return bytes_; }

  struct Joined {
    std::vector<Bytes> parts;
    std::uint64_t events_hash = 0;  ///< See Response.
  };
  /// Returns the head, then the events. They are joined into one block if they fit, except for their shared values. The
  /// next call shares that block if it has the same events.
  Joined join(Bytes head, Events events, std::uint64_t block_bytes_max);

  /// What join() has returned without a copy.
  std::uint64_t shared_bytes() const { return shared_bytes_; }

  /// Ends all batches.
  void clear();

 private:
  struct Link {
    Batch before;
    Event event;
    Totals totals;
  };
  const Link& last_of(Batch batch) const { return links_[static_cast<std::size_t>(batch) - 1]; }
  Batch link(Batch before, Event event);
  void make_block(Events events, std::uint64_t copied_bytes);
  /// Counts the events in shared_bytes().
  void share(const kv::Spliced& events, std::vector<Bytes>& parts);

  std::vector<kv::Spliced> events_;
  std::vector<Revision> revisions_;  ///< Of each event.
  std::uint64_t bytes_ = 0;
  std::uint64_t shared_bytes_ = 0;
  std::vector<Link> links_;  ///< Batch n ends with link n - 1.
  Batch listed_ = Batch::empty;
  std::vector<Event> listed_events_;
  std::vector<Event> joined_events_;
  kv::Spliced joined_;
  std::uint64_t joined_hash_ = 0;
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_BATCHES_H_
