// What `--version` prints: etcd's four lines in etcd's order, because scripts read the third word of the first one,
// then our own version and compiler.
#ifndef METASTORE_SERVER_PROCESS_BUILD_VERSION_H_
#define METASTORE_SERVER_PROCESS_BUILD_VERSION_H_

#include <string>

namespace metastore::server {

std::string version_text();

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_BUILD_VERSION_H_
