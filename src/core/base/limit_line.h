// The log line for a call or a connection that a limit has refused or ended. Clients match on etcd's error texts, so
// often only the log can name the limit. Write one line for each refusal: the member counts them all, and logs few
// (server/logging/limit_log.h).
#ifndef METASTORE_CORE_BASE_LIMIT_LINE_H_
#define METASTORE_CORE_BASE_LIMIT_LINE_H_

#include <string_view>

#include "core/base/limits.h"
#include "core/base/log_line.h"

namespace metastore {

inline constexpr std::string_view limit_message = "a limit was reached";

/// Its first field is the limit's name. The caller may add others.
LogLine limit_line(Limit limit, LogSource source = {__builtin_FILE(), __builtin_LINE()});
/// The limit that such a line names. Null for any other line.
Limit limit_of(const LogLine& line);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_LIMIT_LINE_H_
