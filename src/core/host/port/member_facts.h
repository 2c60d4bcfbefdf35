// Facts about the member for the gateway, such as its versions and alarms. They come from the member's own objects, so
// the gateway need not send a request to the replica.
#ifndef METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_
#define METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_

#include <string>
#include <vector>

#include "core/base/time.h"

namespace metastore::port {

/// For /version, each like "3.7.1". The cluster and storage versions are empty until they are decided.
struct Versions {
  std::string server;
  std::string cluster;
  std::string storage;
};

class MemberFacts {
 public:
  virtual ~MemberFacts() = default;
  virtual bool has_leader() const = 0;
  /// Without a leader: until when a call that requires one waits for it. `deadline` is the call's.
  virtual Instant awaits_leader_until(Instant deadline) const = 0;
  virtual bool is_learner() const = 0;
  /// Whether so many changes wait for the engine that large writes should wait too, before they must be refused.
  virtual bool is_engine_behind() const = 0;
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
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_MEMBER_FACTS_H_
