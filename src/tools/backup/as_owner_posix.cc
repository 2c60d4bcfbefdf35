#include "tools/backup/as_owner_posix.h"

#include <linux/capability.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>

#include "storage/paths.h"

namespace metastore::tools {
namespace {

/// A change of the file system user turns off root's capabilities for files (capabilities(7)). If this fails, the
/// owner's permissions apply, and a denied access reports its own error.
void turn_on_capability(unsigned capability) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) return;
  sets[0].effective |= sets[0].permitted & (1U << capability);
  ::syscall(SYS_capset, &header, sets.data());
}

/// Whether the account has no login shell.
bool is_service_account(uid_t user) {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 16 << 10> texts{};
  const int error = ::getpwuid_r(user, &entry, texts.data(), texts.size(), &found);
  if (found != nullptr) {
    const std::filesystem::path shell = std::filesystem::path(entry.pw_shell).filename();
    return shell == "nologin" || shell == "false";
  }
  // The user of a container often has no entry. But neither has a person whose home is mounted into a container.
  struct stat working{};
  return (error == 0 || error == ENOENT) && ::stat(".", &working) == 0 && working.st_uid != user;
}

/// Sets `status` to that of the file whose owner gets the new files. Returns false if there is none.
bool find_owner(const std::string& data_dir, bool is_named, struct stat& status) {
  std::filesystem::path directory = std::filesystem::path(".") / data_dir;
  // The search begins inside, because root often owns the top of a volume.
  for (const auto& path : {directory / storage::identity_path, directory / "member", directory}) {
    if (::stat(path.c_str(), &status) == 0) return true;
  }
  if (!directory.has_filename()) directory = directory.parent_path();
  return is_named && ::stat(directory.parent_path().c_str(), &status) == 0 && is_service_account(status.st_uid);
}

}  // namespace

AsOwner::AsOwner(const std::string& data_dir, Keeps keeps, bool is_named) {
  struct stat status{};
  if (::geteuid() != 0 || !find_owner(data_dir, is_named, status) || status.st_uid == 0) return;
  // Unlike seteuid(2), these calls change only the access to files. Without the capability they do nothing.
  former_group_ = static_cast<gid_t>(::setfsgid(status.st_gid));
  ::setfsuid(status.st_uid);
  turn_on_capability(keeps == Keeps::reading ? CAP_DAC_READ_SEARCH : CAP_DAC_OVERRIDE);
}

AsOwner::~AsOwner() {
  if (!former_group_) return;
  ::setfsuid(0);
  ::setfsgid(*former_group_);
}

}  // namespace metastore::tools
