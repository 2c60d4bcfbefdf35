// The data directory when --data-dir is not given. etcd uses NAME.etcd, so its data or a volume for the data may be
// there. A member must never begin anew beside that directory, nor leave the data that it has in NAME.metastore.
#ifndef METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_
#define METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_

#include <string>

namespace metastore::server {

struct DefaultDirectory {
  std::string path;
  std::string passed_over;  ///< The other directory, if it exists.
};

/// It looks in the working directory, and creates nothing.
DefaultDirectory default_directory(const std::string& name);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_
