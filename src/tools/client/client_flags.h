// The command line of a command that is a client of running members. Endpoints, certificates and users are given as to
// etcdctl, by flags or by variables ETCDCTL_*, so that the command works wherever etcdctl does.
#ifndef METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_
#define METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_

#include <optional>
#include <string>
#include <vector>

#include "cli/arguments.h"
#include "core/base/time.h"
#include "core/base/urls.h"
#include "net/tls/tls_settings.h"

namespace metastore::tools {

struct ClientSettings {
  std::vector<Url> endpoints;
  net::TlsSettings tls;
  std::string user;
  std::optional<std::string> password;  ///< None: it is still to be read, if there is a user.
  std::string password_file;            ///< It has the password, unless that is given.
  std::string token;
  Duration dial_timeout;
  Duration command_timeout;
};

/// Notes mistakes in `flags`.
ClientSettings client_settings(cli::Arguments& flags);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_CLIENT_FLAGS_H_
