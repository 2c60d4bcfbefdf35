// The flags of etcd 3.4 to 3.7 that member_flags.h lacks, and what happens if one is set, on the command line, as a
// variable or in a file. A flag that has a new name or has become a feature gate is obeyed. The start is refused if
// ignoring the flag would change the members, the place of the data or the allowed clients. Other flags get a warning.
#ifndef METASTORE_CLI_ABSENT_FLAGS_H_
#define METASTORE_CLI_ABSENT_FLAGS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace metastore::cli {

enum class Absence : std::uint8_t {
  ignored,
  bootstrap,  ///< Refused at a first start, and ignored once there is data.
  refused,
  renamed,  ///< It sets the flag `successor`.
  gate,     ///< It sets the feature gate `successor`.
};

struct AbsentFlag {
  std::string_view flag;
  std::string_view idle;  ///< The value that has no effect, like an empty one.
  Absence absence = Absence::ignored;
  std::string_view why;  ///< The reason of a refusal, as the second half of a sentence.
  bool is_boolean = false;
  std::string_view successor;
  std::string_view successor_value;  ///< If not empty, the successor gets this in place of "true".
};

std::span<const AbsentFlag> absent_flags();

/// An absent flag that was set.
struct AbsentSetting {
  const AbsentFlag* flag = nullptr;
  std::string spelled;  ///< "--discovery" or "ETCD_DISCOVERY".
  std::string value;

  bool asks_for_nothing() const;
  std::string refusal() const { return spelled + " is set, but " + std::string(flag->why); }
};

}  // namespace metastore::cli

#endif  // METASTORE_CLI_ABSENT_FLAGS_H_
