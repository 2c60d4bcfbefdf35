#include "tools/backup/stopped_member_posix.h"

#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <utility>

#include "backup/conversion.h"
#include "backup/file_swap.h"
#include "backup/reversion.h"
#include "backup/snapshot_writer.h"
#include "core/host/port/remedy.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/log_salvage.h"
#include "storage/marks.h"
#include "storage/posix/files_posix.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::tools {
namespace {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using storage::PosixFiles;

/// While it exists, root creates files as the owner of a member's files.
class AsOwner {
 public:
  explicit AsOwner(const std::string& data_dir) {
    struct stat status{};
    // A reverted directory has no identity.
    const bool is_found = ::stat((data_dir + "/" + std::string(storage::identity_path)).c_str(), &status) == 0 ||
                          ::stat((data_dir + "/member").c_str(), &status) == 0;
    if (::geteuid() != 0 || !is_found || status.st_uid == 0) return;
    // Unlike seteuid(2), these calls change only the access to files. Without the capability they do nothing.
    group_ = static_cast<gid_t>(::setfsgid(status.st_gid));
    ::setfsuid(status.st_uid);
    is_changed_ = true;
  }
  ~AsOwner() {
    if (!is_changed_) return;
    ::setfsuid(0);
    ::setfsgid(group_);
  }
  AsOwner(const AsOwner&) = delete;
  AsOwner& operator=(const AsOwner&) = delete;

 private:
  bool is_changed_ = false;
  gid_t group_ = 0;
};

/// Locks the directory, and creates none.
StorageResult<std::unique_ptr<PosixFiles>> open_stopped(const server::Configuration& member) {
  for (const std::string& directory : {member.data_dir + "/member", member.wal_dir}) {
    if (directory.empty()) continue;
    if (const auto existing = PosixFiles::open_existing(directory); !existing) return existing.error();
  }
  auto files = PosixFiles::open_exclusively(member.data_dir);
  if (!files) return files;
  const StorageResult<bool> has_moved = files.value()->keep_log_in(member.wal_dir);
  if (!has_moved) return has_moved.error();
  if (!has_moved.value()) {
    return StorageError{"the log is in " + member.data_dir + ", not in --wal-dir",
                        "move it, or leave out the flag everywhere"};
  }
  return files;
}

StorageResult<backup::StoppedMember> read_stopped(PosixFiles& files, const server::Configuration& member,
                                                  ProgressLines& progress) {
  if (const StorageStatus status = backup::check_log_is_ours(files); !status) return status.error();
  storage::EnginesLmdb engines(files, member.data_dir,
                               {.file_bytes_max = member.member.config.limits.engine_file_bytes_max});
  auto read = backup::read_stopped_member(files, engines, &progress);
  if (!read) return read.error().prefixed(member.data_dir + ": ");
  return read;
}

/// The directory stays locked as long as `files` lives.
StorageResult<backup::StoppedMember> read_for_snapshot(const server::Configuration& member,
                                                       std::unique_ptr<PosixFiles>& files, ProgressLines& progress) {
  const AsOwner owner(member.data_dir);
  auto opened = open_stopped(member);
  if (!opened) return opened.error();
  files = std::move(opened).value();
  if (const StorageStatus status = backup::finish_swap(*files); !status) return status.error();
  if (backup::belongs_to_etcd(*files)) {
    return StorageError{member.data_dir + " is a data directory of etcd",
                        "copy its " + std::string(storage::etcd_database)};
  }
  return read_stopped(*files, member, progress);
}

struct SnapshotTarget {
  port::Files& files;
  std::string name;
};

/// Returns where the saved state ends, as a line.
StorageResult<std::string> save_to(const SnapshotTarget& target, backup::StoppedMember& member,
                                   ProgressLines& progress) {
  // The cluster may have acknowledged entries before this member learned of their commit.
  if (const StorageStatus status = backup::apply_tail(member); !status) return status.error();
  const StorageStatus status = storage::write_complete(target.files, target.name, [&](port::File& file) {
    return backup::write_snapshot(member.state, file, &progress);
  });
  if (!status) return status.error();
  const backup::OfflineState& state = member.state;
  return "Revision " + std::to_string(state.store().current_revision().value()) + ". The log ends at term " +
         std::to_string(state.applied.term.value()) + ", index " + std::to_string(state.applied.index.value()) +
         ". Of several members, take the one with the highest term, then the highest index.\n";
}

StorageResult<std::string> save_whole(const server::Configuration& configuration, const SnapshotTarget& target,
                                      ProgressLines& progress) {
  std::unique_ptr<PosixFiles> data;
  auto member = read_for_snapshot(configuration, data, progress);
  if (!member) return member.error();
  return save_to(target, member.value(), progress);
}

/// Saves the state in the engine's file `base`, or none if that is empty, with the entries that continue it. The
/// result is empty if there is no such state.
StorageResult<std::string> salvage_from(std::string_view base, PosixFiles& data,
                                        const server::Configuration& configuration, const SnapshotTarget& target,
                                        ProgressLines& progress) {
  backup::StoppedMember member{.state = {Image()}};
  if (!base.empty()) {
    storage::EnginesLmdb engines(data, configuration.data_dir,
                                 {.file_bytes_max = configuration.member.config.limits.engine_file_bytes_max});
    auto engine = engines.open_to_read(base);
    if (!engine) return engine.error();
    auto image = storage::load_image(*engine.value());
    if (!image) return image.error();
    if (image.value()) member.state = {*std::move(image.value()), std::move(engine).value()};
  }
  const bool is_apart = !configuration.wal_dir.empty();
  const auto files = PosixFiles::open_existing(is_apart ? configuration.wal_dir : configuration.data_dir);
  if (!files) return files.error();
  auto log = storage::salvage_log(*files.value(), is_apart ? "" : storage::wal_directory, member.state.applied);
  if (!log) return log.error();
  member.tail = std::move(log.value().entries);
  // A staged snapshot is complete only if the log has its mark (law 3).
  if ((base == storage::staged_file && !log.value().has_mark) || (member.state.empty() && member.tail.empty()))
    return std::string();

  std::string report;
  for (const std::string& sentence : log.value().damage) report += sentence + "\n";
  report += "Entries from the checkpoint: " + std::to_string(member.state.applied.index.value()) +
            ", from the log: " + std::to_string(member.tail.size()) + ".\n";
  const auto saved = save_to(target, member, progress);
  if (!saved) return saved.error();
  report += saved.value();
  if (const LogIndex end = member.state.applied.index; end < log.value().reached) {
    report += "Entries " + std::to_string(end.next().value()) + " to " + std::to_string(log.value().reached.value()) +
              " are lost, because the log has a hole.\n";
  }
  return report + "The state is whole up to that revision. Later writes may be lost, acknowledged ones too.\n";
}

/// Tries the newest base first. It takes no lock, because that would write to the directory.
StorageResult<std::string> salvage(const server::Configuration& configuration, const SnapshotTarget& target,
                                   ProgressLines& progress) {
  const auto opened = PosixFiles::open_existing(configuration.data_dir);
  if (!opened) return opened.error();
  PosixFiles& data = *opened.value();
  if (PosixFiles::is_locked(data.full_path("lock"))) {
    return StorageError{"another process is using " + configuration.data_dir,
                        "for a running member, use 'etcdctl snapshot save'"};
  }
  if (backup::is_swap_unfinished(data) || data.exists(storage::etcd_database)) {
    return StorageError{configuration.data_dir + " has files of etcd", "leave out --salvage"};
  }
  std::string notes = data.exists(storage::engine_file) ? "" : data.full_path(storage::engine_file) + " is missing.\n";
  for (const std::string_view base : {storage::staged_file, storage::engine_file, std::string_view()}) {
    if (!base.empty() && !data.exists(base)) continue;
    const auto report = salvage_from(base, data, configuration, target, progress);
    if (report && !report.value().empty()) return notes + report.value();
    if (report) continue;
    // Only damage is a reason to take an older state.
    const StorageError& error = report.error();
    if (error.kind != StorageError::Kind::damage && error.kind != StorageError::Kind::possible_damage) return error;
    notes += error.cause + ".\n";
  }
  return StorageError{
      notes + "No consistent state is left: there is no whole checkpoint, and the log lacks its first entry",
      "Keep the files, and use another member's data or a backup", StorageError::Kind::other, '.'};
}

}  // namespace

StorageResult<std::string> run_revert(const BackupCommand& command, ProgressLines& progress) {
  const std::string& data_dir = command.member.data_dir;
  const AsOwner owner(data_dir);
  const auto opened = open_stopped(command.member);
  if (!opened) return opened.error();
  PosixFiles& files = *opened.value();
  if (const StorageStatus status = backup::finish_swap(files); !status) return status.error();
  if (backup::belongs_to_etcd(files)) return data_dir + " is a data directory of etcd; there is nothing to do.\n";
  if (files.exists(storage::outdated_path)) {
    return port::outdated_error().prefixed("cannot revert " + data_dir + ": ");
  }
  StorageResult<std::string> version =
      command.etcd_version.empty() ? backup::converted_from(files) : command.etcd_version;
  if (!version) return version;
  if (!backup::can_revert_to(version.value())) {
    return StorageError{(version.value().empty() ? data_dir + " does not say from which etcd it came"
                                                 : "there is no way back to etcd " + version.value()),
                        "give --etcd-version 3.5, 3.6 or 3.7"};
  }
  auto member = read_stopped(files, command.member, progress);
  if (!member) return member.error();
  const std::string summary =
      "Revision " + std::to_string(member.value().state.store().current_revision().value()) +
      ", entries that are not known to be committed: " + std::to_string(member.value().tail.size());
  const StorageResult<std::string> suffix =
      backup::revert(files, std::move(member).value(), version.value(), &progress);
  if (!suffix) return suffix.error().prefixed("cannot revert " + data_dir + ": ");
  files.adopt_locks();
  return summary + ".\n" + data_dir + " is now a data directory of etcd " + version.value() +
         ".\nMetaStore's files are kept as " + server::kept_files(files, suffix.value()) +
         ". Delete them once etcd serves, and never put them back.\n";
}

StorageResult<std::string> run_save(const BackupCommand& command, ProgressLines& progress) {
  const std::filesystem::path path(command.source);
  const std::string name = path.filename();
  if (name.empty()) return StorageError{"'" + command.source + "' is not the name of a file"};
  const auto directory = PosixFiles::open_existing(path.has_parent_path() ? path.parent_path() : ".");
  if (!directory) return directory.error();
  const SnapshotTarget target{*directory.value(), name};
  const auto report =
      command.salvages ? salvage(command.member, target, progress) : save_whole(command.member, target, progress);
  if (!report) return report.error();
  return report.value() + "Snapshot saved at " + command.source + "\n";
}

}  // namespace metastore::tools
