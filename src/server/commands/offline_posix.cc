#include "server/commands/offline_posix.h"

#include <cstdio>

#include "login/hashes_openssl.h"
#include "storage/wal_segment.h"

namespace metastore::server {
namespace {

/// As etcd 3.4 does it, with its default cost: bcrypt reads only the first 72 bytes.
std::string hash_clear_password(BytesView password, BytesView salt) {
  // No login here can match a password with a zero byte, and an empty hash matches none.
  if (password.find('\0') != BytesView::npos) return "";
  return login::HashesOpenssl(Flags().bcrypt_cost).hash_password(std::string(password.substr(0, 72)), salt);
}

}  // namespace

void ProgressLines::log(const std::vector<LogLine>& lines) {
  const auto now = std::chrono::steady_clock::now();
  if (now < shown_at_ + std::chrono::seconds(2)) return;
  shown_at_ = now;
  const std::string percent = std::to_string(get_as<std::uint64_t>(lines.back().fields.front().value));
  std::fputs((std::string(lines.back().message) + ": " + percent + "%\n").c_str(), stderr);
}

backup::EtcdSettings etcd_settings(const Configuration& configuration) {
  return {hash_clear_password, configuration.member.config.lease_ttl_seconds_min()};
}

std::string kept_files(const storage::PosixFiles& files, const std::string& suffix) {
  return files.full_path("member") + "/*" + suffix + " " + files.full_path(storage::wal_directory) + "/*" + suffix;
}

}  // namespace metastore::server
