// The running cluster, as `metastore undo` reads and writes it by gRPC. A call that fails for a passing reason is
// repeated at the next endpoint. That is safe for writes too, because each compares the revisions of its keys.
#ifndef METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
#define METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/client/blocking_client_asio.h"
#include "tools/client/client_networks_asio.h"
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

class Cluster {
 public:
  /// `settings` has its password, if it has a user.
  explicit Cluster(ClientSettings settings);

  /// Reads the certificates. The first call connects.
  Step open();
  /// The user must be permitted to read `key`.
  Answer<Revision> current_revision(const std::string& key);
  /// Revision 0 is the current one.
  Answer<Page> read(const KeySpan& span, Revision revision);
  Answer<std::optional<KeyState>> get(const std::string& key);
  Answer<bool> may_read(const KeySpan& span);
  /// Continues `changes` up to the revision `last`. What is compacted, also meanwhile, becomes a gap.
  Step read_changes(const Selection& selection, Revision last, port::Logger& progress, Changes& changes);
  void pause(Duration time) { server::run_for(networks_.loop(), time); }
  Answer<bool> has_lease(LeaseId lease);
  /// One transaction. Returns why it was refused, if fewer or other keys might succeed. Other failures are errors.
  Answer<std::optional<std::string>> write(std::span<const Write> writes);

 private:
  using Attempt = std::function<Status<server::CallFailure>()>;

  Status<server::CallFailure> connect();
  Status<server::CallFailure> sign_in();
  Status<server::CallFailure> check_version();
  /// Runs `attempt` with a connection until it succeeds, fails for good, or has failed too often.
  Status<server::CallFailure> retry(const Attempt& attempt);
  template <typename Request, typename Response>
  Status<server::CallFailure> call(const std::string& method, const Request& request, Response& response);
  /// Returns early, with the revision in `compacted`, if it meets a compaction.
  Status<server::CallFailure> watch(const KeySpan& span, Revisions wanted, const Selection& selection,
                                    port::Logger& progress, Changes& changes, Revision& compacted);
  std::string sentence(const server::CallFailure& failure) const;

  ClientSettings settings_;
  ClientNetworks networks_;
  std::size_t endpoint_ = 0;
  std::unique_ptr<server::BlockingClient> client_;  ///< Null without a connection.
  bool has_answered_ = false;
  std::int64_t page_keys_;
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_CLUSTER_ASIO_H_
