// The data directory when --data-dir is not given. etcd uses NAME.etcd, so its data or a volume for the data may be
// there. A member must never begin anew beside that directory, nor leave the data that it has in NAME.metastore.
// If both hold a member, only the operator knows which one is current.
#ifndef METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_
#define METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_

#include <string>

namespace metastore::server {

struct DefaultDirectory {
  std::string path;
  std::string passed_over;    ///< The other directory, if it exists.
  bool is_ambiguous = false;  ///< Both hold a member.
};

/// It looks in the working directory, and creates nothing.
DefaultDirectory default_directory(const std::string& name);
/// If `data_dir` is named like one default directory, and the other one beside it holds a member: that one. Else "".
std::string rival_directory(const std::string& data_dir);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_DEFAULT_DIRECTORY_POSIX_H_
