// The events of one large revision for one watcher. They are one message, or fragments, and gRPC sends the length of a
// message first, as do HTTP's chunks and WebSocket's frames. So a first pass notes their places and sizes, and a second
// one encodes them as the client reads them.
#ifndef METASTORE_CORE_WATCH_LARGE_EVENTS_H_
#define METASTORE_CORE_WATCH_LARGE_EVENTS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

class LargeEvents {
 public:
  LargeEvents() = default;
  /// A fragment ends before its events reach `fragment_bytes_max`.
  LargeEvents(const Watcher& watcher, Revision revision, bool has_previous, std::uint64_t fragment_bytes_max);

  RequestId stream() const { return stream_; }
  std::int64_t watch_id() const { return watch_id_; }
  std::uint64_t size() const { return size_; }

  /// The first pass: the next event is change number `sub` of the revision.
  void add(std::int64_t sub, std::uint64_t event_bytes, std::uint64_t text_bytes);
  /// Ends the first pass. All messages get this header.
  void seal(const kv::Header& header, Revision revision);

  /// The next part, with about `bytes_max` bytes.   Requires: sealed and not finished. The records are pinned,
  /// and none of ahead() is missing.
  Response read(const mvcc::Store& store, std::uint64_t bytes_max);
  /// The records of that part.
  std::vector<mvcc::Record> ahead(const mvcc::Store& store, std::uint64_t bytes_max) const;
  bool is_finished() const { return next_span_ == spans_.size(); }

 private:
  /// Consecutive changes. Each operation of a request makes one at most, because it changes keys in their order.
  struct Span {
    std::int64_t begin = 0;
    std::int64_t end = 0;
    METASTORE_FIELDS(begin, end);
  };

  /// Each record with its previous one, if that is sent.
  using Events = std::vector<std::pair<mvcc::Record, mvcc::Record>>;
  Events next_events(const mvcc::Store& store, std::uint64_t bytes_max) const;

  RequestId stream_;
  std::int64_t watch_id_ = 0;
  Revision revision_;
  bool has_previous_ = false;
  std::uint64_t fragment_bytes_max_ = 0;
  std::uint64_t size_ = 0;
  std::vector<Span> spans_;
  std::vector<std::uint64_t> fragments_;  ///< The bytes of the events of each message.
  std::vector<std::uint64_t> texts_;      ///< The same as JSON.
  kv::Header header_;
  Revision current_;  ///< Of the header.
  std::size_t next_span_ = 0;
  std::size_t next_fragment_ = 0;
  std::uint64_t bytes_left_ = 0;  ///< Of the message under way.
  METASTORE_FIELDS(stream_, watch_id_, revision_, has_previous_, fragment_bytes_max_, size_, spans_, fragments_,
                   header_, current_, next_span_, next_fragment_, bytes_left_, texts_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_LARGE_EVENTS_H_
