// A member's command line and environment as typed values (etcd: Flags). The flags are the rows of cli/member_flags.h.
// This file only holds their values; configuration.h checks how they fit together.
#ifndef METASTORE_SERVER_FLAGS_FLAGS_H_
#define METASTORE_SERVER_FLAGS_FLAGS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/absent_flags.h"
#include "cli/arguments.h"
#include "cli/member_flags.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace metastore::server {

using cli::bad_configuration;
using cli::Exit;

/// The type of a field, by its cli::ValueKind.
struct FlagTypes {
  using text = std::string;
  using boolean = bool;
  using number = std::uint64_t;
  using integer = std::int64_t;
  using size = std::uint64_t;
  using duration = Duration;
  using period = Duration;
};

/// Empty if the value has the flag's type, else Go's error text.
using Complaint = std::string_view;

/// One flag, variable or key, as the user has written it.
struct Setting {
  std::string_view flag;  ///< The flag that it sets, or was meant to set.
  std::string value;
  std::string spelled;    ///< "--name", "ETCD_NAME" or "a.yml, line 1: name".
  std::string fate = {};  ///< Why it is dropped, such as "is unknown". Empty: the flag has this value.
};

struct Flags {
  Flags();
  /// Requires: `row` is one of cli::member_flags().
  Complaint set(const cli::FlagRow& row, std::string_view text);
  /// Like set(), for a setting of the user. It shadows an earlier setting of the flag.
  Complaint take(const cli::FlagRow& row, const std::string& text, const std::string& spelled);

#define METASTORE_FLAG_FIELD(kind, field, ...) FlagTypes::kind field;
  METASTORE_FLAGS(METASTORE_FLAG_FIELD)
#undef METASTORE_FLAG_FIELD

  std::set<std::string_view> given;               ///< Flags that the user has set.
  std::vector<cli::AbsentSetting> absent;         ///< Absent flags that were set. Of repetitions only the last is here.
  std::vector<std::string> warnings;              ///< To be logged: what was ignored.
  std::vector<Setting> settings;                  ///< Including the dropped ones, which dropped_settings.h judges.
  std::map<std::string_view, std::size_t> lines;  ///< Where --config-file sets a flag.
};

/// The parts of a comma-separated list, without empty ones.
std::vector<std::string> list_of(std::string_view text);

/// `environment` as in environ(7). The command line takes precedence over it. Of repeated flags the last one counts.
Result<Flags, Exit> read_flags(const cli::Arguments& arguments, std::span<const std::string_view> environment);
/// The same for words that are not parsed yet.
Result<Flags, Exit> parse_flags(std::span<const std::string_view> words, std::span<const std::string_view> environment);

/// A refused start also prints the warnings, because a misspelled name often is its cause.
Exit after_warnings(const std::vector<std::string>& warnings, Exit exit);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_FLAGS_H_
