// What `--version` prints: etcd's four lines in etcd's order, because scripts read the third word of the first one,
// then our own version and compiler.
#ifndef METASTORE_SERVER_PROCESS_BUILD_VERSION_H_
#define METASTORE_SERVER_PROCESS_BUILD_VERSION_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace metastore::server {

/// The label and the value of each line.
std::vector<std::pair<std::string_view, std::string>> version_fields();

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_BUILD_VERSION_H_
