// The flags about log lines as settings, with etcd's checks. Files are opened later, where they are used.
#ifndef METASTORE_SERVER_FLAGS_LOG_FLAGS_H_
#define METASTORE_SERVER_FLAGS_LOG_FLAGS_H_

#include <cstdint>
#include <string>

#include "core/base/result.h"
#include "server/flags/flags.h"
#include "server/logging/log_plan.h"

namespace metastore::server {

/// Errors: a sentence that says what to change.
Result<LogPlan, std::string> log_plan_of(const Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_LOG_FLAGS_H_
