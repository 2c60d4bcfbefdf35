#include "server/takeover/takeover_checks_posix.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "backup/file_swap.h"
#include "login/hashes_openssl.h"
#include "server/process/process_posix.h"
#include "server/takeover/own_certificates_openssl.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/posix/file_posix.h"
#include "storage/posix/path_slips_posix.h"
#include "storage/recovery.h"

namespace metastore::server {
namespace {

/// Linux tells this from 5.8 on. What it does not tell shows at the rename, which is then undone.
Status<std::string> check_renamable(const std::string& path) {
  struct statx status{};
  if (::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, 0, &status) != 0) return Done{};
  if ((status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) {
    return path +
           " is a mount point, and cannot be renamed; stop etcd, and move its contents to the disk of the data "
           "directory";
  }
  if ((status.stx_attributes & (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND)) == 0) return Done{};
  return path + " is immutable or append-only, and cannot be renamed; see chattr(1)";
}

Status<std::string> check_directory(const std::string& path) {
  TRY(check_writable(path + "/."));
  // The files of a conversion, the segments of the log, and the flight recorder's ring.
  constexpr unsigned files_min = 64;
  struct statvfs space{};
  // A file system without a limit reports no inodes at all.
  if (::statvfs(path.c_str(), &space) != 0 || space.f_files == 0 || space.f_favail >= files_min) return Done{};
  return "the disk of " + path + " has fewer than " + std::to_string(files_min) + " free inodes; make room";
}

/// As etcd 3.4 does it, with its default cost: bcrypt reads only the first 72 bytes.
std::string hash_clear_password(BytesView password, BytesView salt) {
  // No login here can match a password with a zero byte, and an empty hash matches none.
  if (password.contains('\0')) return "";
  return login::HashesOpenssl(Flags().bcrypt_cost).hash_password(std::string(password.substr(0, 72)), salt);
}

}  // namespace

Status<std::string> check_writable(const std::string& path) {
  for (std::filesystem::path at = path;; at = at.parent_path()) {
    if (::faccessat(AT_FDCWD, at.empty() ? "." : at.c_str(), W_OK, AT_EACCESS) == 0) return Done{};
    if (errno != ENOENT || !at.has_relative_path()) return storage::failed("write to", path).message();
  }
}

Status<std::string> check_new_directories(const Configuration& configuration) {
  std::vector<std::pair<std::string, std::string>> paths = {{"--archive-dir", configuration.member.tuning.archive_dir}};
  if (configuration.keeps_state) paths.emplace_back("--data-dir", configuration.data_dir);
  // A member that has its log in the data directory ignores --wal-dir.
  if (configuration.keeps_state && ::access((configuration.data_dir + "/member/wal").c_str(), F_OK) != 0)
    paths.emplace_back("--wal-dir", configuration.wal_dir);
  if (configuration.trace_bytes > 0) paths.emplace_back("--trace-dir", configuration.trace_dir);
  for (const std::string& file : configuration.log.files) {
    if (configuration.log.rotation) paths.emplace_back("--log-outputs", std::filesystem::path(file).parent_path());
  }
  for (const auto& [flag, path] : paths) {
    if (const auto status = storage::check_new_directory(path); !status) return flag + ": " + status.error().message();
  }
  return Done{};
}

Status<std::string> check_layout(const Configuration& configuration, storage::PosixFiles& files,
                                 bool has_log_elsewhere) {
  if (has_log_elsewhere) {
    return std::string(
        "it has a log in member/wal, which etcd ignores with --wal-dir; if etcd runs with that flag, move member/wal "
        "away, and otherwise leave out the flag");
  }
  for (const std::string& directory :
       {configuration.data_dir, files.full_path("member"), files.full_path(storage::wal_directory),
        files.full_path(storage::engine_directory), configuration.trace_bytes > 0 ? configuration.trace_dir : ""}) {
    TRY(directory.empty() ? Done{} : check_directory(directory));
  }
  if (files.exists(storage::wal_directory)) {
    const auto names = files.list(storage::wal_directory);
    if (!names) return names.error().message();
    for (const std::string& name : names.value()) {
      const std::string path = files.full_path(storage::path_in(storage::wal_directory, name));
      TRY(name.ends_with(".wal") ? check_renamable(path) : Done{});
    }
  }
  return check_renamable(files.full_path(backup::snap_path));
}

Status<std::string> check_installer(const Configuration& configuration) {
  // A path that cannot be resolved is judged as it was given.
  std::error_code error;
  const std::string given = (std::filesystem::absolute(configuration.data_dir, error) / "").lexically_normal();
  const std::string resolved = std::filesystem::weakly_canonical(given, error) / "";
  constexpr std::pair<std::string_view, std::string_view> layouts[] = {
      {"/server/db/etcd/", "RKE2 or k3s, which read member/snap/db, and would not start after a reboot"},
      {"/k0s/etcd/", "k0s, which would miss member/snap/db, and try to join the cluster again"},
      {"/var/etcd/data/new.etcd/", "Gardener, which would miss member/snap/db, and delete the directory"}};
  for (const auto& [end, owner] : layouts) {
    if (given.ends_with(end) || resolved.ends_with(end))
      return "this is the data directory of " + std::string(owner) + "; see docs/operating/migration.md#who-can-switch";
  }
  return Done{};
}

Status<std::string> check_certificates(const Configuration& configuration, std::vector<std::string>& notes) {
  for (const auto& [plan, urls] : {std::pair(&configuration.client_tls, &configuration.listen_client_urls),
                                   {&configuration.peer_tls, &configuration.listen_peer_urls}}) {
    if (std::ranges::none_of(*urls, &Url::is_encrypted)) continue;
    TRY(check_own_certificates(plan->settings, notes));
  }
  return Done{};
}

backup::EtcdSettings etcd_settings(const Configuration& configuration) {
  return {hash_clear_password, configuration.member.config.lease_ttl_seconds_min()};
}

std::string kept_files(const storage::PosixFiles& files, const std::string& suffix) {
  return files.full_path("member") + "/*" + suffix + " " + files.full_path(storage::wal_directory) + "/*" + suffix;
}

backup::ConversionOptions conversion_options(const Configuration& configuration, const storage::PosixFiles& files) {
  rlimit file_size{};
  ASSERT(::getrlimit(RLIMIT_FSIZE, &file_size) == 0);
  struct stat data{};
  struct stat log{};
  const bool has_log_disk = ::stat(files.full_path("member").c_str(), &data) == 0 &&
                            ::stat(files.full_path(storage::wal_directory).c_str(), &log) == 0 &&
                            data.st_dev != log.st_dev;
  return {etcd_settings(configuration),
          {configuration.member.config.limits, configuration.member.config.limits.memory_bytes_max, file_size.rlim_cur,
           storage::new_file_page_bytes(), has_log_disk},
          configuration.discards_v2_keys};
}

}  // namespace metastore::server
