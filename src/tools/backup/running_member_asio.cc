#include "tools/backup/running_member_asio.h"

#include <filesystem>

#include "storage/posix/files_posix.h"
#include "storage/whole_files.h"
#include "tools/backup/backup_series.h"
#include "tools/backup/backup_source_asio.h"
#include "tools/backup/earlier_backups.h"
#include "tools/terminal/printout.h"
#include "tools/terminal/times_posix.h"

namespace metastore::tools {
namespace {

/// The exit status of a failure after which a job must not run again at once.
constexpr int must_not_repeat = 3;

/// Returns a new name for the download, and removes those of earlier runs. So a killed run leaves one file at most. An
/// earlier run that is still under way then fails, and cannot give its name to the incomplete file of this one.
port::StorageResult<std::string> unfinished_name(port::Files& files, const std::filesystem::path& path) {
  const std::string prefix = path.filename().string() + ".unfinished-";
  const auto names = TRY(files.list(""));
  for (const std::string& name : names) {
    TRY(name.starts_with(prefix) ? files.remove(name) : Done{});
  }
  return prefix + std::to_string(wall_clock().unix_nanoseconds);
}

port::StorageResult<std::unique_ptr<storage::PosixFiles>> open_folder(const std::string& folder, bool is_exclusive) {
  auto directory = storage::PosixFiles::open_existing(folder);
  if (!directory || !is_exclusive) return directory;
  if (storage::PosixFiles::is_locked(directory.value()->full_path("lock")))
    return port::StorageError{"another process is using " + folder, "wait until the other backup has finished"};
  return storage::PosixFiles::open_exclusively(folder);
}

/// One run of the command.
class Save {
 public:
  /// `kept` is 0 without --keep.
  Save(ClusterClient& client, port::Files& files, std::filesystem::path path, std::uint64_t kept)
      : client_(client), files_(files), path_(std::move(path)), kept_(kept) {}

  cli::Exit run(const cli::Arguments& flags) {
    const Printed printed = save();
    cli::Exit exit = exit_of(flags, printed);
    const std::string& doubt = source_.doubt();
    if (source_.has_spared_quorum()) exit.status = must_not_repeat;
    for (const auto& [endpoint, error] : source_.damage()) {
      if (printed) exit.to_stderr += "metastore: warning: " + endpoint + " was passed over: " + error + "\n";
    }
    if (!protection_.empty()) exit.to_stderr += "metastore: warning: " + protection_ + "\n";
    if (doubt.empty()) return exit;
    if (kept_ == 0) {
      if (printed) exit.to_stderr += "metastore: warning: " + doubt + ", so the file may have wrong data\n";
      return exit;
    }
    const port::StorageStatus marked = series_.mark_last();
    exit.status = must_not_repeat;
    exit.to_stderr += "metastore: " + doubt + ", so a new backup may have wrong data; " +
                      (marked ? "the last earlier backup, if any, is marked with .keep" : marked.error().message()) +
                      "\n";
    return exit;
  }

 private:
  port::StorageStatus prepare(Revision revision) {
    TRY(series_.admit(revision, client_.endpoint()));
    // After --keep was lowered, the download may need the room.
    return source_.doubt().empty() ? series_.prune_to(kept_) : Done{};
  }

  Printed save() {
    TRY(kept_ > 0 ? series_.read() : Done{});
    if (kept_ > 0 && files_.exists(loss_mark_))
      source_.assume_loss("in an earlier run, which has left the file " + path_.string() + ".vanished");
    const auto unfinished = TRY(unfinished_name(files_, path_));
    Revision revision;
    const auto fill = [&](port::File& file) -> port::StorageStatus {
      revision = TRY(source_.fetch(file));
      return Done{};
    };
    port::StorageStatus status = storage::write_complete(files_, unfinished, fill);
    // Otherwise the next run of a job would crash the next damaged member.
    if (kept_ > 0 && source_.has_spared_quorum()) {
      if (const auto marked = storage::write_atomically(files_, loss_mark_, ""); !marked)
        return status.error().followed_by(". Then: " + marked.error().message());
    }
    if (status && kept_ > 0 && files_.exists(loss_mark_)) status = files_.remove(loss_mark_);
    if (status) status = kept_ > 0 ? add(unfinished, revision) : replace(unfinished);
    TRY(status);
    Printout report{"The file has revision " + std::to_string(revision.value()) + ".\nSnapshot saved at " +
                    path_.string() + "\n"};
    report.json.number("revision", revision.value()).string("file", path_.string());
    return report;
  }

  port::StorageStatus replace(const std::string& unfinished) {
    protection_ = TRY(replace_backup(files_, unfinished, path_.filename(), !source_.doubt().empty()));
    return Done{};
  }

  port::StorageStatus add(const std::string& unfinished, Revision revision) {
    const bool is_doubtful = !source_.doubt().empty();
    // The mark comes first. Once the new file has its name, the next run compares with it.
    const auto marked = TRY(series_.mark_last_unless_continued(unfinished));
    if (!marked.empty()) {
      protection_ = "the cluster was restored or has lost its data since " + marked +
                    ", so that file is marked with .keep; remove both when you no longer need it";
    }
    const auto name = TRY(series_.add(unfinished, revision, wall_clock(), is_doubtful));
    path_.replace_filename(name);
    const port::StorageStatus pruned = is_doubtful ? Done{} : series_.prune_to(kept_ - 1);
    return pruned ? pruned : pruned.error().followed_by(". The snapshot was saved as " + name);
  }

  ClusterClient& client_;
  port::Files& files_;
  std::filesystem::path path_;
  const std::string loss_mark_ = path_.filename().string() + ".vanished";
  const std::uint64_t kept_;
  std::string protection_;  ///< Which earlier file this run has protected, as a clause.
  BackupSeries series_{files_, path_.stem(), path_.extension()};  ///< Empty without --keep.
  BackupSource source_{client_, [this](Revision revision) { return prepare(revision); }};
};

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
  // Each run of a series decides by the files that it has found at its start.
  const auto folder = open_folder(path.has_parent_path() ? path.parent_path() : ".", kept > 0);
  if (!folder) return cli::failed(folder.error().message());
  return Save(client, *folder.value(), path, kept).run(flags);
}

}  // namespace metastore::tools
