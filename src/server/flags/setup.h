// What /accounting/setup tells `metastore doctor` of a member's flags. It has no path, key, token or password.
#ifndef METASTORE_SERVER_FLAGS_SETUP_H_
#define METASTORE_SERVER_FLAGS_SETUP_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/urls.h"

namespace metastore::server {

struct Configuration;
struct Flags;

struct Setup {
  struct Port {
    std::string_view use;  ///< "client" or "peer".
    Url url;
    bool demands_certificate = false;
  };

  /// The flags that should be equal on all members. Equal meanings have equal texts.
  std::vector<std::pair<std::string_view, std::string>> settings;
  std::vector<Port> ports;
  bool has_memory_limit = false;  ///< By the flag or by a cgroup.
  bool has_own_token = false;
  bool is_durable = true;
  bool forces_new_cluster = false;
  bool serves_any_origin = false;  ///< --cors has "*", and the gateway is on.
  // examine_files() sets these.
  bool has_archive_in_data = false;
  bool admits_clients_as_peers = false;
};

Setup setup_of(const Flags& flags, const Configuration& configuration, bool has_cgroup_limit);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_SETUP_H_
