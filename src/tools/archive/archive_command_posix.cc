#include "tools/archive/archive_command_posix.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "backup/snapshot_writer.h"
#include "backup/status_text.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "server/flags/initial_cluster.h"
#include "storage/posix/files_posix.h"
#include "storage/whole_files.h"
#include "tools/archive/archive_text.h"
#include "tools/terminal/printout.h"
#include "tools/terminal/progress_lines_posix.h"
#include "tools/terminal/times_posix.h"

namespace metastore::tools {
namespace {

using archive::History;
using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using storage::PosixFiles;

/// A running member vouches for a time within a minute, and needs a moment to write that.
constexpr Duration mark_patience = Duration::seconds(70);
/// The large values that a state for another command keeps in memory.
constexpr std::uint64_t kept_cache_bytes = 4 << 20;

std::string shell_word(const std::string& word) {
  if (word.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-") == std::string::npos)
    return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

/// A file without a name, so that nothing stays behind.
StorageResult<std::unique_ptr<port::File>> open_scratch(const std::string& directory) {
  const auto files = PosixFiles::open_existing(directory);
  const std::string name = "metastore-scratch-" + std::to_string(::getpid());
  auto file = files ? files.value()->open(name, port::OpenMode::create) : files.error();
  if (file && ::unlink(files.value()->full_path(name).c_str()) != 0)
    return StorageError{"cannot remove " + files.value()->full_path(name)};
  return file;
}

/// Adds the folder and all folders in it, each once. A folder that cannot be listed is still added.
void add_folders(const std::filesystem::path& folder, std::set<std::filesystem::path>& seen,
                 std::vector<std::string>& folders) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(folder, error);
  if (!error && !seen.insert(real).second) return;
  folders.push_back(folder);
  std::set<std::filesystem::path> inner;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    // Only root may read the lost+found of a disk.
    std::error_code ignored;
    if (entry->is_directory(ignored) && entry->path().filename() != "lost+found") inner.insert(entry->path());
  }
  for (const std::filesystem::path& path : inner) add_folders(path, seen, folders);
}

void print_how_read(const char* end, const archive::Target& target) {
  if (target.kind != archive::Target::Kind::time) return;
  std::string utc;
  append_time(utc, {target.value});
  std::fprintf(stderr, "%s %s, which is %s here.\n", end, utc.c_str(), local_time_text({target.value}).c_str());
}

WallTime end_of(const History* history) { return history->spans().back().last.time; }

class ArchiveReading {
 public:
  explicit ArchiveReading(const ArchiveCommand& command) : command_(command) {}

  /// Prints its results.
  StorageStatus run() {
    // In the order of ArchiveCommand::Kind.
    constexpr std::array runs = {&ArchiveReading::show_status, &ArchiveReading::show_log, &ArchiveReading::verify,
                                 &ArchiveReading::export_point};
    print_how_read("From", command_.from);
    print_how_read("Up to", command_.to);
    const StorageStatus status = open();
    return status ? (this->*runs.at(static_cast<std::size_t>(command_.kind)))() : status;
  }

  StorageResult<backup::OfflineState> read_state() {
    print_how_read("Up to", command_.to);
    TRY(open());
    // The state stays in memory while a second replay reads the later changes.
    const auto replay = TRY(replay_to_point({*scratch_, &progress_, kept_cache_bytes, scarce_small_value_bytes}));
    backup::OfflineState state = std::move(*replay).take_state();
    state.file = std::move(scratch_);
    return state;
  }

  StorageResult<std::size_t> visit_revisions(const RevisionVisit& visit) {
    TRY(open());
    const std::vector<History*> meant = candidates();
    if (meant.size() > 1) return ambiguity(meant);
    History* const found = meant.empty() ? ending_last_ : meant.front();
    TRY(archive::visit_revisions(*found, command_.from, {}, workplace(), visit));
    return catalog_.histories.size() == 1 ? 0 : number_of(found);
  }

  void print_damages() const {
    for (const std::string& damage : damages()) std::fprintf(stderr, "left out: %s\n", to_notation(damage).c_str());
  }

 private:
  StorageStatus open() {
    std::set<std::filesystem::path> seen;
    std::vector<std::string> folders;
    for (const std::string& path : command_.directories) add_folders(path, seen, folders);
    for (const std::string& path : folders) {
      auto files = PosixFiles::open_existing(path);
      if (!files && std::ranges::contains(command_.directories, path)) return files.error();
      if (files) {
        sources_.push_back({directories_.emplace_back(std::move(files).value()).get(), path});
      } else {
        unread_folders_.push_back(files.error().message());
      }
    }
    StorageStatus status = read_catalog();
    for (int seconds = 0; status && awaits_a_mark(); seconds += 2) {
      if (seconds % 10 == 0)
        std::fputs("Waiting for a running member to archive that time, a minute at most.\n", stderr);
      ::sleep(2);
      status = read_catalog();
    }
    if (!status || command_.kind == ArchiveCommand::Kind::status) return status;
    scratch_ = TRY(find_scratch());
    return Done{};
  }

  StorageStatus read_catalog() {
    chosen_.clear();
    catalog_ = TRY(archive::read_catalog(sources_, &progress_));
    if (catalog_.histories.empty()) return StorageError{"no file of an archive is in " + joined(command_.directories)};
    if (command_.history > catalog_.histories.size())
      return StorageError{"--history can be at most " + std::to_string(catalog_.histories.size())};
    for (std::size_t i = 0; i < catalog_.histories.size(); ++i) {
      if (command_.history == 0 || command_.history == i + 1) chosen_.push_back(&catalog_.histories[i]);
    }
    ending_last_ = *std::ranges::max_element(chosen_, {}, end_of);
    return Done{};
  }

  /// Whether an export asks for a recent time that a running member has not archived yet.
  bool awaits_a_mark() const {
    if (command_.kind != ArchiveCommand::Kind::export_point || command_.to.kind != archive::Target::Kind::time)
      return false;
    const Duration age = Duration::nanoseconds(wall_clock().unix_nanoseconds - command_.to.value);
    if (age < Duration() || age > mark_patience || command_.to.value <= end_of(ending_last_).unix_nanoseconds)
      return false;
    std::set<std::string> locks;
    for (const archive::Filed& file : ending_last_->files())
      locks.insert(file.source->path + "/" + file.name.member + ".lock");
    return std::ranges::any_of(locks, PosixFiles::is_locked);
  }

  std::string directory_of_file() const {
    const std::filesystem::path path(command_.file);
    return path.has_parent_path() ? path.parent_path() : ".";
  }
  StorageResult<std::unique_ptr<port::File>> find_scratch() const {
    if (!command_.file.empty()) return open_scratch(directory_of_file());
    if (const char* const chosen = std::getenv("TMPDIR"); chosen != nullptr && *chosen != '\0')
      return open_scratch(chosen);
    // Disks come first: /tmp is often in memory. A container may have only the last two.
    for (const char* directory : {"/var/tmp", "/tmp", command_.directories.front().c_str(), "/dev/shm"}) {
      if (auto file = open_scratch(directory)) return file;
    }
    return StorageError{"cannot create a scratch file", "set TMPDIR to a directory that can be written"};
  }
  archive::Workplace workplace() { return {*scratch_, &progress_}; }
  std::size_t number_of(const History* history) const {
    return static_cast<std::size_t>(history - catalog_.histories.data()) + 1;
  }
  std::string heading(const History* history) const { return heading_of(*history, number_of(history)); }
  void print(const Printout& printout) const { std::fputs(printout.render(command_.writes_json).c_str(), stdout); }
  std::vector<std::string> damages() const {
    std::vector<std::string> all = unread_folders_;
    all.append_range(catalog_.damages);
    for (const History* history : chosen_) all.insert(all.end(), history->damages().begin(), history->damages().end());
    return all;
  }

  StorageStatus show_status() {
    for (const History* history : chosen_) {
      const Members members = archive::newest_members(*history);
      JsonText json = history_json(*history, number_of(history));
      backup::write_members(json, "cluster_members", members);
      print({heading(history) + spans_text(*history) + steps_text(*history) +
                 "  members of the cluster: " + backup::members_text(members) + "\n",
             json});
    }
    return Done{};
  }

  StorageStatus show_log() {
    bool is_empty = true;
    for (History* history : chosen_) {
      if (chosen_.size() > 1 && !command_.writes_json) print({heading(history)});
      const auto show = [&](const archive::Replay& replay, const archive::Entry& entry) {
        const std::string text = changes_text(replay.state().store(), entry, command_, number_of(history));
        is_empty = is_empty && text.empty();
        std::fputs(text.c_str(), stdout);
      };
      TRY(archive::visit_revisions(*history, command_.from, command_.to, workplace(), show));
      const std::vector<archive::Span> spans = history->spans();
      const auto is_outside = [&](const archive::Target& target) {
        return target.value != 0 && (target.lies_before(*spans[0].restorable) || target.lies_after(spans[0].last));
      };
      const bool has_gap = spans.size() != 1 || !spans[0].restorable || spans[0].lacks_a_base;
      if (has_gap || is_outside(command_.from) || is_outside(command_.to)) {
        std::fflush(stdout);
        std::fprintf(stderr, "Changes %s are not shown:\n%s", has_gap ? "in a gap" : "outside the archive",
                     spans_text(*history).c_str());
      }
    }
    const auto time_of = [](const archive::Target& target) {
      return target.kind == archive::Target::Kind::time ? local_time_text({target.value}) : "";
    };
    if (const std::string period = period_text(time_of(command_.from), time_of(command_.to));
        is_empty && !period.empty())
      std::fprintf(stderr, "No such change was found %s.\n", period.c_str());
    return Done{};
  }

  StorageStatus verify() {
    bool is_complete = true;
    for (History* history : chosen_) {
      const std::uint64_t applied = TRY(archive::verify(*history, workplace()));
      print({heading(history) + spans_text(*history) + "  applied " + std::to_string(applied) +
                 " entries; all their hashes agree\n",
             history_json(*history, number_of(history)).number("applied_entries", applied)});
      is_complete = is_complete && std::ranges::none_of(history->spans(), [](const archive::Span& span) {
                      return span.lacks_a_file || span.lacks_a_base;
                    });
    }
    if (const auto spans = ending_last_->spans(); spans.empty() || !spans.back().restorable)
      return StorageError{"the newest entries cannot be restored without a base"};
    return is_complete && damages().empty() ? StorageStatus(Done{}) : StorageError{"files are damaged or missing"};
  }

  /// Whether the history runs beside one that has the wanted time, and may only lack its next mark.
  bool may_reach_the_time(const History* history) const {
    if (command_.to.kind != archive::Target::Kind::time) return false;
    const WallTime end = end_of(history);
    const Duration lack = Duration::nanoseconds(command_.to.value - end.unix_nanoseconds);
    return lack > Duration() && lack <= mark_patience && std::ranges::any_of(chosen_, [&](const History* other) {
             return archive::covers(*other, command_.to) && other->spans().front().first.time < end;
           });
  }

  /// The histories that the command may mean.
  std::vector<History*> candidates() {
    std::vector<History*> found = chosen_;
    if (command_.to.kind != archive::Target::Kind::latest) {
      std::erase_if(found, [&](const History* history) {
        return !archive::covers(*history, command_.to) && !may_reach_the_time(history);
      });
    } else if (History* const newest = command_.history == 0 ? catalog_.newest() : nullptr) {
      found = {newest};
    }
    return found;
  }

  std::string refusal_text(const History& history) const {
    if (command_.to.kind == archive::Target::Kind::time) {
      const archive::TimeMatch moment = archive::find_moment(history, {command_.to.value});
      if (!moment.doubt.empty()) return doubt_text(moment);
    }
    return nearest_text(history, command_.to);
  }

  template <typename Describe>
  StorageError refuse(std::string text, const std::vector<History*>& histories, Describe describe) const {
    for (const History* history : histories) text += heading(history) + describe(*history);
    text.pop_back();
    return {text};
  }
  StorageError ambiguity(const std::vector<History*>& histories) const {
    return refuse("several histories have that point; choose one with --history\n", histories, spans_text);
  }

  StorageResult<std::unique_ptr<archive::Replay>> replay_to_point(const archive::Workplace& place) {
    const std::vector<History*> found = candidates();
    if (found.size() > 1) return ambiguity(found);
    if (command_.to.kind == archive::Target::Kind::latest && command_.history == 0 &&
        (catalog_.has_unknown_series || !unread_folders_.empty()))
      return refuse("unreadable files may have later entries; choose a history with --history\n", found, spans_text);
    auto replay =
        found.empty() ? std::unique_ptr<archive::Replay>() : archive::replay_to(*found[0], command_.to, place);
    if (!replay) return replay.error();
    if (replay.value() == nullptr) {
      return refuse("the archive cannot restore that point\n", found.empty() ? chosen_ : found,
                    [&](const History& history) { return refusal_text(history); });
    }
    if (catalog_.histories.size() > 1)
      std::fprintf(stderr, "%s%s", heading(found[0]).c_str(), spans_text(*found[0]).c_str());
    // A step does not tell on which side of it the clock was wrong, or for how long.
    if (const std::string steps = steps_text(*found[0]);
        !steps.empty() && command_.to.kind == archive::Target::Kind::time)
      std::fprintf(
          stderr,
          "Warning: a clock may have been wrong at that time. Check the revision with 'metastore archive log'.\n%s",
          steps.c_str());
    return replay;
  }

  StorageStatus export_point() {
    const std::string name = std::filesystem::path(command_.file).filename();
    std::error_code error;
    if (name.empty() || std::filesystem::is_directory(command_.file, error))
      return StorageError{"'" + command_.file + "' is not the name of a file"};
    const auto directory = TRY(PosixFiles::open_existing(directory_of_file()));
    const auto replay = TRY(replay_to_point(workplace()));
    const Printout report = summary(*replay);
    const backup::OfflineState state = std::move(*replay).take_state();
    const StorageStatus status = storage::write_complete(
        *directory, name, [&](port::File& file) { return backup::write_snapshot(state, file, &progress_); });
    if (status) print(report);
    return status;
  }

  Printout summary(const archive::Replay& replay) const {
    const kv::Applier& state = *replay.state().applier;
    JsonText json;
    write_stamp(json.string("file", command_.file), replay.stamp());
    json.number("keys", state.store().live_keys()).number("leases", state.lessor().size());
    json.number("users", state.accounts().users().size());
    return {
        "Saved " + stamp_text(replay.stamp()) + ": keys " + std::to_string(state.store().live_keys()) + ", leases " +
            std::to_string(state.lessor().size()) + ", users " + std::to_string(state.accounts().users().size()) +
            ".\nTo restore it, run this for each member, with its --name, --data-dir and the flags of its cluster:\n"
            "  metastore snapshot restore " +
            shell_word(command_.file) + "\n",
        json};
  }

  const ArchiveCommand& command_;
  ProgressLines progress_;
  std::vector<std::unique_ptr<PosixFiles>> directories_;
  std::vector<archive::Source> sources_;
  std::vector<std::string> unread_folders_;
  archive::Catalog catalog_;
  std::vector<History*> chosen_;
  History* ending_last_ = nullptr;  ///< Of the chosen histories.
  std::unique_ptr<port::File> scratch_;
};

}  // namespace

cli::Exit run_archive_command(cli::Arguments& arguments) {
  const ArchiveCommand command = TRY(archive_command_of(arguments, wall_clock()));
  // A write beyond the file size limit is an error, not a signal.
  std::signal(SIGXFSZ, SIG_IGN);
  ArchiveReading reading(command);
  const StorageStatus status = reading.run();
  if (std::fflush(stdout) != 0) return cli::failed("cannot write to standard output");
  reading.print_damages();
  return status ? cli::Exit() : cli::failed(status.error().message());
}

StorageResult<backup::OfflineState> read_archived_state(const ArchiveCommand& command) {
  std::signal(SIGXFSZ, SIG_IGN);
  ArchiveReading reading(command);
  auto state = reading.read_state();
  reading.print_damages();
  return state;
}

StorageResult<std::size_t> visit_archive(const ArchiveCommand& command, const RevisionVisit& visit) {
  std::signal(SIGXFSZ, SIG_IGN);
  return ArchiveReading(command).visit_revisions(visit);
}

}  // namespace metastore::tools
