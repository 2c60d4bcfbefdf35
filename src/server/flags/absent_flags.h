// The flags of etcd 3.7 that this build lacks, and what happens if one is set, on the command line or as a variable.
// The start is refused if ignoring the flag would change who is in the cluster, where data is kept or who may connect.
// Otherwise the member serves and logs a warning. Flags that exist are in flags.h.
#ifndef METASTORE_SERVER_FLAGS_ABSENT_FLAGS_H_
#define METASTORE_SERVER_FLAGS_ABSENT_FLAGS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace metastore::server {

enum class Absence : std::uint8_t {
  ignored,
  bootstrap,  ///< Refused at a first start, and ignored once there is data.
};

struct AbsentFlag {
  std::string_view flag;
  std::string_view idle;  ///< The value that has no effect, like an empty one.
  Absence absence = Absence::ignored;
  std::string_view why;  ///< The reason of a refusal, as the second half of a sentence.
  bool is_boolean = false;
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

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_ABSENT_FLAGS_H_
