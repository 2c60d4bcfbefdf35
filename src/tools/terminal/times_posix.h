// Reads times as people type them. The local time zone comes from $TZ or /etc/localtime.
#ifndef METASTORE_TOOLS_TERMINAL_TIMES_POSIX_H_
#define METASTORE_TOOLS_TERMINAL_TIMES_POSIX_H_

#include <optional>
#include <string>
#include <string_view>

#include "core/base/time.h"

namespace metastore::tools {

WallTime wall_clock();

/// Reads RFC 3339, `now`, `10 minutes ago`, `2d`, `14:05`, `yesterday 14:05` and `2026-12-30 14:05 UTC`. A time without
/// a zone is local, and one without a date is the last such time. None for a local time that a change of the clocks has
/// skipped or repeated, or whose zone cannot be loaded.
std::optional<WallTime> parse_typed_time(std::string_view text, WallTime now);
/// "2026-12-30 15:05:00 +01:00"
std::string local_time_text(WallTime time);
/// How --from and --to were understood: "from 2026-12-30 15:05:00 +01:00 to ...". An empty end is left out.
std::string period_text(const std::string& from, const std::string& to);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_TIMES_POSIX_H_
