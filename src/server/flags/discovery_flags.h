// The flags of discovery as settings, with etcd's checks. Discovery finds the members of a new cluster in place of
// --initial-cluster: in DNS, or in another cluster where they register under a token.
#ifndef METASTORE_SERVER_FLAGS_DISCOVERY_FLAGS_H_
#define METASTORE_SERVER_FLAGS_DISCOVERY_FLAGS_H_

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/base/urls.h"
#include "net/tls/tls_settings.h"

namespace metastore::server {

struct Flags;

struct DiscoveryPlan {
  std::string domain;          ///< Of the SRV records. Empty: no discovery by DNS.
  std::string service_suffix;  ///< Empty, or a hyphen and --discovery-srv-name.
  std::string token;           ///< Empty: no discovery by token.
  std::vector<Url> endpoints;
  net::TlsSettings tls;
  std::string user;
  std::string password;
  Duration dial_timeout;
  Duration request_timeout;
  Duration keepalive_time;
  Duration keepalive_timeout;

  bool is_wanted() const { return !domain.empty() || !token.empty(); }
};

/// Errors: a sentence that says what to change.
Result<DiscoveryPlan, std::string> discovery_plan_of(const Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DISCOVERY_FLAGS_H_
