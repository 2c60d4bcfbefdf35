#include "tools/backup/running_member_asio.h"

#include <filesystem>
#include <set>

#include "backup/snapshot_file.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/proto/rpc.pb.h"
#include "storage/posix/files_posix.h"
#include "storage/progress_meter.h"
#include "storage/whole_files.h"
#include "tools/client/cluster_client_asio.h"
#include "tools/terminal/printout.h"
#include "tools/terminal/progress_lines_posix.h"
#include "tools/terminal/times_posix.h"

namespace metastore::tools {
namespace {

port::StorageStatus rename_durably(port::Files& files, const std::string& from, const std::string& to) {
  const port::StorageStatus status = files.rename(from, to);
  return status ? files.sync_directory("") : status;
}

/// Returns a new name for the download, and removes those of earlier runs. So a killed run leaves one file at most. An
/// earlier run that is still under way then fails, and cannot give its name to the incomplete file of this one.
port::StorageResult<std::string> unfinished_name(port::Files& files, const std::filesystem::path& path) {
  const std::string prefix = path.filename().string() + ".unfinished-";
  const auto names = files.list("");
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    if (const auto status = name.starts_with(prefix) ? files.remove(name) : Done{}; !status) return status.error();
  }
  return prefix + std::to_string(wall_clock().unix_nanoseconds);
}

/// The files such as backup-20270102T030405Z-r77.db, for backup.db.
class BackupSeries {
 public:
  BackupSeries(port::Files& files, const std::filesystem::path& path)
      : files_(files), prefix_(path.stem().string() + "-"), extension_(path.extension()) {}

  port::StorageStatus read() {
    const auto names = files_.list("");
    if (!names) return names.error();
    for (const std::string& name : names.value()) {
      if (const auto revision = revision_in(name)) saved_.emplace(*revision, name);
    }
    return Done{};
  }

  /// An empty cluster must not displace the backups of the one that it has replaced. It may reach their revision one
  /// day, so the last of them gets a mark that protects it.
  port::StorageStatus admit(std::int64_t revision, const std::string& endpoint) const {
    if (saved_.empty() || saved_.rbegin()->first <= revision) return Done{};
    const std::string& last = saved_.rbegin()->second;
    const port::StorageError fallen{
        "at " + endpoint + ", the revision has fallen to " + std::to_string(revision) + " since " + last,
        "nothing was saved or removed. If all members have lost their data, restore them or begin a new series"};
    const port::StorageStatus marked = storage::write_atomically(files_, mark_of(last), "");
    return marked ? fallen : fallen.followed_by(". Then: " + marked.error().message());
  }

  /// Renames the unfinished file, and then removes the oldest ones. Returns its new name.
  port::StorageResult<std::string> add(const std::string& unfinished, std::int64_t revision, std::uint64_t kept) {
    std::string time;
    append_time(time, wall_clock());
    std::erase_if(time, [](char letter) { return letter == '-' || letter == ':'; });
    const std::string name = prefix_ + time.substr(0, time.find('.')) + "Z-r" + std::to_string(revision) + extension_;
    port::StorageStatus status = rename_durably(files_, unfinished, name);
    if (!status) return status.error();
    std::erase_if(saved_, [&](const auto& one) { return one.second == name || files_.exists(mark_of(one.second)); });
    while (status && saved_.size() >= kept) status = files_.remove(saved_.extract(saved_.begin()).value().second);
    if (!status) return status.error().followed_by(". The snapshot was saved as " + name);
    return name;
  }

 private:
  static std::string mark_of(const std::string& name) { return name + ".keep"; }

  std::optional<std::int64_t> revision_in(std::string_view name) const {
    constexpr std::string_view form = "00000000T000000Z-r";
    if (!name.starts_with(prefix_)) return std::nullopt;
    name.remove_prefix(prefix_.size());
    const auto shape = [](char letter) { return letter >= '0' && letter <= '9' ? '0' : letter; };
    if (!std::ranges::equal(name.substr(0, form.size()), form, {}, shape) || !name.ends_with(extension_))
      return std::nullopt;
    return to_integer<std::int64_t>(name.substr(form.size(), name.size() - form.size() - extension_.size()));
  }

  port::Files& files_;
  const std::string prefix_;
  const std::string extension_;
  std::set<std::pair<std::int64_t, std::string>> saved_;  ///< By revision, because the clock may step back.
};

/// Returns what has failed at the member. `written` gets what has failed here.
Status<server::CallFailure> download(ClusterClient& client, port::File& file, ProgressLines& progress,
                                     port::StorageStatus& written) {
  // A member reads its whole store before it sends the first bytes. Pings tell that from a frozen member, at the rate
  // of etcdctl, which servers permit.
  const server::StreamWish wish{.path = "/etcdserverpb.Maintenance/Snapshot",
                                .period = Duration::seconds(10),
                                .silence_max = std::max(client.settings().command_timeout, Duration::seconds(300))};
  std::optional<storage::ProgressMeter> meter;
  std::uint64_t offset = 0;
  return client.connection().read_stream(wish, [&](BytesView message) {
    etcdserverpb::SnapshotResponse part;
    if (!part.ParseFromArray(message.data(), static_cast<int>(message.size())))
      written = port::StorageError{foreign_answer().text};
    const BytesView blob = part.blob();
    if (written) written = file.write_at(std::exchange(offset, offset + blob.size()), {&blob, 1});
    if (!meter) meter.emplace(&progress, "downloading", blob.size() + part.remaining_bytes());
    meter->advance(blob.size());
    return written.ok();
  });
}

port::StorageStatus verify_download(port::File& file, ProgressLines& progress) {
  if (const port::StorageStatus synced = file.sync(); !synced) return synced;
  file.drop_cached_pages();
  auto reader = backup::open_snapshot(file, "the download", backup::HashCheck::required, &progress);
  if (!reader) return reader.error();
  const auto status = backup::status_of(std::move(reader).value());
  if (!status) return status.error();
  return Done{};
}

Printed save_from(ClusterClient& client, std::filesystem::path path, std::uint64_t kept) {
  const std::string folder = path.has_parent_path() ? path.parent_path() : ".";
  auto directory = storage::PosixFiles::open_existing(folder);
  // Each run decides by the files that it has found at its start.
  if (directory && kept > 0) {
    if (storage::PosixFiles::is_locked(directory.value()->full_path("lock")))
      return port::StorageError{"another process is using " + folder, "wait until the other backup has finished"};
    directory = storage::PosixFiles::open_exclusively(folder);
  }
  if (!directory) return directory.error();
  BackupSeries series(*directory.value(), path);
  if (const auto status = kept > 0 ? series.read() : Done{}; !status) return status.error();
  ProgressLines progress;
  etcdserverpb::RangeRequest read;
  read.set_key("health");
  read.set_count_only(true);
  etcdserverpb::RangeResponse current;
  const auto fill = [&](port::File& file) -> port::StorageStatus {
    port::StorageStatus written = Done{};
    // Both calls use one connection, so the snapshot is no older than the read.
    const auto fetched = client.retry([&]() -> Status<server::CallFailure> {
      if (auto status = client.call("KV/Range", read, current); !status) return status;
      written = series.admit(current.header().revision(), client.endpoint());
      if (written) written = file.truncate(0);
      return written ? download(client, file, progress, written) : Done{};
    });
    if (!fetched) return port::StorageError{client.sentence(fetched.error())};
    return written ? verify_download(file, progress) : written;
  };
  const auto unfinished = unfinished_name(*directory.value(), path);
  if (!unfinished) return unfinished.error();
  const std::string& name = unfinished.value();
  if (const auto status = storage::write_complete(*directory.value(), name, fill); !status) return status.error();
  const std::int64_t revision = current.header().revision();
  if (kept > 0) {
    const auto added = series.add(name, revision, kept);
    if (!added) return added.error();
    path.replace_filename(added.value());
  } else if (const auto status = rename_durably(*directory.value(), name, path.filename()); !status) {
    return status.error();
  }
  Printout report{client.endpoint() + " had reached revision " + std::to_string(revision) + ".\nSnapshot saved at " +
                  path.string() + "\n"};
  report.json.number("revision", revision).string("file", path.string());
  return report;
}

}  // namespace

cli::Exit save_running_member(cli::Arguments& flags) {
  if (!flags.has("endpoints"))
    return flags.refuse("give --endpoints for a running member, or --data-dir for a stopped one");
  if (flags.is_on("salvage") || flags.has("wal-dir")) flags.refuse("--salvage and --wal-dir need --data-dir");
  const std::filesystem::path path = flags.operands[0];
  if (std::error_code error;
      !path.has_filename() || std::filesystem::is_directory(path, error) || std::filesystem::is_other(path, error))
    flags.refuse("'" + path.string() + "' is not the name of a file");
  const std::uint64_t kept = flags.number("keep", 1);
  ClientSettings settings = client_settings(flags);
  if (flags.mistake) return *flags.mistake;
  if (const auto asked = obtain_password(settings); !asked) return cli::failed(asked.error());
  // A part may hold a whole value.
  ClusterClient client(std::move(settings), 1 << 30);
  if (const auto opened = client.open(); !opened) return cli::failed(opened.error());
  return exit_of(flags, save_from(client, path, kept));
}

}  // namespace metastore::tools
