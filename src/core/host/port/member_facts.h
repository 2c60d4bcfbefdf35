// Facts about the member for the gateway, such as its versions and alarms. They come from the member's own objects, so
// the gateway need not send a request to the replica.
#ifndef METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_
#define METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/memory.h"
#include "core/base/result.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/host/port/credentials.h"
#include "core/host/port/waits.h"

namespace metastore::port {

/// For /version, each like "3.7.1". The cluster and storage versions are empty until they are decided.
struct Versions {
  std::string server;
  std::string cluster;
  std::string storage;
};

/// A request under /accounting/.
struct AccountingQuery {
  enum class Page : std::uint8_t { cluster, keys, leases, top, rates, setup, user };
  Page page = Page::cluster;
  std::string prefix = {};
  std::string from = {};
  bool is_by_key = false;
  std::int64_t first_lease = INT64_MIN;
  std::size_t limit = 0;
  Duration window = {};
};

class MemberFacts {
 public:
  virtual ~MemberFacts() = default;
  virtual bool has_leader() const = 0;
  /// Without a leader: until when a call that requires one waits for it. `deadline` is the call's.
  virtual Instant awaits_leader_until(Instant deadline) const = 0;
  virtual const Memory& memory() const = 0;
  virtual bool is_learner() const = 0;
  /// Whether the client port answers.
  virtual bool has_started() const { return true; }
  virtual bool sends_clients_away() const { return false; }
  /// For a rolling update: whether this member has just started, and lacks the connections to a voter that may be up.
  virtual bool awaits_peers() const { return false; }
  /// The names of the alarms raised on any member: "NOSPACE", "CORRUPT".
  virtual std::vector<std::string> alarms() const = 0;
  virtual Versions versions() const = 0;
  /// In hexadecimal.
  virtual std::string cluster_id() const = 0;
  /// The page /members, as JSON.
  virtual std::string members() const = 0;
  /// All metrics in Prometheus's text format.
  virtual std::string metrics() const = 0;
  /// The page /debug/vars, as JSON.
  virtual std::string debug_variables() const = 0;
  /// The page as JSON, or why this member's own users and roles deny it.
  virtual Result<std::string> accounting(const AccountingQuery& query, const Credentials& credentials) const = 0;
  /// The user of the token. Empty if this member does not know it.
  virtual std::string user_of(const Credentials& credentials) const = 0;
  /// Why the last Defragment has failed.
  virtual std::string defragment_failure() const { return {}; }
  /// Of a call that ends now.
  virtual Waits waits(Awaited awaited, Instant began, Instant now) const = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_
