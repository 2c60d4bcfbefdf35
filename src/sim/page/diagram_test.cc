#include "sim/page/diagram.h"

#include <doctest/doctest.h>

namespace metastore::sim::diagram_test {
namespace {

TEST_CASE("a diagram with few moments and too many marks keeps its first and its last moment") {
  constexpr std::size_t moments = 600;
  Diagram diagram;
  for (std::size_t moment = 0; moment < moments; ++moment) {
    for (int watcher = 0; watcher < 500; ++watcher) diagram.add("watcher", MarkKind::watch, "is sent");
    diagram.end_moment(Instant(), moment);
  }
  diagram.thin_out();
  CHECK(diagram.happenings().size() <= marks_kept);
  CHECK(diagram.happenings().size() > marks_kept / 2);
  CHECK(diagram.moments().front().number == 0);
  CHECK(diagram.moments().back().number == moments - 1);
}

}  // namespace
}  // namespace metastore::sim::diagram_test
