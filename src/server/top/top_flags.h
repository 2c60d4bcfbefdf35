// The command line of `metastore top`. Endpoints, certificates and users are given as to etcdctl, by flags or by
// variables ETCDCTL_*, so that it works wherever etcdctl does.
#ifndef METASTORE_SERVER_TOP_TOP_FLAGS_H_
#define METASTORE_SERVER_TOP_TOP_FLAGS_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/base/urls.h"
#include "net/tls/tls_settings.h"
#include "server/flags/flags.h"

namespace metastore::server {

struct TopCommand {
  std::vector<Url> endpoints;
  bool asks_cluster = false;  ///< Also the other members, at their advertised URLs.
  net::TlsSettings tls;
  std::string user;
  std::optional<std::string> password;  ///< None: it is to be asked for, if there is a user.
  std::string token;
  Duration dial_timeout;
  Duration command_timeout;
  bool writes_json = false;
  bool is_once = false;
  Duration interval;
  Duration window;
  std::uint64_t rows = 0;             ///< 0: as many as fit.
  std::optional<std::string> prefix;  ///< Its children are shown instead of the tables.
};

/// `arguments` are those behind "top".
Result<TopCommand, Exit> parse_top_command(std::span<const std::string_view> arguments,
                                           std::span<const std::string_view> environment);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TOP_TOP_FLAGS_H_
