#include "server/logging/log_file_posix.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <map>
#include <system_error>

#include "storage/disk_reserve.h"

namespace metastore::server {
namespace {

namespace fs = std::filesystem;

constexpr const char* backup_time_format = "%Y-%m-%dT%H-%M-%S";
constexpr std::int64_t rotation_retry_nanoseconds = 60'000'000'000;

std::string cannot(const std::string& what, const std::string& path) {
  return "cannot " + what + " " + path + ": " + std::generic_category().message(errno);
}

std::string backup_path(fs::path path, std::int64_t milliseconds, const LogRotation& rotation) {
  const std::time_t seconds = milliseconds / 1'000;
  std::tm parts{};
  (rotation.uses_local_time ? ::localtime_r : ::gmtime_r)(&seconds, &parts);
  std::array<char, 32> text{};
  std::strftime(text.data(), text.size(), backup_time_format, &parts);
  const std::string fraction = std::to_string(1'000 + milliseconds % 1'000).substr(1);
  return path.replace_filename(path.stem().string() + "-" + text.data() + "." + fraction + path.extension().string());
}

/// The time in `name`, if it is a backup of `path`.
std::optional<std::time_t> backup_time(const fs::path& path, const std::string& name, const LogRotation& rotation) {
  const std::string prefix = path.stem().string() + "-";
  std::tm parts{};
  parts.tm_isdst = -1;
  const char* end =
      name.starts_with(prefix) ? ::strptime(name.c_str() + prefix.size(), backup_time_format, &parts) : nullptr;
  const std::string_view rest = end == nullptr ? "" : end;
  if (rest.size() < 4 || rest[0] != '.' || rest.find_first_not_of("0123456789", 1) < 4) return std::nullopt;
  const std::string extension = path.extension();
  if (rest.substr(4) != extension && rest.substr(4) != extension + ".gz") return std::nullopt;
  return rotation.uses_local_time ? std::mktime(&parts) : ::timegm(&parts);
}

/// Replaces `path` by `path`.gz. After an interruption or a failure, `path` stays.
Status<std::string> compress_backup(const std::string& path, const std::atomic<bool>& is_interrupted) {
  std::error_code unknown;  // Opening the file reports it.
  const fs::space_info disk = fs::space(path, unknown);
  const std::uintmax_t bytes = fs::file_size(path, unknown);
  if (!unknown && disk.capacity > 0 && !storage::can_borrow(disk.available, bytes))
    return "cannot compress " + path + ": its disk is nearly full";
  const std::string packed = path + ".gz";
  const int in = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (in < 0) return cannot("read", path);
  struct stat status{};
  const mode_t mode = ::fstat(in, &status) == 0 ? status.st_mode & 0777 : 0600;
  const gzFile out = ::gzdopen(::open(packed.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode), "wb");
  std::array<char, 16'384> buffer;
  ssize_t size = -1;
  while (out != nullptr && !is_interrupted && (size = ::read(in, buffer.data(), buffer.size())) > 0) {
    if (::gzwrite(out, buffer.data(), static_cast<unsigned>(size)) == 0) break;
  }
  const bool is_complete = ::gzclose(out) == Z_OK && size == 0;
  std::string failure = cannot("compress", path);
  ::close(in);
  const bool is_removed = ::unlink((is_complete ? path : packed).c_str()) == 0;
  if (!is_complete && !is_interrupted) return failure;
  if (is_complete && !is_removed) return cannot("remove", path);
  return Done{};
}

/// Removes the backups that are too many or too old, and compresses the others. Returns what failed.
std::string tidy_backups(const fs::path& path, const LogRotation& rotation, WallTime now,
                         const std::atomic<bool>& is_interrupted) {
  std::error_code error;
  std::map<std::string, std::time_t> backups;  // By their paths without .gz: the oldest comes first.
  for (fs::directory_iterator entry(path.parent_path() / ".", error); !error && entry != fs::directory_iterator();
       entry.increment(error)) {
    fs::path backup = entry->path();
    const auto made = backup_time(path, backup.filename(), rotation);
    if (made) backups[backup.extension() == ".gz" ? backup.replace_extension() : backup] = *made;
  }
  if (error) return "cannot list the backups of " + path.string() + ": " + error.message();
  const std::int64_t oldest =
      now.unix_nanoseconds / 1'000'000'000 - static_cast<std::int64_t>(rotation.days_max) * 86'400;
  std::size_t left = backups.size();
  for (const auto& [backup, made] : backups) {
    if ((rotation.backups_max > 0 && left > rotation.backups_max) || (rotation.days_max > 0 && made < oldest)) {
      for (const std::string& form : {backup, backup + ".gz"}) {
        if (::unlink(form.c_str()) != 0 && errno != ENOENT) return cannot("remove", form);
      }
    } else if (rotation.compresses && !is_interrupted && fs::exists(backup, error)) {
      TRY(compress_backup(backup, is_interrupted));
    }
    --left;
  }
  return {};
}

}  // namespace

bool write_log_text(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t size = ::write(descriptor, text.data(), text.size());
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) {
      // The parent may have made the descriptor non-blocking.
      pollfd output{descriptor, POLLOUT, 0};
      ::poll(&output, 1, -1);
      continue;
    }
    if (size <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(size));
  }
  return true;
}

LogFile::~LogFile() {
  stop_tidying();
  if (descriptor_ >= 0) ::close(descriptor_);
}

Status<std::string> LogFile::open(WallTime now) {
  std::error_code ignored;  // Opening the file reports it.
  if (rotation_) fs::create_directories(fs::path(path_).parent_path(), ignored);
  struct stat former{};
  const mode_t mode = descriptor_ >= 0 && ::fstat(descriptor_, &former) == 0 ? former.st_mode & 0777 : 0600;
  const int opened = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, mode);
  if (opened < 0) return cannot("open the log file", path_);
  if (descriptor_ >= 0) ::close(descriptor_);
  descriptor_ = opened;
  if (!rotation_) return Done{};
  stop_tidying();
  tidying_ = std::async(std::launch::async, [this, now] {
    ::pthread_setname_np(::pthread_self(), "log-rotation");
    return tidy_backups(path_, *rotation_, now, is_interrupted_);
  });
  return Done{};
}

bool LogFile::append(std::string_view lines, WallTime now) {
  struct stat status{};
  const bool is_full = rotation_ && ::fstat(descriptor_, &status) == 0 && status.st_size > 0 &&
                       static_cast<std::uint64_t>(status.st_size) + lines.size() > rotation_->bytes_max;
  if (is_full && now.unix_nanoseconds >= rotates_from_.unix_nanoseconds) {
    if (const auto rotated = rotate(now); !rotated) {
      failure_ = rotated.error();
      rotates_from_ = {now.unix_nanoseconds + rotation_retry_nanoseconds};
    }
  }
  return write_log_text(descriptor_, lines);
}

Status<std::string> LogFile::rotate(WallTime now) {
  std::int64_t milliseconds = now.unix_nanoseconds / 1'000'000;
  std::string backup;
  do {
    backup = backup_path(path_, milliseconds++, *rotation_);
  } while (::access(backup.c_str(), F_OK) == 0 || ::access((backup + ".gz").c_str(), F_OK) == 0);
  if (std::rename(path_.c_str(), backup.c_str()) != 0 && errno != ENOENT) return cannot("rename", path_);
  return open(now);
}

void LogFile::stop_tidying() {
  is_interrupted_ = true;
  if (tidying_.valid()) failure_ += tidying_.get();
  is_interrupted_ = false;
}

std::string LogFile::take_failure() {
  if (tidying_.valid() && tidying_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) stop_tidying();
  return std::exchange(failure_, {});
}

}  // namespace metastore::server
