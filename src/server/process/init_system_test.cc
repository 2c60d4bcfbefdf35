#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <string>
#include <vector>

#include "server/process/init_system_posix.h"

namespace metastore::server {
namespace {

/// A loop with one task and a clock that the test moves.
struct OneTaskLoop final : port::Loop {
  Instant now() const override { return moment; }
  WallTime wall_now() const override { return {}; }
  std::array<std::uint64_t, 2> entropy() override { return {}; }
  void run_soon(port::Task&) override { FAIL("not asked for"); }
  void run_at(port::Task& wanted, Instant when) override {
    task = &wanted;
    at = when;
  }
  void cancel(port::Task&) override { at = Instant::never(); }

  void advance(Duration duration) {
    moment = moment + duration;
    if (at <= moment) task->run();
  }

  Instant moment = Instant::from_nanoseconds(1'000'000'000);
  port::Task* task = nullptr;
  Instant at = Instant::never();
};

struct Lines final : port::Logger {
  void log(const std::vector<LogLine>& more) override { count += more.size(); }
  std::size_t count = 0;
};

/// The init system's socket. Its name is abstract, so no file is left behind.
struct Heard {
  Heard() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path + 1, name.data() + 1, name.size() - 1);
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
    REQUIRE(::bind(descriptor, reinterpret_cast<const sockaddr*>(&address), length) == 0);
  }
  ~Heard() { ::close(descriptor); }
  Heard(const Heard&) = delete;
  Heard& operator=(const Heard&) = delete;

  /// The next message; empty if there is none.
  std::string next() const {
    std::array<char, 65'536> text;
    const ssize_t size = ::recv(descriptor, text.data(), text.size(), MSG_DONTWAIT);
    return size < 0 ? "" : std::string(text.data(), static_cast<std::size_t>(size));
  }

  const std::string name = "@metastore-init-system-test-" + std::to_string(::getpid());
  const std::string variable = "NOTIFY_SOCKET=" + name;
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM, 0);
};

TEST_CASE("the init system gets each state, and watchdog messages as often as it requires") {
  const Heard heard;
  OneTaskLoop loop;
  Lines log;
  const std::string process = "WATCHDOG_PID=" + std::to_string(::getpid());
  const std::vector<std::string_view> environment = {"HOME=/", heard.variable, "WATCHDOG_USEC=2000000", process};
  InitSystem init_system(loop, log, environment);
  loop.advance(Duration());
  CHECK(heard.next() == "WATCHDOG=1\n");
  init_system.tell("READY=1");
  CHECK(heard.next() == "READY=1\n");
  loop.advance(Duration::milliseconds(999));
  CHECK(heard.next().empty());
  loop.advance(Duration::milliseconds(1));
  CHECK(heard.next() == "WATCHDOG=1\n");
  CHECK(log.count == 0);
}

TEST_CASE("a message that finds the socket's queue full is sent again") {
  const Heard heard;
  OneTaskLoop loop;
  Lines log;
  const std::vector<std::string_view> environment = {heard.variable, "WATCHDOG_USEC=2000000", "WATCHDOG_PID=1"};
  InitSystem init_system(loop, log, environment);
  for (int i = 0; i < 2'000; ++i) init_system.tell("STATUS=");
  init_system.tell("READY=1");
  std::string all;
  for (int round = 0; round < 100 && !all.ends_with("READY=1\n"); ++round) {
    for (std::string text = heard.next(); !text.empty(); text = heard.next()) all = text;
    loop.advance(Duration::milliseconds(20));
  }
  CHECK(all.ends_with("READY=1\n"));
  CHECK(loop.at == Instant::never());
}

TEST_CASE("without an init system nothing is sent, and an unreachable one is logged once") {
  OneTaskLoop loop;
  Lines log;
  InitSystem(loop, log, {}).tell("READY=1");
  CHECK(log.count == 0);
  const std::string too_long = "NOTIFY_SOCKET=/" + std::string(200, 'x');
  for (const std::string_view variable :
       {std::string_view("NOTIFY_SOCKET=/nowhere/notify"), std::string_view(too_long)}) {
    log.count = 0;
    InitSystem init_system(loop, log, std::array{variable});
    init_system.tell("READY=1");
    init_system.tell("STOPPING=1");
    CHECK(log.count == 1);
  }
}

}  // namespace
}  // namespace metastore::server
