#include "core/watch/eager_progress.h"

#include <doctest/doctest.h>

#include "core/watch/driver_test.h"

namespace metastore::watch::eager_progress_test {
namespace {

constexpr std::uint64_t connection = 7;

/// One stream that watches a quiet key.
struct Quiet : Driver {
  explicit Quiet(bool is_eager = true) : Driver({}, is_eager) {
    hub.open(first_stream, connection);
    watch({.key = "quiet"});
    flush();
  }
  std::string after(Duration pause) {
    now = now + pause;
    return described(flush());
  }
  std::string request() {
    ask(ProgressRequest{});
    return after(Duration());
  }
  std::string write_and_read(std::uint64_t reader = connection) {
    put("busy");
    hub.on_read(reader);
    return after(Duration::milliseconds(1));
  }
};

TEST_CASE("a stream that asks for progress once gets one notification") {
  Quiet stream;
  CHECK(stream.request() == "-1: header@1\n");
  CHECK(stream.write_and_read().empty());
  stream.after(Duration::seconds(3));
  CHECK(stream.request() == "-1: header@2\n");
  CHECK(stream.write_and_read().empty());
}

TEST_CASE("a stream that keeps asking is told each newer revision that a read on its connection shows") {
  Quiet stream;
  stream.request();
  stream.after(Duration::milliseconds(100));
  stream.request();
  CHECK(stream.write_and_read() == "-1: header@2\n");
  stream.hub.on_read(connection);
  CHECK(stream.after(Duration::milliseconds(1)).empty());
  stream.put("busy");
  CHECK(stream.after(Duration::milliseconds(1)).empty());
  CHECK(stream.write_and_read(connection + 1).empty());
  stream.put("quiet");
  CHECK(stream.write_and_read() == "0: put quiet@5 header@6\n-1: header@6\n");

  stream.after(Duration::seconds(1));
  CHECK(stream.write_and_read().empty());
  stream.hub.on_read(connection);
  CHECK(stream.request() == "-1: header@7\n");
  CHECK(stream.write_and_read() == "-1: header@8\n");
}

TEST_CASE("a read at another member notifies the streams that keep asking, and more rarely if they are many") {
  for (const std::uint64_t streams : {1u, 10u}) {
    Quiet stream;
    for (std::uint64_t id = 1; id <= streams; ++id) {
      stream.hub.open(RequestId(100 + id), 100 + id);
      stream.watch({.key = "quiet"}, RequestId(100 + id));
      for (int i = 0; i < 2; ++i) stream.ask(ProgressRequest{}, RequestId(100 + id));
    }
    stream.flush();
    std::size_t notifications = 0;
    for (std::uint64_t round = 1; round <= 400; ++round) {
      stream.now = stream.now + Duration::milliseconds(1);
      stream.put("busy");
      stream.hub.on_read_elsewhere(round);
      notifications += stream.flush().size();
    }
    CHECK(notifications == 200 / streams);
    for (int i = 0; i < 2; ++i) stream.after(Duration::milliseconds(200));
    stream.put("busy");
    stream.hub.on_read_elsewhere(400);
    CHECK(stream.hub.wake_at() == Instant::never());
  }
}

TEST_CASE("a progress request that cannot be answered yet is kept, and answered once") {
  Quiet stream;
  stream.watch({.key = "quiet", .start_revision = 4});
  stream.flush();
  CHECK(stream.request().empty());
  CHECK(stream.request().empty());
  int turns = 0;
  for (; stream.now < Instant::from_nanoseconds(0) + Duration::seconds(10); ++turns) {
    REQUIRE(stream.after(stream.hub.wake_at() - stream.now).empty());
  }
  CHECK(turns < 50);
  stream.put("busy");
  stream.put("busy");
  CHECK(stream.after(stream.hub.wake_at() - stream.now) == "-1: header@3\n");
  CHECK(stream.hub.wake_at() == Instant::never());
}

TEST_CASE("a closed stream leaves no kept progress request") {
  Quiet stream;
  stream.watch({.key = "quiet", .start_revision = 4});
  stream.request();
  stream.hub.close(first_stream);
  CHECK(stream.hub.wake_at() == Instant::never());
}

TEST_CASE("without eager progress, reads cause no notification and no request is kept") {
  Quiet stream(false);
  stream.request();
  stream.request();
  CHECK(stream.write_and_read().empty());
  stream.watch({.key = "quiet", .start_revision = 4});
  stream.request();
  stream.put("busy");
  CHECK(stream.after(Duration::seconds(2)).empty());
}

}  // namespace
}  // namespace metastore::watch::eager_progress_test
