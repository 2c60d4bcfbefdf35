// What parse_typed_time() takes, for messages.
#ifndef METASTORE_TOOLS_TERMINAL_TIME_FORMS_H_
#define METASTORE_TOOLS_TERMINAL_TIME_FORMS_H_

#include <string_view>

namespace metastore::tools {

inline constexpr std::string_view time_forms =
    "a time such as now, '10 minutes ago', 2d, 14:05 or '2026-12-30 14:05 UTC'. In an hour that "
    "daylight saving time skips or repeats, or if $TZ names no installed zone, add the zone";

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_TIME_FORMS_H_
