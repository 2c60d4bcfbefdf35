#include "backup/file_swap.h"

#include <algorithm>
#include <memory>

#include "storage/wal_segment.h"
#include "storage/whole_files.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Every release of etcd refuses a data directory that has both `member` and this name.
constexpr std::string_view journal_path = "proxy";
constexpr std::string_view journal_head =
    "MetaStore was interrupted while it renamed the files below. This file keeps etcd from starting on a part of "
    "them.\n"
    "Do not remove it. Start MetaStore, or run 'metastore revert', with the same --data-dir and --wal-dir.\n\n";

constexpr std::string_view guard_text =
    "This is a data directory of MetaStore. This file keeps etcd from starting on it. Do not remove it.\n"
    "To go back to etcd, run 'metastore revert'.\n";
constexpr std::string_view guard_origin = "Converted from etcd ";

constexpr std::string_view staged_suffix = ".new";

StorageStatus remove_journal(port::Files& files) {
  const StorageStatus status = files.remove(journal_path);
  return status ? files.sync_directory("") : status;
}

using Renames = std::vector<std::pair<std::string_view, std::string_view>>;

/// The last rename is undone first, so the journal can still be completed after a crash in here.
StorageError undo(port::Files& files, const Renames& done, const StorageError& error) {
  StorageStatus status = Done{};
  for (auto rename = done.rbegin(); status && rename != done.rend(); ++rename) {
    status = files.rename(rename->second, rename->first);
    if (status) status = files.sync_directory(storage::directory_of(rename->first));
  }
  if (status) status = remove_journal(files);
  return error.followed_by(status ? ". All files have their former names again"
                                  : ". Then: " + status.error().message());
}

/// A rename is done if its target exists. That holds for a staged file too, because the former file with its name is
/// put aside durably before.
StorageStatus rename_all(port::Files& files, const Renames& renames) {
  Renames done;
  for (const auto& [from, to] : renames) {
    if (!files.exists(to)) {
      if (!files.exists(from)) {
        return StorageError{
            "an interrupted conversion cannot be finished, because " + std::string(from) + " is missing",
            "give the same --wal-dir as before"};
      }
      const StorageStatus status = files.rename(from, to);
      if (!status) return files.exists(from) ? undo(files, done, status.error()) : status.error();
    }
    TRY(files.sync_directory(storage::directory_of(to)));
    done.emplace_back(from, to);
  }
  return remove_journal(files);
}

}  // namespace

bool has_snap_directory(port::Files& files) { return files.list(snap_path).ok(); }

void FileSwap::put_aside(std::string_view path) {
  if (files_.exists(path)) aside_.emplace_back(path);
}

StorageStatus FileSwap::put_log_aside() {
  const std::vector<std::string> names = TRY(files_.list(storage::wal_directory));
  // Segments, the next one, etcd's copy of one that it has repaired, and the links of the flight recorder.
  constexpr std::string_view suffixes[] = {".wal", ".tmp", ".broken", ".trace"};
  for (const std::string& name : names) {
    const bool is_of_log = std::ranges::any_of(suffixes, [&](std::string_view end) { return name.ends_with(end); });
    if (is_of_log && name.find_first_of("\t\n") == std::string::npos) {
      aside_.push_back(storage::path_in(storage::wal_directory, name));
    }
  }
  return Done{};
}

std::string FileSwap::stage(std::string_view path) {
  return staged_.emplace_back(Staged{std::string(path).append(staged_suffix), std::string(path)}).from;
}

StorageStatus FileSwap::stage_file(std::string_view path, BytesView contents) {
  return storage::write_file(files_, stage(path), contents);
}

StorageStatus FileSwap::stage_log(const storage::Metadata& metadata, const raft::Mark& mark,
                                  const std::vector<raft::Entry>& entries, const raft::HardState& hard_state) {
  storage::FrameBuffer frames(0);
  frames.add_crc();
  frames.add(metadata);
  frames.add(mark);
  for (const raft::Entry& entry : entries) frames.add(entry);
  frames.add(hard_state);
  return storage::write_parts(files_, stage(storage::path_in(storage::wal_directory, storage::file_name({}))),
                              frames.parts());
}

StorageStatus FileSwap::stage_guard(std::string_view etcd_version) {
  std::string text(guard_text);
  if (!etcd_version.empty()) text.append(guard_origin).append(etcd_version).append("\n");
  // A revert stages a directory for snap_path, which may still exist.
  staged_.push_back({"member/guard.new", std::string(snap_path)});
  return storage::write_file(files_, staged_.back().from, text);
}

StorageResult<std::string> FileSwap::commit() {
  std::vector<std::string> names;
  for (const std::string_view directory : {storage::directory_of(snap_path), storage::wal_directory}) {
    if (!files_.exists(directory)) continue;
    // This also makes the names of the staged files durable.
    TRY(files_.sync_directory(directory));
    const std::vector<std::string> listed = TRY(files_.list(directory));
    names.append_range(listed);
  }
  std::string suffix;
  const auto is_taken = [&suffix](const std::string& name) { return name.ends_with(suffix); };
  for (std::uint64_t number = 1; suffix.empty() || std::ranges::any_of(names, is_taken); ++number) {
    suffix = "." + former_ + "-" + std::to_string(number);
  }
  may_be_complete_ = true;
  std::string journal(journal_head);
  for (const std::string& path : aside_) journal.append(path).append("\t").append(path).append(suffix).append("\n");
  for (const Staged& file : staged_) journal.append(file.from).append("\t").append(file.to).append("\n");
  TRY(storage::write_atomically(files_, journal_path, journal));
  TRY(finish_swap(files_));
  return suffix;
}

StorageError FileSwap::abandon(const StorageError& error, std::string_view directory) {
  const auto is_staged = [this](const Staged& file) { return files_.exists(file.from); };
  if (may_be_complete_ && !std::ranges::all_of(staged_, is_staged)) return error;
  const StorageResult<std::vector<std::string>> names = files_.list("");
  if (names && std::ranges::contains(names.value(), journal_path)) return error;
  // A journal that was removed must not come back after a power cut.
  StorageStatus status = names ? files_.sync_directory("") : names.error();
  if (status) status = storage::clear_directory(files_, directory);
  for (const Staged& file : staged_) {
    if (status && file.from != directory && is_staged(file)) status = files_.remove(file.from);
  }
  return status ? error : error.followed_by(". Then: " + status.error().message());
}

bool is_swap_unfinished(port::Files& files) { return files.exists(journal_path); }

StorageStatus finish_swap(port::Files& files) {
  // A killed process may have left the journal's name, or its removal, only in the page cache.
  if (const StorageStatus status = files.sync_directory(""); !status || !is_swap_unfinished(files)) return status;
  const StorageResult<std::string> journal = storage::read_file(files, journal_path);
  const StorageError foreign{"the data directory has '" + std::string(journal_path) +
                             "', which MetaStore has not written; it may belong to etcd's v2 proxy"};
  if (!journal) return foreign.followed_by(" (" + journal.error().message() + ")");
  if (!journal.value().starts_with(journal_head)) return foreign;
  Renames renames;
  for (std::string_view rest = std::string_view(journal.value()).substr(journal_head.size()); !rest.empty();) {
    const std::size_t tab = rest.find('\t');
    const std::size_t end = rest.find('\n');
    if (end == std::string_view::npos || tab > end) return foreign;
    renames.emplace_back(rest.substr(0, tab), rest.substr(tab + 1, end - tab - 1));
    rest.remove_prefix(end + 1);
  }
  return rename_all(files, renames);
}

StorageResult<std::string> place_guard(port::Files& files) {
  if (has_snap_directory(files)) {
    FileSwap swap(files, "etcd");
    swap.put_aside(snap_path);
    TRY(swap.stage_guard(""));
    return swap.commit();
  }
  if (files.exists(snap_path)) return std::string();
  TRY(storage::write_atomically(files, snap_path, guard_text));
  return std::string();
}

StorageResult<std::string> converted_from(port::Files& files) {
  if (!files.exists(snap_path) || has_snap_directory(files)) return std::string();
  const std::string guard = TRY(storage::read_file(files, snap_path));
  const std::size_t line = guard.find(guard_origin);
  if (line == std::string::npos) return std::string();
  const std::string rest = guard.substr(line + guard_origin.size());
  return rest.substr(0, rest.find('\n'));
}

}  // namespace metastore::backup
