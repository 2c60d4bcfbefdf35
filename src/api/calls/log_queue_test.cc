#include "api/calls/log_queue.h"

#include <doctest/doctest.h>

namespace metastore::api {
namespace {

TEST_CASE("a connection with many large writes does not overtake one that sends them one at a time") {
  const Limits limits = limits_for_memory(128 << 20);
  MemoryBudget budget(limits);
  Account eager(budget, 1, "eager");
  Account patient(budget, 2, "patient");
  LogQueue queue(budget);
  const auto add = [&](Account& account, std::uint64_t id) {
    queue.add({.id = RequestId(id), .method = kv::Method::put, .message = Bytes::copy_of(std::string(100'000, 'x'))},
              {}, account);
  };
  for (std::uint64_t id = 1; id <= 10; ++id) add(eager, id);
  add(patient, 11);
  CHECK(queue.take().request.id == RequestId(1));
  CHECK(queue.take().request.id == RequestId(11));
}

}  // namespace
}  // namespace metastore::api
