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

#include "storage/identity.h"
#include "storage/posix/file_posix.h"
#include "storage/posix/files_posix.h"

namespace metastore::tools {
namespace pod {
namespace {

namespace fs = std::filesystem;
using Operands = std::vector<std::string>;
using port::StorageError;
using port::StorageStatus;
using storage::PosixFiles;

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

StorageStatus list_files(const Operands& operands) {
  const auto files = PosixFiles::open_existing(operands[0]);
  const auto names = files ? files.value()->list("") : files.error();
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(files.value()->full_path(name), error);
    std::printf("%s\t%s\n", error ? "-" : std::to_string(size).c_str(), name.c_str());
  }
  return Done{};
}

StorageStatus remove_leftover(const Operands& operands) {
  constexpr std::array marks = {".former-", ".restoring", ".damaged-", ".outdated-", ".removed-", "kept-"};
  const std::string name = fs::path(operands[0]).filename();
  if (std::ranges::none_of(marks, [&](const char* mark) { return name.find(mark) != std::string::npos; }))
    return StorageError{operands[0] + " does not end in the name of a kept trace, or of files that were put aside"};
  std::error_code error;
  const std::uintmax_t count = fs::remove_all(operands[0], error);
  if (error) return StorageError{"cannot remove " + operands[0] + ": " + error.message()};
  std::printf("Files and directories removed: %ju\n", count);
  return Done{};
}

StorageStatus replace_data(const Operands& operands) {
  const fs::path path(operands[0]);
  const std::string name = path.filename();
  const std::string restored = name + ".restoring";
  const auto opened = PosixFiles::open_existing(path.has_parent_path() ? path.parent_path() : ".");
  if (!opened) return opened.error();
  PosixFiles& parent = *opened.value();
  if (!parent.exists(restored + "/" + std::string(storage::identity_path)))
    return StorageError{parent.full_path(restored) + " holds no member"};
  const auto locked = PosixFiles::open_exclusively(path);
  if (!locked) return locked.error();
  std::string former;
  for (int number = 1; former.empty() || parent.exists(former); ++number)
    former = name + ".former-" + std::to_string(number);
  StorageStatus status = parent.rename(name, former);
  if (!status) return status;
  std::printf("The former data is kept in %s\n", parent.full_path(former).c_str());
  status = parent.rename(restored, name);
  return status ? parent.sync_directory("") : status;
}

StorageStatus keep_trace(const Operands& operands) {
  std::error_code error;
  server::FlagNumber process = 0;
  // The signal would end most other programs.
  if (!server::parse_value(operands[0], process) ||
      !fs::equivalent("/proc/" + std::to_string(process) + "/exe", "/proc/self/exe", error))
    return StorageError{"process " + operands[0] + " does not run this program"};
  const auto ring = PosixFiles::open_existing(operands[1]);
  if (!ring || !PosixFiles::is_locked(operands[1] + "/lock"))
    return StorageError{"no member is recording in " + operands[1]};
  fs::remove_all(operands[1] + "/kept-signal", error);
  if (error) return StorageError{"cannot remove the former copy in " + operands[1] + ": " + error.message()};
  if (::kill(static_cast<pid_t>(process), SIGUSR1) != 0) return storage::failed("signal process", operands[0]);
  constexpr int idle_rounds_max = 200;
  const auto is_partial = [](const std::string& name) { return name.find(".partial-") != std::string::npos; };
  for (int idle_rounds = 0; idle_rounds < idle_rounds_max; ::usleep(100'000)) {
    if (ring.value()->exists("kept-signal")) return Done{};
    const auto names = ring.value()->list("");
    if (!names) return names.error();
    const bool is_copying =
        std::ranges::any_of(names.value(), is_partial) && PosixFiles::is_locked(operands[1] + "/lock");
    idle_rounds = is_copying ? 0 : idle_rounds + 1;
  }
  return StorageError{"the member has not kept its trace", "see its log"};
}

[[noreturn]] StorageStatus wait_for_signal(const Operands&) {
  // Without a handler, the first process of a container ignores these signals.
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { ::_exit(0); });
  for (;;) ::pause();
}

struct Verb {
  std::string_view form;  ///< The name, then one word for each operand.
  std::string_view help;
  StorageStatus (*run)(const Operands&);
};

constexpr Verb verbs[] = {
    {"list DIR", "Print the size and the name of each file.", list_files},
    {"read FILE", "Copy the file to standard output.", [](const Operands& given) { return transfer(given[0], false); }},
    {"write FILE", "Copy standard input to a new file.",
     [](const Operands& given) { return transfer(given[0], true); }},
    {"remove PATH", "Delete a kept trace, or files that a restore or a replacement has put aside.", remove_leftover},
    {"replace DIR", "Rename a stopped member's DIR to DIR.former-N, and DIR.restoring to DIR.", replace_data},
    {"keep-trace PID DIR", "Have that member copy its trace DIR to DIR/kept-signal, and wait for the copy.",
     keep_trace},
    {"wait", "Do nothing until SIGTERM, so that other commands can run in this container.", wait_for_signal},
};

}  // namespace
}  // namespace pod

server::Exit run_pod_command(std::span<const std::string_view> arguments) {
  const bool wants_help =
      std::ranges::any_of(arguments, [](std::string_view word) { return word == "--help" || word == "-h"; });
  std::string text = "Commands for a container without a shell:\n";
  for (const pod::Verb& verb : pod::verbs) {
    text.append("\nmetastore pod ").append(verb.form).append("\n  ").append(verb.help).append("\n");
    if (wants_help || std::ssize(arguments) != std::ranges::count(verb.form, ' ') + 1 ||
        arguments[0] != verb.form.substr(0, verb.form.find(' ')))
      continue;
    const port::StorageStatus status = verb.run(pod::Operands(arguments.begin() + 1, arguments.end()));
    if (std::fflush(stdout) != 0) return {1, {}, "metastore: cannot write to standard output\n"};
    return status ? server::Exit() : server::Exit{1, {}, "metastore: " + status.error().message() + "\n"};
  }
  return wants_help ? server::Exit{0, text, {}} : server::Exit{2, {}, text};
}

}  // namespace metastore::tools
