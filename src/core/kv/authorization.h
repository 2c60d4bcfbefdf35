// The one place that decides whether a caller may make a request (etcd: Users and roles). A request is first flattened
// into what it demands: a rank, and access to keys. Both branches of a transaction count, so the verdict never depends
// on values. A kind of request that is not listed here is for root only.
#ifndef METASTORE_CORE_KV_AUTHORIZATION_H_
#define METASTORE_CORE_KV_AUTHORIZATION_H_

#include <optional>

#include "core/auth/accounts.h"
#include "core/auth/caller.h"
#include "core/base/error.h"
#include "core/kv/command.h"
#include "core/kv/request.h"
#include "core/lease/lessor.h"

namespace metastore::kv {

/// Why the request is denied; none if it is permitted. A token that was not looked up counts as a bad one.
std::optional<ErrorCode> denial(const auth::Accounts& accounts, const lease::Lessor& lessor, const auth::Caller& caller,
                                const Request::Body& request);
std::optional<ErrorCode> denial(const auth::Accounts& accounts, const lease::Lessor& lessor, const Command& command,
                                auth::EmptyStart rule = auth::EmptyStart::permits_range);

/// Whether a caller that was permitted earlier may read the range now. Its proof stays good until its password changes.
/// Requires: authentication is enabled.
bool may_still_read(const auth::Accounts& accounts, const auth::Caller& caller, mvcc::KeyRange range);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_AUTHORIZATION_H_
