// The file of --config-file as flags. Its keys are the names of flags, and etcd's sections for TLS, sockets and
// discovery (etcd: Flags). It replaces the command line and the environment.
#ifndef METASTORE_SERVER_FLAGS_CONFIG_FILE_H_
#define METASTORE_SERVER_FLAGS_CONFIG_FILE_H_

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "server/flags/flags.h"

namespace metastore::server {

/// `text`: the contents of `typed.config_file`. The other flags of `typed` are dropped, except root's password.
Result<Flags, Exit> flags_of_file(const Flags& typed, std::string_view text);

/// Adds to `sentence` the lines of the file that set the flags which it names.
std::string with_lines(std::string sentence, const Flags& flags);

/// The key that sets this flag in a file, with its section if etcd has one.
std::string key_of_flag(std::string_view flag);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_CONFIG_FILE_H_
