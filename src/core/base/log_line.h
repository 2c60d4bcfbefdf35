// Structured log lines of the core. They become lines of the member's log, of golden transcripts and of the simulator's
// report. A log line has no effect on decisions and is not part of the rolling hash.
#ifndef METASTORE_CORE_BASE_LOG_LINE_H_
#define METASTORE_CORE_BASE_LOG_LINE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/base/variant.h"

namespace metastore {

enum class LogLevel : std::uint8_t { debug, info, warn, error };

struct LogField {
  std::string_view key;  ///< A literal.
  Variant<std::uint64_t, std::int64_t, std::string> value;
  bool operator==(const LogField&) const = default;
};

/// Where in the code the line was written; filled in by the compiler. All sources compare equal, so it does not affect
/// comparisons.
struct LogSource {
  const char* file = __builtin_FILE();
  int line = __builtin_LINE();
  bool operator==(const LogSource&) const { return true; }
};

struct LogLine {
  LogLevel level = LogLevel::info;
  std::string_view message;  ///< A literal, with etcd's text where etcd logs the same fact.
  std::vector<LogField> fields;
  LogSource source = {};
  std::string sentence = {};  ///< Unless it is empty, it is logged in place of `message`, which has its fixed words.
  bool is_frequent = false;   ///< The member logs only a few lines with this `message`.
  bool operator==(const LogLine&) const = default;
};

/// As Go writes a duration below a minute, such as "1.5s" or "20.25ms".
std::string duration_field(Duration duration);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_LOG_LINE_H_
