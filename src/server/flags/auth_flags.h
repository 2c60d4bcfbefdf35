// The flags about logins as settings, with etcd's checks. Keys are read later, where they are used.
#ifndef METASTORE_SERVER_FLAGS_AUTH_FLAGS_H_
#define METASTORE_SERVER_FLAGS_AUTH_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "server/flags/flags.h"

namespace metastore::server {

struct JwtPlan {
  std::string sign_method;
  std::string public_key_file;
  std::string private_key_file;
};

struct AuthPlan {
  std::optional<JwtPlan> jwt;  ///< None: simple tokens.
  Duration token_ttl = Duration::seconds(300);
  std::uint64_t bcrypt_cost = 10;
  std::string root_password_file;
};

/// The password in such a file, without a byte order mark, line ends and blank lines. Errors: a clause about the file.
Status<std::string> read_password(std::string_view saved, std::string& password);
/// Whether it has an invisible character, or a space that is not ASCII's. A person who reads it would not type those.
bool has_hidden_characters(std::string_view password);

/// Adds to `warnings` what it ignores. Errors: a sentence that says what to change.
Result<AuthPlan, std::string> auth_of(const Flags& flags, std::vector<std::string>& warnings);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_AUTH_FLAGS_H_
