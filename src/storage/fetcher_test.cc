#include "storage/fetcher.h"

#include <doctest/doctest.h>

#include <array>

#include "core/mvcc/hash.h"

namespace metastore::storage::fetcher_test {
namespace {

struct HeldWorker final : port::Worker {
  void submit(port::Job& submitted) override { REQUIRE(std::exchange(job, &submitted) == nullptr); }
  void finish() {
    REQUIRE(job != nullptr);
    job->run();
    std::exchange(job, nullptr)->done();
  }
  port::Job* job = nullptr;
};

/// Every record has the same message, and one fills a job.
struct TwoBulkLanes : port::RecordSource, port::Inbox {
  TwoBulkLanes() { fetcher.add_bulk_lane(workers[2]); }

  void ask(std::uint64_t id, bool is_bulk) {
    fetcher.fetch({{id, is_bulk, {{{}, {mvcc::hash_of("good", {}, false), 4}}}}});
  }
  port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane lane) override {
    lanes.push_back(static_cast<int>(lane));
    for (port::RecordRead& read : reads) read.is_found = stored.copy(read.message, read.record.digest.size) > 0;
    return Done{};
  }
  void post(Event event) override { fetched.push_back(static_cast<int>(get_as<Fetched>(event).id)); }
  void storage_failed(const port::StorageError&) override { has_failed = true; }

  BytesView stored = "good";
  std::array<HeldWorker, 3> workers;
  Fetcher fetcher{*this, workers[0], workers[1], *this, 4};
  std::vector<int> lanes;
  std::vector<int> fetched;
  bool has_failed = false;
};

TEST_CASE_FIXTURE(TwoBulkLanes, "a slow bulk fetch delays neither another bulk fetch nor a light one") {
  for (const std::uint64_t id : {1, 2, 3, 4}) ask(id, id < 4);
  for (const std::size_t worker : {2, 2, 0, 1}) workers.at(worker).finish();
  CHECK(fetched == std::vector{2, 3, 4, 1});
  CHECK(lanes == std::vector{2, 2, 0, 1});
}

TEST_CASE_FIXTURE(TwoBulkLanes, "a damaged value in a further lane stops the member") {
  for (const std::uint64_t id : {1, 2}) ask(id, true);
  stored = "gold";
  workers[2].finish();
  CHECK(has_failed);
  CHECK(fetched.empty());
}

}  // namespace
}  // namespace metastore::storage::fetcher_test
