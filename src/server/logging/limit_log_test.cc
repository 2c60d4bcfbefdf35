#include "server/logging/limit_log.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

#include "api/testing/fake_ports.h"
#include "core/base/limit_line.h"
#include "core/base/memory.h"
#include "server/flags/configuration.h"
#include "server/process/process_posix.h"
#include "storage/posix/temp_directory_posix.h"

namespace metastore::server::limit_log_test {
namespace {

TEST_CASE("every refusal is counted, and a few are logged with the flag that raises the limit") {
  api::testing::ManualLoop loop;
  api::testing::FakeLog sink;
  LimitLog log({.backups_max = 3}, loop, sink);
  for (int i = 0; i < 100; ++i) log.log({limit_line(&Limits::backups_max)});
  log.log({limit_line(&Limits::streams_max), {LogLevel::info, "another line", {}}});
  CHECK(sink.lines.size() == 5 + 2);
  loop.advance(Duration::seconds(10));
  log.log({limit_line(&Limits::backups_max)});
  CHECK(log.counts().at("backups_max").total == 101);
  CHECK(sink.lines.back().fields == std::vector<LogField>{{"limit", std::string("backups_max")},
                                                          {"value", std::uint64_t{3}},
                                                          {"raise-with", std::string("--limits=backups_max=N")},
                                                          {"times", std::uint64_t{101}}});
  log.log({limit_line(&Limits::connections_max)});
  CHECK(sink.lines.back().fields[2] ==
        LogField{"raise-with", std::string("--limits=connections_max=N, within ulimit -n")});
}

TEST_CASE("a small machine lowers defaults, and --limits overrides them") {
  CHECK(limits_for_memory(std::uint64_t{1} << 40, default_quota_bytes) == Limits());
  const std::vector<std::string_view> arguments = {"--limits=streams_max=1000000"};
  const auto configuration = configure(parse_flags(arguments, {}).value(), 128 << 20);
  REQUIRE(configuration.ok());
  CHECK(configuration.value().member.config.limits.streams_max == 1'000'000);
  CHECK(configuration.value().member.config.limits.value_cache_bytes == 32 << 20);
}

TEST_CASE("the usable memory and cores are the lowest limits of the control groups") {
  const storage::TempDirectory root;
  const auto put = [&](const std::string& path, std::string_view text) {
    std::filesystem::create_directories(std::filesystem::path(root.path() + path).parent_path());
    std::ofstream(root.path() + path) << text;
  };
  CHECK(usable_memory_bytes(root.path()) > 1 << 20);
  put("/proc/self/cgroup", "3:cpu:/x\n0::/pods/one\n");
  put("/sys/fs/cgroup/pods/one/memory.max", "max\n");
  put("/sys/fs/cgroup/pods/memory.max", "5000\n");
  CHECK(usable_memory_bytes(root.path()) == 5'000);
  put("/proc/self/cgroup", "4:memory:/docker/hidden\n");
  put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "7000\n");
  CHECK(usable_memory_bytes(root.path()) == 7'000);

  const std::size_t cores = usable_cores(root.path());
  put("/proc/self/cgroup", "3:cpu,cpuacct:/x\n0::/pods/one\n");
  put("/sys/fs/cgroup/pods/one/cpu.max", "max 100000\n");
  put("/sys/fs/cgroup/cpu/x/cpu.cfs_quota_us", "-1\n");
  put("/sys/fs/cgroup/cpu/x/cpu.cfs_period_us", "100000\n");
  CHECK(usable_cores(root.path()) == cores);
  put("/sys/fs/cgroup/pods/cpu.max", "150000 100000\n");
  CHECK(usable_cores(root.path()) == 1);
  put("/sys/fs/cgroup/pods/cpu.max", "max 100000\n");
  put("/sys/fs/cgroup/cpu/x/cpu.cfs_quota_us", "20000\n");
  CHECK(usable_cores(root.path()) == 1);
}

TEST_CASE("--memory-limit takes the units of Kubernetes") {
  const auto limit = [](std::string_view size) -> std::uint64_t {
    const auto made =
        configure(parse_flags(std::vector<std::string_view>{"--memory-limit", size}, {}).value(), 1 << 30);
    return made ? made.value().member.config.limits.memory_bytes_max : 0;
  };
  for (const char* size : {"536870912", "512Mi", "512MiB", "512 MiB", "524288Ki"}) CHECK(limit(size) == 512 << 20);
  CHECK(limit("2GB") == 2'000'000'000);
  CHECK(limit("0") == 1 << 30);
  for (const char* size : {"512", "1.5Gi", "Gi", "-1", "512Xi", "512Mix", "99999999999Ti"}) CHECK(limit(size) == 0);
}

}  // namespace
}  // namespace metastore::server::limit_log_test
