// Encoded fields that refer to long records of the store instead of copying them. Lists and watch events take this
// form, so the event loop does not touch the large values that it sends.
#ifndef METASTORE_CORE_KV_SPLICED_H_
#define METASTORE_CORE_KV_SPLICED_H_

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/mvcc/record.h"

namespace metastore::kv {

struct Spliced {
  Bytes bytes;  ///< All but the shared messages.
  /// Long messages of the store, each with the size of the `bytes` before it.
  std::vector<std::pair<std::size_t, Bytes>> shared = {};
  std::uint64_t shared_bytes = 0;
  std::uint64_t shared_hash = 0;  ///< Made of the hashes that the store has of these messages.

  std::uint64_t size() const { return bytes.size() + shared_bytes; }
  /// Inserts the record's message at `offset` of `bytes`.   Requires, here and below: offsets rise.
  void share(std::size_t offset, mvcc::Record record);
  /// Inserts the shared messages of `other`, whose `bytes` lie at `offset`.
  void share(std::size_t offset, const Spliced& other);
  /// Slices of `bytes` and shared messages in turn.
  std::vector<Bytes> pieces() const;
  void append_pieces(std::vector<Bytes>& out) const;
  /// Covers all pieces, but does not read the shared ones. 0 if none is shared.
  std::uint64_t hash() const;
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_SPLICED_H_
