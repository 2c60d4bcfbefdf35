#include "tools/pod_command_posix.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "cli/values.h"
#include "core/replica/stored/image.h"
#include "core/replica/stored/state_rows.h"
#include "recorder/engine_reader_lmdb.h"
#include "storage/each_row.h"
#include "storage/identity.h"
#include "storage/posix/file_posix.h"
#include "storage/posix/files_posix.h"
#include "tools/terminal/printout.h"

namespace metastore::tools {
namespace pod {
namespace {

namespace fs = std::filesystem;
using Operands = std::vector<std::string>;
using port::StorageError;
using port::StorageStatus;
using storage::PosixFiles;

void print(bool as_json, const Printout& printout) { std::fputs(printout.render(as_json).c_str(), stdout); }

StorageStatus copy_stream(std::FILE* from, std::FILE* to, const std::string& path) {
  std::vector<char> buffer(1 << 16);
  while (const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), from)) {
    if (std::fwrite(buffer.data(), 1, size, to) != size) break;
  }
  if (std::ferror(from) != 0 || std::ferror(to) != 0) return storage::failed("copy", path);
  return Done{};
}

StorageStatus transfer(const std::string& path, bool is_upload) {
  ::umask(0077);
  std::FILE* const file = std::fopen(path.c_str(), is_upload ? "wbx" : "rb");
  if (file == nullptr) return storage::failed("open", path);
  StorageStatus status = is_upload ? copy_stream(stdin, file, path) : copy_stream(file, stdout, path);
  if (std::fclose(file) != 0 && status) return storage::failed("close", path);
  return status;
}

StorageStatus list_files(const Operands& operands, bool as_json) {
  const auto files = PosixFiles::open_existing(operands[0]);
  const auto names = TRY(files ? files.value()->list("") : files.error());
  for (const std::string& name : names) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(files.value()->full_path(name), error);
    print(as_json, {(error ? "-" : std::to_string(size)) + "\t" + name + "\n",
                    JsonText().string("name", name).raw("bytes", error ? "null" : std::to_string(size))});
  }
  return Done{};
}

StorageStatus remove_leftover(const Operands& operands, bool as_json) {
  // ".etcd-" alone could be in the name of a data directory.
  constexpr std::array marks = {".former-",   ".restoring",     ".damaged-",  ".outdated-", ".removed-",    "kept-",
                                "snap.etcd-", "reverted.etcd-", ".wal.etcd-", ".tmp.etcd-", ".broken.etcd-"};
  const std::string name = fs::path(operands[0]).filename();
  const auto has = [&](const char* mark) { return name.contains(mark); };
  std::error_code error;
  const bool is_backup = (name.ends_with(".db") || name.ends_with(".db.keep") || name.ends_with(".db.vanished") ||
                          has(".db.unfinished-")) &&
                         !fs::is_directory(operands[0], error);
  if (!is_backup && std::ranges::none_of(marks, has))
    return StorageError{operands[0] + " is no backup, no kept trace, and none of the files that were put aside"};
  const std::uintmax_t count = fs::remove_all(operands[0], error);
  if (error) return StorageError{"cannot remove " + operands[0] + ": " + error.message()};
  print(as_json,
        {"Files and directories removed: " + std::to_string(count) + "\n", JsonText().number("removed", count)});
  return Done{};
}

/// Reads the last checkpoint, so it needs no login, no quorum and no running member.
StorageStatus show_authentication(const Operands& operands, bool as_json) {
  const std::string path = storage::path_in(operands[0], storage::engine_file);
  const std::string keys[] = {std::string(row_keys::auth)};
  Image image;
  storage::EachRow take([&](BytesView key, BytesView value) -> StorageStatus {
    if (key != row_keys::auth || image.take(Table::state, key, value)) return Done{};
    return StorageError{path + " is damaged"};
  });
  TRY(recorder::EngineReader().find(path, keys, take, Table::state));
  const bool is_on = image.applier->accounts().is_enabled();
  print(as_json,
        {is_on ? "Authentication is on.\n" : "Authentication is off.\n", JsonText().flag("authentication", is_on)});
  return Done{};
}

StorageStatus replace_data(const Operands& operands, bool as_json) {
  const fs::path path(operands[0]);
  const std::string name = path.filename();
  const std::string restored = name + ".restoring";
  const auto opened = TRY(PosixFiles::open_existing(path.has_parent_path() ? path.parent_path() : "."));
  PosixFiles& parent = *opened;
  if (!parent.exists(restored + "/" + std::string(storage::identity_path)))
    return StorageError{parent.full_path(restored) + " holds no member"};
  const auto locked = TRY(PosixFiles::open_exclusively(path));
  std::string former;
  for (int number = 1; former.empty() || parent.exists(former); ++number)
    former = name + ".former-" + std::to_string(number);
  StorageStatus status = parent.rename(name, former);
  TRY(status);
  const std::string kept = parent.full_path(former);
  print(as_json, {"The former data is kept in " + kept + "\n", JsonText().string("kept", kept)});
  status = parent.rename(restored, name);
  return status ? parent.sync_directory("") : status;
}

StorageStatus keep_trace(const Operands& operands) {
  std::error_code error;
  const auto process = cli::parse_value(cli::ValueKind::number, operands[0]);
  // The signal would end most other programs.
  if (!process || !fs::equivalent("/proc/" + std::to_string(process.value()) + "/exe", "/proc/self/exe", error))
    return StorageError{"process " + operands[0] + " does not run this program"};
  const auto ring = PosixFiles::open_existing(operands[1]);
  if (!ring || !PosixFiles::is_locked(operands[1] + "/lock"))
    return StorageError{"no member is recording in " + operands[1]};
  fs::remove_all(operands[1] + "/kept-signal", error);
  if (error) return StorageError{"cannot remove the former copy in " + operands[1] + ": " + error.message()};
  if (::kill(static_cast<pid_t>(process.value()), SIGUSR1) != 0) return storage::failed("signal process", operands[0]);
  constexpr int idle_rounds_max = 200;
  const auto is_partial = [](const std::string& name) { return name.contains(".partial-"); };
  for (int idle_rounds = 0; idle_rounds < idle_rounds_max; ::usleep(100'000)) {
    if (ring.value()->exists("kept-signal")) return Done{};
    const auto names = TRY(ring.value()->list(""));
    const bool is_copying = std::ranges::any_of(names, is_partial) && PosixFiles::is_locked(operands[1] + "/lock");
    idle_rounds = is_copying ? 0 : idle_rounds + 1;
  }
  return StorageError{"the member has not kept its trace", "see its log"};
}

StorageStatus sleep_for(const std::string& text) {
  const auto seconds = cli::parse_value(cli::ValueKind::number, text);
  if (!seconds || seconds.value() > 3'600) return StorageError{"SECONDS is a number from 0 to 3600"};
  ::sleep(static_cast<unsigned>(seconds.value()));
  return Done{};
}

[[noreturn]] void wait_for_signal() {
  // Without a handler, the first process of a container ignores these signals.
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { ::_exit(0); });
  for (;;) ::pause();
}

StorageStatus run_verb(const cli::Arguments& arguments) {
  const std::string_view verb = arguments.command->last_word();
  const Operands& operands = arguments.operands;
  if (verb == "list") return list_files(operands, arguments.writes_json());
  if (verb == "read" || verb == "write") return transfer(operands[0], verb == "write");
  if (verb == "remove") return remove_leftover(operands, arguments.writes_json());
  if (verb == "auth") return show_authentication(operands, arguments.writes_json());
  if (verb == "replace") return replace_data(operands, arguments.writes_json());
  if (verb == "keep-trace") return keep_trace(operands);
  if (verb == "sleep") return sleep_for(operands[0]);
  ASSERT(verb == "wait");
  wait_for_signal();
}

}  // namespace
}  // namespace pod

cli::Exit run_pod_command(cli::Arguments& arguments) {
  const port::StorageStatus status = pod::run_verb(arguments);
  if (std::fflush(stdout) != 0) return cli::failed("cannot write to standard output");
  return status ? cli::Exit() : cli::failed(status.error().message());
}

}  // namespace metastore::tools
