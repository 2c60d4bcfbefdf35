// The running cluster, as `metastore undo` reads and writes it by gRPC. A call that fails for a passing reason is
// repeated at the next endpoint. That is safe for writes too, because each compares the revisions of its keys.
#ifndef METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
#define METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/client/cluster_client_asio.h"
#include "tools/undo/changes.h"
#include "tools/undo/plan.h"
#include "tools/undo/selection.h"

namespace metastore::tools::undo {

/// A value, or a sentence for the user.
template <typename Value>
using Answer = Result<Value, std::string>;
using Step = Status<std::string>;

/// The first keys of a span, in their order. It is empty only if the span is.
struct Page {
  std::vector<KeyState> keys;
  bool has_more = false;
  std::uint64_t count = 0;  ///< The keys of the whole span.
};

/// One put or deletion of a plan.
struct Write {
  const Difference& difference;
  std::string value;
  LeaseId lease;  ///< For a key that comes back. A changed key keeps the lease that it has.
};

class Cluster : public ClusterClient {
 public:
  /// `settings` has its password, if it has a user.
  explicit Cluster(ClientSettings settings);

  /// The user must be permitted to read `key`.
  Answer<Revision> current_revision(const std::string& key);
  /// Revision 0 is the current one.
  Answer<Page> read(const KeySpan& span, Revision revision);
  Answer<std::optional<KeyState>> get(const std::string& key, Revision revision = {});
  Answer<bool> may_read(const KeySpan& span);
  /// Continues `changes` up to the revision `last`. What is compacted, also meanwhile, becomes a gap.
  Step read_changes(const Selection& selection, Revision last, port::Logger& progress, Changes& changes);
  Answer<bool> has_lease(LeaseId lease);
  /// One transaction. Returns why it was refused, if fewer or other keys might succeed. Other failures are errors.
  Answer<std::optional<std::string>> write(std::span<const Write> writes);
  /// Whether the member is MetaStore without --prefix-quotas. Those judge a write before the earlier ones are applied,
  /// so a window would pass them. etcd reorders concurrent calls, so most of a window would fail.
  bool takes_windows();
  /// One transaction for each write, all under way at once. Returns whether each has succeeded. That is unknown after
  /// an error, because even the call that fills the store takes effect.
  Answer<std::vector<std::optional<bool>>> write_each(std::span<const Write> writes);

 private:
  Status<server::CallFailure> check_version();
  /// Returns early, with the revision in `compacted`, if it meets a compaction.
  Status<server::CallFailure> watch(const KeySpan& span, Revisions wanted, const Selection& selection,
                                    port::Logger& progress, Changes& changes, Revision& compacted);

  std::int64_t page_keys_;
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
