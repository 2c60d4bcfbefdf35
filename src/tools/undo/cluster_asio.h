// The running cluster, as `metastore undo` reads and writes it by gRPC. A call that fails for a passing reason is
// repeated at the next endpoint. A write is not, because a client may have deleted its key again meanwhile.
#ifndef METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
#define METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/ids.h"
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

/// Of a transaction. It has succeeded if both are empty.
struct Outcome {
  std::string refusal;
  std::string lost;  ///< Why it has no result.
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
  /// The oldest of these revisions that is not compacted, or else the last one. The user must be permitted to read
  /// `key`.
  Answer<Revision> oldest_readable(const std::string& key, Revisions among);
  /// Those that the user may learn.
  Answer<std::vector<MemberId>> member_ids();
  /// Continues `changes` up to the revision `last`. What is compacted, also meanwhile, becomes a gap.
  Step read_changes(const Selection& selection, Revision last, port::Logger& progress, Changes& changes);
  Answer<bool> has_lease(LeaseId lease);
  /// One transaction. A failure that fewer or other keys would meet too is an error.
  Answer<Outcome> write(std::span<const Write> writes);
  /// One transaction for each write, all under way at once. Returns whether each has succeeded. That is unknown after
  /// an error, because even the call that fills the store takes effect.
  Answer<std::vector<std::optional<bool>>> write_each(std::span<const Write> writes);
  /// The changes since the last response, once the writes that the cluster had accepted have their results.
  Answer<Changes> settle(const Difference& written, const Selection& selection, port::Logger& progress);

 private:
  /// Runs `send` once. After a passing failure, it sets `lost` and connects to the next endpoint.
  Status<server::CallFailure> send_once(const Attempt& send, std::string& lost);
  Status<server::CallFailure> check_version();
  /// Watches the span, or all keys if the endpoint cannot tell when a watch has all events.
  Status<server::CallFailure> search(const KeySpan& span, Revisions wanted, const Selection& selection,
                                     port::Logger& progress, Changes& changes, Revision& compacted);
  /// Returns early, with the revision in `compacted`, if it meets a compaction.
  Status<server::CallFailure> watch(const KeySpan& span, Revisions wanted, const Selection& selection,
                                    port::Logger& progress, Changes& changes, Revision& compacted);

  std::int64_t page_keys_;
  std::optional<bool> reports_progress_;  ///< Of this connection. None until it is known.
  MemberId responder_;                    ///< 0 if it is not known.
  Revision seen_;                         ///< All writes without a response come after it.
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
