// The rule for settings that have no effect, on the command line, in the environment and in the file. Most of them
// only get a warning. The start is refused if one leaves a port less guarded than asked, or the data elsewhere. Such a
// setting is never obeyed instead, because a restart would then miss its data. Variables of other programs must never
// prevent a start, so a name must resemble a flag as a whole.
#ifndef METASTORE_SERVER_FLAGS_DROPPED_SETTINGS_H_
#define METASTORE_SERVER_FLAGS_DROPPED_SETTINGS_H_

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "server/flags/configuration.h"
#include "server/flags/flags.h"

namespace metastore::server {

inline constexpr std::string_view password_flag = "initial-root-password-file";

/// Whether `typed` is `name` with a few typing errors at most. Case and punctuation do not count.
bool is_near(std::string_view typed, std::string_view name);

/// The flag for a port or for the data that an unknown name was meant to set; empty if there is none.
/// `name`: a variable without its prefix, or a key with its sections.
std::string_view meant_flag(std::string_view name);

/// Errors: a sentence that names the setting and the remedy. A dropped password refuses only a new cluster, so its
/// sentence goes to `configuration.new_cluster_mistake`.
Status<std::string> check_dropped_settings(const Flags& flags, Configuration& configuration);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DROPPED_SETTINGS_H_
