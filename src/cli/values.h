// The values of flags. etcd's flags take exactly what Go takes. Our own also take units for sizes, and days.
#ifndef METASTORE_CLI_VALUES_H_
#define METASTORE_CLI_VALUES_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"

namespace metastore::cli {

enum class ValueKind : std::uint8_t {
  boolean,        ///< Go's words: "true", "F", "1". The flag alone means true.
  number,         ///< Go's, without a sign: "16", "0x10", "020".
  integer,        ///< Go's, with a sign.
  decimal,        ///< A leading zero does not make it octal.
  size,           ///< A number, or what parse_size() takes.
  duration,       ///< Go's: "1h15m", "-1.5s", "0".
  period,         ///< A duration that may have days: "1d12h".
  seconds,        ///< A period, or seconds without a unit.
  text,           ///< The command checks it.
  optional_text,  ///< It may be left out.
  choice,         ///< One of the words in the flag's placeholder, "a|b".
  profile,        ///< One of Program::profiles.
};

/// The value as 64 bits: 0 or 1 for a boolean, nanoseconds for a time, and 0 for any text. Errors: Go's text.
Result<std::uint64_t, std::string_view> parse_value(ValueKind kind, std::string_view text);

std::optional<bool> parse_boolean(std::string_view text);
std::optional<Duration> parse_duration(std::string_view text);
/// A period that is not negative.
std::optional<Duration> parse_period(std::string_view text);
/// A number of bytes, with the units of Kubernetes: "512Mi" or "512MiB" is binary, "512M" or "512MB" is decimal.
std::optional<std::uint64_t> parse_size(std::string_view text);

}  // namespace metastore::cli

#endif  // METASTORE_CLI_VALUES_H_
