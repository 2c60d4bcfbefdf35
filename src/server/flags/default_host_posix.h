// The address that etcd advertises in place of localhost. Source: GetDefaultHost in etcd's routes_linux.go, and
// rtnetlink(7).
#ifndef METASTORE_SERVER_FLAGS_DEFAULT_HOST_POSIX_H_
#define METASTORE_SERVER_FLAGS_DEFAULT_HOST_POSIX_H_

#include <string>

namespace metastore::server {

/// The source of the last default route in the main table, or else the first address of that route's interface. IPv4
/// comes before IPv6. Empty if there is none, or if the kernel does not tell.
std::string default_host();

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DEFAULT_HOST_POSIX_H_
