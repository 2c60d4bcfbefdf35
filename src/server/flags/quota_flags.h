// Reads the rules of --prefix-quotas, such as "/registry/*/=25%,/jobs/=1GiB,/jobs/=100000keys". A prefix is in the
// notation of keys, so that it can have any byte.
#ifndef METASTORE_SERVER_FLAGS_QUOTA_FLAGS_H_
#define METASTORE_SERVER_FLAGS_QUOTA_FLAGS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/mvcc/quota_rule.h"

namespace metastore::server {

/// A percentage is of `backend_bytes`, which is negative if the store has no quota.
Result<std::vector<mvcc::QuotaRule>, std::string> parse_prefix_quotas(std::string_view list, std::int64_t backend_bytes,
                                                                      std::vector<std::string>& warnings);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_QUOTA_FLAGS_H_
