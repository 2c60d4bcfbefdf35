#include "tools/backup/stopped_member_posix.h"

#include <cstdio>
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
#include "tools/backup/as_owner_posix.h"
#include "tools/backup/earlier_backups.h"

namespace metastore::tools {
namespace {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using storage::PosixFiles;

/// Locks the directory, and creates none.
StorageResult<std::unique_ptr<PosixFiles>> open_stopped(const server::Configuration& member) {
  for (const std::string& directory : {member.data_dir + "/member", member.wal_dir}) {
    if (directory.empty()) continue;
    TRY(PosixFiles::open_existing(directory));
  }
  auto files = PosixFiles::open_exclusively(member.data_dir);
  if (!files) return files;
  const bool has_moved = TRY(files.value()->keep_log_in(member.wal_dir));
  if (!has_moved) {
    return StorageError{"the log is in " + member.data_dir + ", not in --wal-dir",
                        "move it, or leave out the flag everywhere"};
  }
  return files;
}

StorageResult<backup::StoppedMember> read_stopped(PosixFiles& files, const server::Configuration& member,
                                                  ProgressLines& progress) {
  TRY(backup::check_log_is_ours(files));
  storage::EnginesLmdb engines(files, member.data_dir,
                               {.file_bytes_max = member.member.config.limits.engine_file_bytes_max});
  auto read = backup::read_stopped_member(files, engines, &progress);
  if (!read) return read.error().prefixed(member.data_dir + ": ");
  return read;
}

/// The directory stays locked as long as `files` lives.
StorageResult<backup::StoppedMember> read_for_snapshot(const server::Configuration& member,
                                                       std::unique_ptr<PosixFiles>& files, ProgressLines& progress) {
  const AsOwner owner(member.data_dir, AsOwner::Keeps::reading);
  files = TRY(open_stopped(member));
  TRY(backup::finish_swap(*files));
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

/// Returns where the saved state ends.
Printed save_to(const SnapshotTarget& target, backup::StoppedMember& member, ProgressLines& progress) {
  // The cluster may have acknowledged entries before this member learned of their commit.
  TRY(backup::apply_tail(member));
  TRY(storage::write_complete(target.files, target.name,
                              [&](port::File& file) { return backup::write_snapshot(member.state, file, &progress); }));
  const backup::OfflineState& state = member.state;
  JsonText json;
  json.number("revision", state.store().current_revision().value());
  json.number("term", state.applied.term.value()).number("index", state.applied.index.value());
  return Printout{"Revision " + std::to_string(state.store().current_revision().value()) + ". The log ends at term " +
                      std::to_string(state.applied.term.value()) + ", index " +
                      std::to_string(state.applied.index.value()) +
                      ". Of several members, take the one with the highest term, then the highest index.\n",
                  json};
}

Printed save_whole(const server::Configuration& configuration, const SnapshotTarget& target, ProgressLines& progress) {
  std::unique_ptr<PosixFiles> data;
  auto member = TRY(read_for_snapshot(configuration, data, progress));
  Printed saved = save_to(target, member, progress);
  if (saved && data->exists(storage::outvoted_path)) {
    saved.value().text +=
        "But a majority of the cluster had other data than this member. Take it only if you know that its data is "
        "right.\n";
  }
  if (saved) saved.value().json.flag("outvoted", data->exists(storage::outvoted_path));
  return saved;
}

/// Saves the state in the engine's file `base`, or none if that is empty, with the entries that continue it. The
/// result is empty if there is no such state.
Printed salvage_from(std::string_view base, PosixFiles& data, const server::Configuration& configuration,
                     const SnapshotTarget& target, ProgressLines& progress) {
  backup::StoppedMember member{.state = {Image()}};
  if (!base.empty()) {
    storage::EnginesLmdb engines(data, configuration.data_dir,
                                 {.file_bytes_max = configuration.member.config.limits.engine_file_bytes_max});
    auto engine = TRY(engines.open_to_read(base));
    auto image = TRY(storage::load_image(*engine));
    if (image) member.state = {*std::move(image), std::move(engine)};
  }
  const bool is_apart = !configuration.wal_dir.empty();
  const auto files = TRY(PosixFiles::open_existing(is_apart ? configuration.wal_dir : configuration.data_dir));
  auto log = TRY(storage::salvage_log(*files, is_apart ? "" : storage::wal_directory, member.state.applied));
  member.tail = std::move(log.entries);
  // A staged snapshot is complete only if the log has its mark (law 3).
  if ((base == storage::staged_file && !log.has_mark) || (member.state.empty() && member.tail.empty()))
    return Printout();

  std::string report;
  for (const std::string& sentence : log.damage) report += sentence + "\n";
  report += "Entries from the checkpoint: " + std::to_string(member.state.applied.index.value()) +
            ", from the log: " + std::to_string(member.tail.size()) + ".\n";
  Printout saved = TRY(save_to(target, member, progress));
  report += saved.text;
  const LogIndex end = member.state.applied.index;
  JsonText& json = saved.json;
  json.number("lost_entries", std::max(end, log.reached).value() - end.value()).strings("log_damage", log.damage);
  if (end < log.reached) {
    report += "Entries " + std::to_string(end.next().value()) + " to " + std::to_string(log.reached.value()) +
              " are lost, because the log has a hole.\n";
  }
  return Printout{report + "The state is whole up to that revision. Later writes may be lost, acknowledged ones too.\n",
                  json};
}

/// Tries the newest base first. It takes no lock, because that would write to the directory.
Printed salvage(const server::Configuration& configuration, const SnapshotTarget& target, ProgressLines& progress) {
  const auto opened = TRY(PosixFiles::open_existing(configuration.data_dir));
  PosixFiles& data = *opened;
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
    Printed report = salvage_from(base, data, configuration, target, progress);
    if (report && !report.value().text.empty())
      return Printout{notes + report.value().text, report.value().json.string("checkpoint_damage", notes)};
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

Printed run_revert(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress) {
  const std::string& data_dir = configuration.data_dir;
  const AsOwner owner(data_dir, AsOwner::Keeps::reading);
  const auto opened = TRY(open_stopped(configuration));
  PosixFiles& files = *opened;
  TRY(backup::finish_swap(files));
  JsonText json;
  json.string("data_dir", data_dir).flag("reverted", !backup::belongs_to_etcd(files));
  if (backup::belongs_to_etcd(files))
    return Printout{data_dir + " is a data directory of etcd; there is nothing to do.\n", json};
  if (files.exists(storage::outdated_path)) {
    return port::outdated_error().prefixed("cannot revert " + data_dir + ": ");
  }
  std::string version =
      TRY(flags.text("etcd-version").empty() ? backup::converted_from(files) : flags.text("etcd-version"));
  if (!backup::can_revert_to(version)) {
    return StorageError{(version.empty() ? data_dir + " does not say from which etcd it came"
                                         : "there is no way back to etcd " + version),
                        "give --etcd-version 3.5, 3.6 or 3.7"};
  }
  auto member = TRY(read_stopped(files, configuration, progress));
  json.string("etcd_version", version).number("uncommitted_entries", member.tail.size());
  json.number("revision", member.state.store().current_revision().value());
  const std::string summary = "Revision " + std::to_string(member.state.store().current_revision().value()) +
                              ", entries that are not known to be committed: " + std::to_string(member.tail.size());
  const StorageResult<std::string> suffix = backup::revert(files, std::move(member), version, &progress);
  if (!suffix) return suffix.error().prefixed("cannot revert " + data_dir + ": ");
  files.adopt_locks();
  const std::string kept = server::kept_files(files, suffix.value());
  return Printout{summary + ".\n" + data_dir + " is now a data directory of etcd " + version +
                      ".\nMetaStore's files are kept as " + kept +
                      ". Delete them once etcd serves, and never put them back.\n",
                  json.string("kept", kept)};
}

Printed run_save(const cli::Arguments& flags, const server::Configuration& configuration, ProgressLines& progress) {
  const std::string& file = flags.operands[0];
  const std::filesystem::path path(file);
  const std::string name = path.filename();
  if (std::error_code error;
      name.empty() || std::filesystem::is_directory(path, error) || std::filesystem::is_other(path, error))
    return StorageError{"'" + file + "' is not the name of a file"};
  const auto directory = TRY(PosixFiles::open_existing(path.has_parent_path() ? path.parent_path() : "."));
  const SnapshotTarget target{*directory, name + ".unfinished-0"};
  Printout report = TRY(flags.is_on("salvage") ? salvage(configuration, target, progress)
                                               : save_whole(configuration, target, progress));
  const std::string kept = TRY(replace_backup(target.files, target.name, name, false));
  if (!kept.empty()) std::fprintf(stderr, "metastore: warning: %s\n", kept.c_str());
  return Printout{report.text + "Snapshot saved at " + file + "\n", report.json.string("file", file)};
}

}  // namespace metastore::tools
