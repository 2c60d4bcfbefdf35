// Reads YAML, and so JSON, as a flat list of settings with their lines. The text may be UTF-8, or UTF-16 with a
// byte-order mark. It knows no flag. libyaml parses.
#ifndef METASTORE_SERVER_FLAGS_YAML_SETTINGS_H_
#define METASTORE_SERVER_FLAGS_YAML_SETTINGS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace metastore::server {

struct YamlSetting {
  std::string key;    ///< In lower case, behind the keys around it: "peer-transport-security.cert-file".
  std::string value;  ///< The items of a list are joined by commas.
  std::size_t line = 0;

  /// `what`, behind the line.
  std::string about(const std::string& what) const { return "line " + std::to_string(line) + ": " + what; }
};

/// Leaves out settings that are null or empty, but for the password file, which must not be empty.
/// Errors: a sentence that begins with the line.
Result<std::vector<YamlSetting>, std::string> yaml_settings(std::string_view text);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_YAML_SETTINGS_H_
