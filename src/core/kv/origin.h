// Identifies the proposal of an entry that a follower forwarded to the leader. The follower recognizes its proposal by
// the origin when the entry is applied (laws 5 and 6). The origin follows the command or the configuration change, in
// fields that etcd's messages do not use, so that etcd's tools can read such entries. A change here changes the disk
// format.
#ifndef METASTORE_CORE_KV_ORIGIN_H_
#define METASTORE_CORE_KV_ORIGIN_H_

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"

namespace metastore::kv {

struct Origin {
  MemberId member;
  Incarnation incarnation;
  std::uint64_t sequence = 0;  ///< Increases with each proposal that this run forwards.
  RunId run_id;                ///< 0 if a stored entry lacks it.
  bool operator==(const Origin&) const = default;
};

/// `command` followed by its origin.
Bytes with_origin(BytesView command, const Origin& origin);
/// None if the leader itself proposed `entry`, or if it cannot be read.   Bounds: O(fields), whatever their size.
std::optional<Origin> origin_of(BytesView entry);
/// `message` followed by a run id alone.
Bytes with_run_id(BytesView message, RunId run_id);
/// A number for the run of `from` that has sent `message`, by the run id at its end. One at another place may come from
/// a client. All runs of a member without run ids have one number.
std::uint64_t sender_of(MemberId from, BytesView message);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_ORIGIN_H_
