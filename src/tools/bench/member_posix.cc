#include "tools/bench/member_posix.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <csignal>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/base/text.h"
#include "tools/bench/load_openssl.h"

namespace metastore::bench {
namespace {

sockaddr_in loopback(int port) {
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<std::uint16_t>(port)),
          .sin_addr = {htonl(INADDR_LOOPBACK)},
          .sin_zero = {}};
}

/// The socket stays bound, so that no other program gets the port. A server with SO_REUSEADDR can still listen there.
/// Source: socket(7).
int reserve_port() {
  const int holder = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  if (::setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::bind(holder, reinterpret_cast<sockaddr*>(&address), size) != 0 ||
      ::getsockname(holder, reinterpret_cast<sockaddr*>(&address), &size) != 0) {
    die(std::string("no port of 127.0.0.1 is free: ") + std::strerror(errno));
  }
  return ntohs(address.sin_port);
}

bool is_listening(int port) {
  const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = loopback(port);
  const bool is_open = ::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(probe);
  return is_open;
}

std::string content_of(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

/// Requires: this process has no other thread.
pid_t spawn(const std::string& program, std::vector<std::string> flags, const std::string& output) {
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  if (child < 0) die(std::string("cannot start a process: ") + std::strerror(errno));
  if (child > 0) return child;
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) ::_exit(1);
  const int file = ::open(output.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (::dup2(file, STDOUT_FILENO) < 0 || ::dup2(file, STDERR_FILENO) < 0) ::_exit(1);
  flags.insert(flags.begin(), program);
  std::vector<char*> words;
  for (std::string& flag : flags) words.push_back(flag.data());
  words.push_back(nullptr);
  // A variable could lead the member to the files or peers of a real one.
  std::vector<char*> variables;
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string_view variable = *next;
    if (variable.starts_with("PATH=") || variable.starts_with("LD_LIBRARY_PATH=")) variables.push_back(*next);
  }
  variables.push_back(nullptr);
  ::execvpe(words[0], words.data(), variables.data());
  ::dprintf(STDERR_FILENO, "it cannot be run: %s\n", std::strerror(errno));
  ::_exit(1);
}

}  // namespace

std::string output_of(const Product& product, const std::string& flag, const std::string& folder) {
  ::waitpid(spawn(product.program, {flag}, folder + "/output"), nullptr, 0);
  return content_of(folder + "/output");
}

std::string last_words_in(const std::string& folder) {
  std::string lines;
  for (const char* name : {"MetaStore", "etcd"}) {
    const std::string log = content_of(folder + "/" + name + ".log");
    const std::vector<std::string_view> all = split(log, '\n');
    if (!all.empty())
      lines += std::string(name) + "'s last line was: " + to_notation(all.back().substr(0, 1'000)) + "\n";
  }
  return lines;
}

MemberProcess::MemberProcess(Product product, const std::string& folder, const std::string& certificate)
    : product_(std::move(product)), directory_(folder + "/" + product_.name), port_(reserve_port()) {
  const auto url_at = [](const std::string& scheme, int port) {
    return scheme + "://127.0.0.1:" + std::to_string(port);
  };
  const std::string client = url_at(certificate.empty() ? "http" : "https", port_);
  const std::string peer = url_at("http", reserve_port());
  endpoint_ = certificate.empty() ? client.substr(std::strlen("http://")) : client;
  flags_ = {"--name=bench",
            "--data-dir=" + directory_,
            "--listen-client-urls=" + client,
            "--advertise-client-urls=" + client,
            "--listen-peer-urls=" + peer,
            "--initial-advertise-peer-urls=" + peer,
            "--initial-cluster=bench=" + peer,
            "--quota-backend-bytes=8589934592",
            "--log-level=error"};
  if (certificate.empty()) return;
  for (const char* flag : {"--cert-file=", "--key-file="}) flags_.push_back(flag + certificate);
  // etcd refuses a file of authorities that also has a key.
  const std::string both = content_of(certificate);
  std::ofstream(directory_ + ".pem") << both.substr(0, both.find("-----BEGIN PRIVATE KEY"));
  flags_.push_back("--trusted-ca-file=" + directory_ + ".pem");
  flags_.emplace_back("--client-cert-auth");
  // A port of its own for HTTP doubles etcd's rate with TLS. Early versions lack the flag.
  if (const std::string flag = "--listen-client-http-urls"; output_of(product_, "--help", folder).contains(flag))
    flags_.push_back(flag + "=" + url_at("https", reserve_port()));
}

MemberProcess::~MemberProcess() {
  kill();
  // What is left goes with the whole folder.
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

void MemberProcess::start() {
  process_ = spawn(product_.program, flags_, directory_ + ".log");
  for (const auto end = Clock::now() + std::chrono::seconds(60); !is_listening(port_); ::poll(nullptr, 0, 1)) {
    if (::waitpid(process_, nullptr, WNOHANG) != 0 || Clock::now() > end) die(product_.program + " does not start");
  }
  Options read{endpoint_, "range"};
  read.numbers["requests"] = 1;
  read.numbers["value"] = 0;
  if (const Report report = run_load(connect_for_load(read), read); report.errors > 0)
    die(product_.name + " does not serve: " + to_notation(report.first_error));
}

void MemberProcess::kill() {
  if (process_ == 0) return;
  ::kill(process_, SIGKILL);
  ::waitpid(std::exchange(process_, 0), nullptr, 0);
}

double MemberProcess::cpu() const {
  clockid_t clock = 0;
  timespec time{};
  if (::clock_getcpuclockid(process_, &clock) != 0 || ::clock_gettime(clock, &time) != 0)
    die(product_.name + " has exited");
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

double MemberProcess::main_thread_cpu() const {
  // Source: Linux's Documentation/scheduler/sched-stats.rst.
  double nanoseconds = 0;
  std::ifstream("/proc/" + std::to_string(process_) + "/schedstat") >> nanoseconds;
  return nanoseconds / 1e9;
}

}  // namespace metastore::bench
