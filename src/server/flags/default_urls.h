// The URLs that a member gets if its flags leave them out. They decide its id and where clients look for it, so they
// must be those that etcd would choose. Source: UpdateDefaultClusterFromName in etcd's embed/config.go.
#ifndef METASTORE_SERVER_FLAGS_DEFAULT_URLS_H_
#define METASTORE_SERVER_FLAGS_DEFAULT_URLS_H_

#include <string>

#include "server/flags/flags.h"

namespace metastore::server {

/// Returns the IP address of the machine's default route, or "". It is called only if the address is needed.
using DefaultHost = std::string (*)();

/// `default_host` may be null.
void set_default_urls(Flags& flags, DefaultHost default_host);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DEFAULT_URLS_H_
