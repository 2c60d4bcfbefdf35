#include "core/watch/batches.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace metastore::watch {

TEST_CASE("watchers share a batch and its block until their events differ") {
  Batches batches;
  std::array<Batch, 4> of{};
  const auto give = [&](BytesView event, std::initializer_list<std::size_t> watchers) {
    Batches::Offer offer = batches.offer({Bytes::copy_of(event)}, Revision(2));
    for (const std::size_t watcher : watchers) batches.add(offer, of.at(watcher));
  };
  const auto block = [&](std::size_t watcher) {
    return batches.join({}, batches.events_of(of.at(watcher)), 9).parts.at(1);
  };
  give("a", {0, 1, 2});
  give("b", {2});
  give("c", {0, 1, 2, 3});
  CHECK((of[0] == of[1]));
  CHECK(std::string(block(2).view()) == "abc");
  CHECK(std::string(block(3).view()) == "c");
  const Bytes first = block(0);
  CHECK(std::string(first.view()) == "ac");
  CHECK((block(1).data() == first.data()));

  // The next turn uses the same numbers for other events.
  const Batch last = of[1];
  batches.clear();
  of = {};
  for (const char* event : {"x", "y", "z"}) give(event, {0});
  REQUIRE((of[0] == last));
  CHECK(std::string(block(0).view()) == "xyz");
  CHECK(batches.bytes() == 3);
}

}  // namespace metastore::watch
