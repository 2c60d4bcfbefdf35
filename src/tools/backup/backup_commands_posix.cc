#include "tools/backup/backup_commands_posix.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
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
#include "core/replica/stored/raise.h"
#include "server/flags/default_directory_posix.h"
#include "server/flags/initial_cluster.h"
#include "server/startup/bootstrap.h"
#include "server/startup/directory.h"
#include "server/startup/networks_asio.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/posix/files_posix.h"
#include "storage/posix/path_slips_posix.h"
#include "storage/recovery.h"
#include "tools/backup/as_owner_posix.h"
#include "tools/backup/running_member_asio.h"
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

/// The directories to write must be missing or empty. A mount point has lost+found, and a process that has waited
/// may have left its promise.
StorageStatus check_empty(const server::Configuration& member) {
  for (const auto& [flag, directory] : {std::pair("data-dir", member.data_dir), std::pair("wal-dir", member.wal_dir)}) {
    TRY(storage::check_new_directory(directory));
    if (::access(directory.c_str(), F_OK) != 0) continue;
    const auto files = TRY(PosixFiles::open_existing(directory));
    const auto names = TRY(files->list(""));
    for (const std::string& name : names) {
      if (name == "lost+found" || name == "lock" || server::is_promise(name)) continue;
      return StorageError{flag + (" \"" + directory) + "\" not empty", "move it away, or choose another one"};
    }
  }
  const std::string rival = server::rival_directory(member.data_dir);
  if (rival.empty()) return Done{};
  return StorageError{
      rival + " holds a member, so a start without --data-dir could not choose between it and " + member.data_dir,
      "rename " + rival + ", or give another --data-dir"};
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

Printout summary_of(const backup::Database& database) {
  const kv::Applier& state = *database.state.applier;
  const std::int64_t revision = state.store().current_revision().value();
  const bool has_alarm = !state.alarms().list(kv::AlarmType::none).empty();
  Printout summary{"Revision " + std::to_string(revision) + ", keys " + std::to_string(database.live_keys()) +
                   ", leases " + std::to_string(state.lessor().size()) + ".\n"};
  for (const std::string& note : database.notes) summary.text += note + "\n";
  if (has_alarm) summary.text += "An alarm is raised, so writes are refused until 'etcdctl alarm disarm'.\n";
  summary.json.number("revision", revision).number("keys", database.live_keys());
  summary.json.number("leases", state.lessor().size()).flag("alarm", has_alarm).strings("notes", database.notes);
  summary.json.flag("authentication", state.accounts().is_enabled());
  return summary;
}

bool names_directory(const cli::Arguments& flags) { return flags.has("data-dir") && !flags.text("data-dir").empty(); }

/// `restored` gets its identity and its members here.
Printed write_member(const backup::Database& database, backup::RestoredMember restored, const cli::Arguments& flags,
                     const server::Configuration& configuration, ProgressLines& progress) {
  const server::MemberOptions::NewCluster cluster = server::new_cluster_of(configuration);
  restored.metadata = {cluster.self, cluster.cluster};
  restored.members = cluster.members;
  std::uint64_t random = 0;
  ASSERT(::getentropy(&random, sizeof random) == 0);
  restored.data_id = DataId(random);
  std::filesystem::path top = std::filesystem::path(".") / configuration.data_dir;
  struct stat parent{};
  while (top.has_parent_path() && ::stat(top.parent_path().c_str(), &parent) != 0) top = top.parent_path();
  // The parent of a new --wal-dir may belong to root.
  const AsOwner owner(configuration.data_dir, AsOwner::Keeps::reading_and_writing, names_directory(flags));
  const auto files = TRY(PosixFiles::open_exclusively(configuration.data_dir));
  // A member may have run here while the source was read.
  TRY(check_empty(configuration));
  TRY(files->keep_log_in(configuration.wal_dir));
  storage::EnginesLmdb engines(*files, configuration.data_dir,
                               {.file_bytes_max = configuration.member.config.limits.engine_file_bytes_max});
  const StorageStatus status =
      backup::restore(database.state, restored, *files, engines, &progress, database.changes.get());
  // The usual advice is for a member that has its data.
  if (!status && status.error().kind == StorageError::Kind::other && files->exists(storage::identity_path)) {
    const std::string written =
        configuration.data_dir + (configuration.wal_dir.empty() ? "" : " and " + configuration.wal_dir);
    return StorageError{status.error().cause, "its disk may be full. Make room or fix the cause, empty " + written +
                                                  ", and run this command again"};
  }
  TRY(status);
  TRY(backup::place_guard(*files));
  Printout summary = summary_of(database);
  summary.text += "Wrote " + configuration.data_dir + " for member " + configuration.member.config.name + " at " +
                  joined(configuration.advertise_peer_urls) + ", of the new cluster " +
                  hexadecimal(cluster.cluster.value()) + ".\n";
  if (struct stat written{}; ::stat(files->full_path(storage::identity_path).c_str(), &written) == 0) {
    summary.json.number("owner_uid", written.st_uid);
    if (written.st_uid != ::geteuid()) {
      summary.text += "Its owner is the user with uid " + std::to_string(written.st_uid) +
                      ", who owned it or owns its parent, and can now read all data.\n";
    } else if (written.st_uid == 0 && parent.st_uid != 0) {
      summary.text += "Its owner is root. If the member runs as another user, give " + top.lexically_normal().string() +
                      " to that user with chown -R.\n";
    }
  }
  summary.json.string("data_dir", configuration.data_dir).string("name", configuration.member.config.name);
  summary.json.string("cluster_id", hexadecimal(cluster.cluster.value()));
  summary.json.strings("peer_urls", configuration.advertise_peer_urls);
  return summary;
}

/// The line goes to standard error, because scripts parse the output. JSON has the same facts.
void tell_operator(const cli::Arguments& flags, const std::string& line) {
  if (!flags.writes_json()) std::fprintf(stderr, "%s\n", line.c_str());
}

StorageResult<std::string> run_status(const cli::Arguments& flags, ProgressLines& progress) {
  const auto file = TRY(open_source(flags.operands[0]));
  const auto check = flags.is_on("skip-hash-check") ? backup::HashCheck::skipped : backup::HashCheck::if_present;
  auto reader = TRY(backup::open_snapshot(*file, flags.operands[0], check, &progress));
  const auto status = TRY(backup::status_of(std::move(reader)));
  tell_operator(flags, "Members: " + backup::members_text(status.members) + ". Authentication is " +
                           (status.is_auth_enabled ? "on." : "off."));
  return backup::describe(status, flags.text("write-out"));
}

/// Notes what could keep the first leader from raising the revision by its clock.
void note_risks_of_raise(backup::Database& database) {
  const auto since_1970 = std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch());
  const Revision revision = database.state.store().current_revision();
  if (is_clock_number(revision))
    database.notes.push_back("The first leader raises it further, so start every member as 0.11 or later.");
  if (raise_at({since_1970.count()}).to >= revision) return;
  database.notes.push_back(
      "This machine's clock is wrong, or the file's revision was bumped beyond the clock's number. So another "
      "restore would repeat this one's revisions. Set the clock before you start the members, or give a "
      "--bump-revision that leads beyond all revisions that clients have seen.");
}

Printed run_restore(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress) {
  TRY(check_empty(configuration));
  const auto check = flags.is_on("skip-hash-check") ? backup::HashCheck::skipped : backup::HashCheck::required;
  std::optional<std::uint64_t> bump;
  if (flags.has("bump-revision")) bump = flags.number("bump-revision");
  if (!flags.is_on("mark-compacted")) bump = 0;
  auto file = TRY(open_source(flags.operands[0]));
  auto database = TRY(backup::survey_snapshot(std::move(file), flags.operands[0], check, bump, &progress));
  if (database.bump > 0) {
    database.notes.push_back("The revision was bumped by " + std::to_string(database.bump) +
                             " and marked compacted, so that watchers notice the restore; --bump-revision=0 "
                             "keeps revision and history.");
  }
  if (!bump) note_risks_of_raise(database);
  Printed written = write_member(database, {.asks_for_raise = !bump}, flags, configuration, progress);
  if (written && !database.state.applier->accounts().is_enabled())
    tell_operator(flags, "Authentication is off in this file, so the restored cluster will ask for no login.");
  return written;
}

Printed run_migrate(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress) {
  const std::string source = flags.text("from");
  std::string wal_dir = flags.text("from-wal-dir");
  if (wal_dir.empty()) wal_dir = source + "/" + std::string(storage::wal_directory);
  if (!flags.is_on("dry-run")) {
    for (const std::string& target : {configuration.data_dir, configuration.wal_dir}) {
      if (!is_within(target, source) && !is_within(target, wal_dir)) continue;
      return StorageError{target + " is within etcd's directory, which is never changed", "choose another one"};
    }
    TRY(check_empty(configuration));
  }
  const std::string path = source + "/" + std::string(storage::etcd_database);
  auto file = TRY(open_source(path));
  auto database = TRY(backup::load_snapshot(std::move(file), path, backup::HashCheck::skipped, 0, &progress));
  const auto log = PosixFiles::open_existing(wal_dir);
  if (!log) return log.error().followed_by("; if etcd ran with --wal-dir, give it as --from-wal-dir");
  const auto end = backup::apply_etcd_log(*log.value(), database, server::etcd_settings(configuration), &progress);
  if (!end) return end.error().prefixed(wal_dir + ": ");
  database.notes.push_back("The log ends at term " + std::to_string(end.value().term.value()) + ", index " +
                           std::to_string(end.value().index.value()) +
                           ". Of several members, take the one with the highest term, then the highest index.");
  Printed printed =
      flags.is_on("dry-run") ? summary_of(database) : write_member(database, {}, flags, configuration, progress);
  if (printed) printed.value().json.number("term", end.value().term.value()).number("index", end.value().index.value());
  return printed;
}

/// The member whose data directory is made or read. The server's code checks the flags that it has too. As in etcdutl,
/// an empty value means the default.
Result<server::Configuration, cli::Exit> configure_offline(cli::Arguments arguments, ProgressLines& progress) {
  std::erase_if(arguments.given, [](const cli::Arguments::Given& one) { return one.value.empty(); });
  const server::Flags flags = server::read_flags(arguments, {}).value();
  Result<server::Configuration, cli::Exit> member = server::configure(flags);
  if (member) server::await_own_urls(member.value(), progress);
  if (member && !member.value().bootstrap_mistake.empty())
    return cli::bad_configuration(member.value().bootstrap_mistake);
  if (!member || flags.given.contains("data-dir")) return member;
  // An empty volume at NAME.etcd gets the data, as it does when a member starts.
  server::Configuration on_volume = member.value();
  on_volume.data_dir = server::default_directory(flags.name).path;
  return check_empty(on_volume) ? on_volume : member.value();
}

}  // namespace

cli::Exit run_backup_command(cli::Arguments& arguments) {
  const std::string_view command = arguments.command->last_word();
  ProgressLines progress;
  if (command == "status") {
    const StorageResult<std::string> text = run_status(arguments, progress);
    return text ? cli::Exit{0, text.value()} : cli::failed(text.error().message());
  }
  // A write beyond the file size limit is an error, not a signal.
  std::signal(SIGXFSZ, SIG_IGN);
  if (command == "save" && arguments.text("data-dir").empty()) return save_running_member(arguments);
  if (arguments.has("endpoints") || arguments.has("keep"))
    return arguments.refuse("--endpoints and --keep do not work with --data-dir");
  if (arguments.has("mark-compacted") && arguments.has("bump-revision") &&
      arguments.is_on("mark-compacted") != (arguments.number("bump-revision") > 0))
    return arguments.refuse("--mark-compacted is required if --bump-revision > 0, and not allowed otherwise");
  const server::Configuration configuration = TRY(configure_offline(arguments, progress));
  const auto run = command == "restore"   ? run_restore
                   : command == "migrate" ? run_migrate
                   : command == "save"    ? run_save
                                          : run_revert;
  return exit_of(arguments, run(arguments, configuration, progress));
}

}  // namespace metastore::tools
