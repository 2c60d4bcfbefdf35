// The pages under /accounting/ (docs/reference/accounting.md), and the part of /metrics that names the heaviest clients
// and prefixes. They only read the replica, between two of its turns.
#ifndef METASTORE_SERVER_ACCOUNTING_PAGES_H_
#define METASTORE_SERVER_ACCOUNTING_PAGES_H_

#include <cstddef>
#include <optional>
#include <string>

#include "api/calls/call_table.h"
#include "core/auth/caller.h"
#include "core/base/time.h"
#include "core/host/port/member_facts.h"
#include "core/replica/replica.h"
#include "net/peer/peer_link.h"
#include "server/flags/setup.h"
#include "server/metrics/metrics.h"

namespace metastore::server {

struct AccountingSources {
  const Replica& replica;
  const net::PeerLink& peers;
  const api::CallTable& calls;
  std::size_t connections = 0;
  Instant now;
  WallTime wall_now;
  Instant serves_since;
  const Setup& setup;
  MetricsSources parts;
};

/// Replaces a simple token by its user. Unlike a request, this does not prolong the token.
auth::Caller identified(const Replica& replica, auth::Caller caller, Instant now);

/// Errors: those of a request that only root may make.
Result<std::string> accounting_page(const AccountingSources& sources, const port::AccountingQuery& query,
                                    const auth::Caller& caller);

std::string heaviest_metrics(const AccountingSources& sources, std::size_t limit);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_ACCOUNTING_PAGES_H_
