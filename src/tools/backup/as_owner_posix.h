// Lets root's commands create a member's files as the member's user, so that the server can open them afterwards. It
// does nothing for other users, and never changes the owner of an existing file.
#ifndef METASTORE_TOOLS_BACKUP_AS_OWNER_POSIX_H_
#define METASTORE_TOOLS_BACKUP_AS_OWNER_POSIX_H_

#include <sys/types.h>

#include <optional>
#include <string>

namespace metastore::tools {

/// While it exists, this thread creates files as the owner of a data directory. A missing directory belongs to root,
/// unless the operator has named it and a service account owns its parent. So no person gets the data by accident.
class AsOwner {
 public:
  /// What root may still do where the owner may not, for example on a path through /var/lib/private.
  enum class Keeps { reading, reading_and_writing };

  AsOwner(const std::string& data_dir, Keeps keeps, bool is_named = true);
  ~AsOwner();
  AsOwner(const AsOwner&) = delete;
  AsOwner& operator=(const AsOwner&) = delete;

 private:
  std::optional<gid_t> former_group_;  ///< None if nothing was changed.
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_AS_OWNER_POSIX_H_
