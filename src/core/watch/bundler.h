// Turns the batches of a stream's live watchers into a bundle: one response for each watcher and revision, in the order
// of the revisions. Events and headers are encoded once in a turn, and a response only copies them. Consecutive streams
// with the same watch ids and batches share one bundle.
#ifndef METASTORE_CORE_WATCH_BUNDLER_H_
#define METASTORE_CORE_WATCH_BUNDLER_H_

#include <cstdint>
#include <vector>

#include "core/kv/response.h"
#include "core/watch/batches.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

class Bundler {
 public:
  struct Recipient {
    std::int64_t watch_id = 0;
    Batch batch = Batch::empty;
    std::uint64_t fragment_bytes_max = 0;
    bool operator==(const Recipient&) const = default;
  };
  struct Bundle {
    Response response;
    std::uint64_t shared_bytes = 0;  ///< The part that takes no new memory.
  };

  explicit Bundler(Batches& batches) : batches_(batches) {}

  /// Adds a watcher to the next bundle. Returns an upper bound of the bytes that this adds.
  std::uint64_t add(const Recipient& recipient);
  /// Requires: a watcher was added, and `header` is the same until clear().
  Bundle take(RequestId stream, const kv::Header& header);
  /// Must accompany Batches::clear().
  void clear();

 private:
  struct Planned {
    Revision revision;
    std::uint32_t begin = 0;  ///< In `events_`.
    std::uint32_t end = 0;
    std::int64_t watch_id = 0;
    bool is_fragment = false;
    BytesView header;
    std::uint64_t bytes = 0;
  };

  BytesView header_of(Batches::Event event, const kv::Header& header);
  BundleShare plan(const Recipient& recipient, const kv::Header& header);
  kv::Spliced write() const;

  Batches& batches_;
  std::vector<Recipient> recipients_;
  std::vector<Bytes> headers_;  ///< By the event with which a response begins.
  std::vector<Batches::Event> events_;
  std::vector<Planned> planned_;
  std::vector<Recipient> last_recipients_;
  Bundle last_;
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_BUNDLER_H_
