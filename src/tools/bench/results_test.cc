#include "tools/bench/results.h"

#include <doctest/doctest.h>

namespace metastore::bench {
namespace {

TEST_CASE("bench: the limit is the part that was always busy") {
  CHECK(limit_of({.cores = 30, .client = 50, .loop = 60}) == "");
  CHECK(limit_of({.cores = 30, .client = 99, .loop = 60}) == "client");
  CHECK(limit_of({.cores = 30, .client = 90, .loop = 99}) == "loop");
  CHECK(limit_of({.cores = 95, .client = 90, .loop = 99}) == "cores");
}

TEST_CASE("bench: a row has the medians of both servers, and their ratios") {
  const Figures ours = median_of({{3'000'000, 50, 900, "loop"}, {1'200'000, 1'500, 800, "client"}, {9, 9'000, 7'000}});
  const Results results{.versions = {"0.10.0", "3.7.5"}, .rows = {{"put", "put", {ours, {300'000, 120'000, 45'000}}}}};
  CHECK(
      results.text().contains("put                          MetaStore   1,200,000     1.50     0.90  client\n"
                              "                             etcd          300,000      120     45.0\n"
                              "                             ratio            4.00    0.012    0.020\n"));
}

}  // namespace
}  // namespace metastore::bench
