#include "tools/backup/backup_commands_posix.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "backup/etcd_database.h"
#include "backup/etcd_log.h"
#include "backup/file_swap.h"
#include "backup/restore.h"
#include "backup/snapshot_file.h"
#include "backup/status_text.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "server/flags/initial_cluster.h"
#include "server/startup/bootstrap.h"
#include "server/startup/directory.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/posix/files_posix.h"
#include "storage/recovery.h"
#include "tools/backup/backup_flags.h"
#include "tools/backup/stopped_member_posix.h"
#include "tools/terminal/progress_lines_posix.h"

namespace metastore::tools {
namespace {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using storage::PosixFiles;

StorageResult<std::unique_ptr<port::File>> open_source(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) {
    return StorageError{"cannot read " + path + ": " + (error ? error.message() : "it is not a regular file")};
  }
  // A running etcd holds a lock on its database.
  if (PosixFiles::is_locked(path)) return StorageError{path + " is in use", "stop etcd first"};
  return PosixFiles::open_to_read(path);
}

StorageResult<backup::Database> load(const std::string& path, backup::HashCheck check, std::uint64_t bump,
                                     ProgressLines& progress) {
  auto file = open_source(path);
  if (!file) return file.error();
  return backup::load_snapshot(std::move(file).value(), path, check, bump, &progress);
}

/// The directories to write must be missing or empty. A mount point has lost+found, and a process that has waited
/// may have left its promise.
StorageStatus check_empty(const server::Configuration& member) {
  for (const auto& [flag, directory] : {std::pair("data-dir", member.data_dir), std::pair("wal-dir", member.wal_dir)}) {
    if (::access(directory.c_str(), F_OK) != 0) continue;
    const auto files = PosixFiles::open_existing(directory);
    if (!files) return files.error();
    const auto names = files.value()->list("");
    if (!names) return names.error();
    for (const std::string& name : names.value()) {
      if (name == "lost+found" || name == "lock" || server::is_promise(name)) continue;
      return StorageError{flag + (" \"" + directory) + "\" not empty", "move it away, or choose another one"};
    }
  }
  return Done{};
}

bool is_within(const std::string& path, const std::string& directory) {
  if (path.empty()) return false;
  // A path that cannot be examined cannot be written either.
  std::error_code error;
  auto inner = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  for (; inner.has_relative_path(); inner = inner.parent_path()) {
    if (std::filesystem::equivalent(inner, directory, error)) return true;
  }
  return false;
}

std::string summary_of(const backup::Database& database) {
  const kv::Applier& state = *database.state.applier;
  std::string text = "Revision " + std::to_string(state.store().current_revision().value()) + ", keys " +
                     std::to_string(state.store().live_keys()) + ", leases " +
                     std::to_string(state.lessor().list().size()) + ".\n";
  for (const std::string& note : database.notes) text += note + "\n";
  if (!state.alarms().list(kv::AlarmType::none).empty()) {
    text += "An alarm is raised, so writes are refused until 'etcdctl alarm disarm'.\n";
  }
  return text;
}

StorageResult<std::string> write_member(const backup::Database& database, const server::Configuration& configuration,
                                        ProgressLines& progress) {
  const server::MemberOptions::NewCluster cluster = server::new_cluster_of(configuration);
  backup::RestoredMember restored{.metadata = {cluster.self, cluster.cluster}, .members = cluster.members};
  std::uint64_t random = 0;
  ASSERT(::getentropy(&random, sizeof random) == 0);
  restored.data_id = DataId(random);
  const auto files = PosixFiles::open_exclusively(configuration.data_dir);
  if (!files) return files.error();
  // A member may have run here while the source was read.
  if (const StorageStatus status = check_empty(configuration); !status) return status.error();
  if (const auto moved = files.value()->keep_log_in(configuration.wal_dir); !moved) return moved.error();
  storage::EnginesLmdb engines(*files.value(), configuration.data_dir,
                               {.file_bytes_max = configuration.member.config.limits.engine_file_bytes_max});
  const StorageStatus status = backup::restore(database.state, restored, *files.value(), engines, &progress);
  if (!status) return status.error();
  if (const auto guarded = backup::place_guard(*files.value()); !guarded) return guarded.error();
  return summary_of(database) + "Wrote " + configuration.data_dir + " for member " + configuration.member.config.name +
         " at " + server::joined(configuration.advertise_peer_urls) + ", of the new cluster " +
         hexadecimal(cluster.cluster.value()) + ".\n";
}

StorageResult<std::string> run_status(const BackupCommand& command, ProgressLines& progress) {
  const auto file = open_source(command.source);
  if (!file) return file.error();
  const auto check = command.skips_hash_check ? backup::HashCheck::skipped : backup::HashCheck::if_present;
  auto reader = backup::open_snapshot(*file.value(), command.source, check, &progress);
  if (!reader) return reader.error();
  const auto status = backup::status_of(std::move(reader).value());
  if (!status) return status.error();
  return backup::describe(status.value(), command.format);
}

StorageResult<std::string> run_restore(const BackupCommand& command, ProgressLines& progress) {
  if (const StorageStatus status = check_empty(command.member); !status) return status.error();
  const auto check = command.skips_hash_check ? backup::HashCheck::skipped : backup::HashCheck::required;
  auto database = load(command.source, check, command.bump, progress);
  if (!database) return database.error();
  if (command.bump > 0) {
    database.value().notes.push_back("The revision was bumped by " + std::to_string(command.bump) +
                                     " and marked compacted, so that watchers notice the restore; --bump-revision=0 "
                                     "keeps revision and history.");
  }
  return write_member(database.value(), command.member, progress);
}

StorageResult<std::string> run_migrate(const BackupCommand& command, ProgressLines& progress) {
  const std::string wal_dir = command.source_wal_dir.empty()
                                  ? command.source + "/" + std::string(storage::wal_directory)
                                  : command.source_wal_dir;
  if (!command.is_dry_run) {
    for (const std::string& target : {command.member.data_dir, command.member.wal_dir}) {
      if (!is_within(target, command.source) && !is_within(target, wal_dir)) continue;
      return StorageError{target + " is within etcd's directory, which is never changed", "choose another one"};
    }
    if (const StorageStatus status = check_empty(command.member); !status) return status.error();
  }
  auto database =
      load(command.source + "/" + std::string(storage::etcd_database), backup::HashCheck::skipped, 0, progress);
  if (!database) return database.error();
  const auto log = PosixFiles::open_existing(wal_dir);
  if (!log) return log.error().followed_by("; if etcd ran with --wal-dir, give it as --from-wal-dir");
  const auto end =
      backup::apply_etcd_log(*log.value(), database.value(), server::etcd_settings(command.member), &progress);
  if (!end) return end.error().prefixed(wal_dir + ": ");
  database.value().notes.push_back("The log ends at term " + std::to_string(end.value().term.value()) + ", index " +
                                   std::to_string(end.value().index.value()) +
                                   ". Of several members, take the one with the highest term, then the highest index.");
  if (command.is_dry_run) return summary_of(database.value());
  return write_member(database.value(), command.member, progress);
}

}  // namespace

server::Exit run_backup_command(std::span<const std::string_view> arguments) {
  const Result<BackupCommand, server::Exit> command = parse_backup_command(arguments);
  if (!command) return command.error();
  // A write beyond the file size limit is an error, not a signal.
  std::signal(SIGXFSZ, SIG_IGN);
  ProgressLines progress;
  // In the order of BackupCommand::Kind.
  constexpr std::array runs = {run_status, run_restore, run_migrate, run_save, run_revert};
  const StorageResult<std::string> text =
      runs.at(static_cast<std::size_t>(command.value().kind))(command.value(), progress);
  if (!text) return {1, {}, "metastore: " + text.error().message() + "\n"};
  return {0, text.value(), {}};
}

}  // namespace metastore::tools
