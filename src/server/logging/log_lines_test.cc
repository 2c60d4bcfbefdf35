#include "server/logging/log_lines.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <limits>
#include <nlohmann/json.hpp>

#include "core/base/text.h"
#include "server/logging/log_posix.h"
#include "server/logging/log_queue.h"
#include "server/process/exit_posix.h"
#include "storage/posix/temp_directory_posix.h"

namespace metastore::server {
namespace {

constexpr WallTime moment{1'767'323'045'000'007'999};  // 2026-01-02T03:04:05.000007999Z

std::string line_of(const LogLine& line, WallTime time = moment) {
  std::string out;
  append_log_line(out, time, line);
  return out;
}

TEST_CASE("a line has zap's keys in zap's order, then its own fields") {
  const LogLine line{.level = LogLevel::warn,
                     .message = "disk is slow",
                     .fields = {{"member", std::string("8e9e")}, {"took", std::int64_t{-3}}, {"id", ~std::uint64_t{0}}},
                     .source = {"../../src/core/raft/election.cc", 42}};
  CHECK(line_of(line) ==
        "{\"level\":\"warn\",\"ts\":\"2026-01-02T03:04:05.000007Z\",\"caller\":\"raft/election.cc:42\","
        "\"msg\":\"disk is slow\",\"member\":\"8e9e\",\"took\":-3,\"id\":18446744073709551615}\n");
}

TEST_CASE("the caller is the place that made the line") {
  const nlohmann::json parsed = nlohmann::json::parse(line_of({LogLevel::info, "x", {}}));
  CHECK(parsed["caller"] == "logging/log_lines_test.cc:" + std::to_string(__LINE__ - 1));
}

TEST_CASE("every level gives valid JSON with the four keys") {
  const std::pair<LogLevel, const char*> levels[] = {
      {LogLevel::debug, "debug"}, {LogLevel::info, "info"}, {LogLevel::warn, "warn"}, {LogLevel::error, "error"}};
  for (const auto& [level, name] : levels) {
    const nlohmann::json parsed = nlohmann::json::parse(line_of({level, "m", {}}));
    CHECK(parsed["level"] == name);
    CHECK(parsed["msg"] == "m");
    CHECK(parsed.contains("ts"));
    CHECK(parsed.contains("caller"));
  }
}

TEST_CASE("any bytes in a field give one line of valid JSON") {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) all += static_cast<char>(byte);
  const std::string line = line_of({LogLevel::info, "bytes", {{"key", all}}});
  CHECK(line.find('\n') == line.size() - 1);
  const std::string value = nlohmann::json::parse(line)["key"];
  CHECK(value.substr(0, 128) == all.substr(0, 128));
  CHECK(value.size() == 128 + 128 * 3);
}

TEST_CASE("valid UTF-8 is unchanged, and invalid bytes are replaced one by one") {
  const auto through = [](const std::string& text) {
    return nlohmann::json::parse(line_of({LogLevel::info, "m", {{"v", text}}}))["v"].get<std::string>();
  };
  for (const char* good : {"\u00e9", "\u20ac", "\U0001f642", "\xed\x9f\xbf", "\ue000", "\U0010ffff"})
    CHECK(through(good) == good);
  const std::string mark = "\ufffd";
  CHECK(through("a\xc3") == "a" + mark);
  CHECK(through("\xc0\xaf") == mark + mark);
  CHECK(through("\xe0\x80\x80") == mark + mark + mark);
  CHECK(through("\xed\xa0\x80") == mark + mark + mark);
  CHECK(through("\xf4\x90\x80\x80") == mark + mark + mark + mark);
  CHECK(through("\xe2\x82z") == mark + mark + "z");
}

TEST_CASE("control characters and marks of direction are escaped in the message and in each field") {
  // DEL, CSI, a right-to-left override, a line separator and a tag, which needs a surrogate pair.
  const std::string name = std::string("a\x1b\x7f\xc2\x9b\xe2\x80") + "\xae\u2028\U000e0041z";
  const std::string escaped = R"(a\u001b\u007f\u009b\u202e\u2028\udb40\udc41z)";
  const LogLine line{.level = LogLevel::info, .message = "m", .fields = {{"user-name", name}}, .sentence = name};
  CHECK(nlohmann::json::parse(line_of(line))["user-name"] == name);
  for (const LogFormat format : {LogFormat::json, LogFormat::console}) {
    std::string out;
    append_log_line(out, moment, line, format);
    CAPTURE(out);
    CHECK(out.find(escaped) < out.find("user-name"));
    CHECK(out.find(escaped, out.find("user-name")) != std::string::npos);
  }
}

TEST_CASE("times are correct across leap years and centuries") {
  const auto ts = [](std::int64_t seconds) {
    const std::string line = line_of({LogLevel::info, "m", {}}, WallTime{seconds * 1'000'000'000});
    return nlohmann::json::parse(line)["ts"].get<std::string>();
  };
  CHECK(ts(0) == "1970-01-01T00:00:00.000000Z");
  CHECK(ts(951'782'400) == "2000-02-29T00:00:00.000000Z");
  CHECK(ts(1'709'251'199) == "2024-02-29T23:59:59.000000Z");
  CHECK(ts(4'107'542'400) == "2100-03-01T00:00:00.000000Z");
}

struct StoppedClock final : port::Loop {
  Instant now() const override { return {}; }
  WallTime wall_now() const override { return moment; }
  std::array<std::uint64_t, 2> entropy() override { return {}; }
  void run_soon(port::Task&) override {}
  void run_at(port::Task&, Instant) override {}
  void cancel(port::Task&) override {}
};

TEST_CASE("the sink writes whole lines of its level and above") {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  StoppedClock clock;
  LogPosix sink(clock, {.level = LogLevel::warn, .descriptors = {ends[1]}});
  REQUIRE(sink.open().ok());
  sink.log({{LogLevel::info, "quiet", {}}, {LogLevel::warn, "loud", {}}, {LogLevel::error, "louder", {}}});
  sink.log({{LogLevel::debug, "quiet", {}}});
  wait_for_log();
  close(ends[1]);
  std::string text(4096, '\0');
  const ssize_t size = read(ends[0], text.data(), text.size());
  REQUIRE(size > 0);
  text.resize(static_cast<std::size_t>(size));
  close(ends[0]);
  CHECK(!text.contains("quiet"));
  const std::size_t first_end = text.find('\n');
  CHECK(nlohmann::json::parse(text.substr(0, first_end))["msg"] == "loud");
  CHECK(nlohmann::json::parse(text.substr(first_end))["msg"] == "louder");
}

TEST_CASE("a full queue drops the oldest lines of the lowest level, and keeps the order") {
  LogQueue queue;
  queue.push(LogLevel::error, "E");
  queue.push(LogLevel::info, "a");
  queue.push(LogLevel::warn, "W");
  queue.push(LogLevel::info, "b");
  queue.push(LogLevel::debug, "d");
  queue.push(LogLevel::error, "F");
  CHECK(queue.shrink_to(4) == 2);
  CHECK(queue.pop(0).text == "E");
  CHECK(queue.pop(2).text == "Wb");
  CHECK(queue.pop(2).level == LogLevel::error);
  CHECK(queue.empty());
}

TEST_CASE("a flood of warnings leaves room for the last line of a lower level") {
  LogQueue queue;
  for (int i = 0; i < 20; ++i) queue.push(LogLevel::warn, "W");
  queue.push(LogLevel::info, "a");
  queue.push(LogLevel::info, "b");
  CHECK(queue.shrink_to(8) == 14);
  CHECK(queue.pop(8).text == "WWWWWWWb");
}

TEST_CASE("lines that cannot be written are counted") {
  StoppedClock clock;
  LogPosix sink(clock, {.files = {"/dev/full"}});
  REQUIRE(sink.open().ok());
  sink.log({{LogLevel::info, "one", {}}, {LogLevel::info, "two", {}}});
  wait_for_log();
  CHECK(sink.dropped_lines().load() == 2);
}

TEST_CASE("a console line has tabs between its parts, and its fields as JSON") {
  std::string text;
  append_log_line(text, {}, {LogLevel::warn, "hello", {{"a", "x\n"}, {"b", std::int64_t{2}}}, {"a/b/c.cc", 7}},
                  LogFormat::console);
  CHECK(text == "1970-01-01T00:00:00.000000Z\twarn\tb/c.cc:7\thello\t{\"a\": \"x\\n\", \"b\": 2}\n");
}

TEST_CASE("rotation loses no line, also within one millisecond") {
  const storage::TempDirectory directory;
  StoppedClock clock;
  {
    LogPosix sink(clock, {.files = {directory.path() + "/a.log"}, .rotation = LogRotation{.bytes_max = 500}});
    REQUIRE(sink.open().ok());
    for (int i = 0; i < 30; ++i) sink.log({{LogLevel::info, "line", {}}});
  }
  int lines = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory.path())) {
    CHECK(entry.file_size() <= 500);
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line); ++lines) CHECK(nlohmann::json::parse(line)["msg"] == "line");
  }
  CHECK(lines == 30);
}

TEST_CASE("the journal gets each line with its priority") {
  const storage::TempDirectory directory;
  const std::string path = directory.path() + "/journal";
  sockaddr_un address{AF_UNIX, {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  const int journal = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  REQUIRE(bind(journal, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  StoppedClock clock;
  LogPosix sink(clock, {.journal_socket = path});
  REQUIRE(sink.open().ok());
  sink.log({{LogLevel::warn, "loud", {}}});
  wait_for_log();
  std::string entry(4096, '\0');
  CHECK(read(journal, entry.data(), entry.size()) > 0);
  close(journal);
  CHECK(entry.starts_with("PRIORITY=4\nSYSLOG_IDENTIFIER=metastore\nMESSAGE={\"level\":\"warn\""));
}

TEST_CASE("ids have the format of etcd") {
  CHECK(hexadecimal(0) == "0");
  CHECK(hexadecimal(0x0123456789abcdef) == "123456789abcdef");
}

}  // namespace
}  // namespace metastore::server
