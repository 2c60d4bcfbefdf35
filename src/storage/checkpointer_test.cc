#include "storage/checkpointer.h"

#include <doctest/doctest.h>

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "sim/world/loop_sim.h"
#include "storage/engine_memory.h"

namespace metastore::storage::checkpointer_test {
namespace {

class ManualWorker final : public port::Worker {
 public:
  void submit(port::Job& job) override { waiting_.push_back(&job); }
  void run() {
    worked_.push_back(waiting_.front());
    waiting_.pop_front();
    worked_.back()->run();
  }
  void done() {
    port::Job* const job = worked_.front();
    worked_.pop_front();
    job->done();
  }
  bool has_job() const { return !waiting_.empty(); }

 private:
  std::deque<port::Job*> waiting_;
  std::deque<port::Job*> worked_;  ///< Jobs whose done() was not called yet.
};

class RecordingInbox final : public port::Inbox {
 public:
  void post(Event event) override {
    if (const auto* checkpoint = get_if<CheckpointWritten>(&event)) {
      written.push_back(checkpoint->applied_index.value());
    } else if (const auto* image = get_if<ImageStaged>(&event)) {
      staged.emplace_back(image->image, image->parts);
    } else if (const auto* done = get_if<ImageInstalled>(&event)) {
      installed.push_back(done->image);
    } else {
      defragmented.push_back(get_as<Defragmented>(event).failure);
    }
  }
  void storage_failed(const port::StorageError& error) override { failures.push_back(error.message()); }

  sim::World world;
  sim::LoopSim loop{world, Prng(1, "loop")};
  std::vector<std::uint64_t> written;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> staged;
  std::vector<std::uint64_t> installed;
  std::vector<std::string> defragmented;
  std::vector<std::string> failures;
};

struct FakeEngine final : port::Engine {
  explicit FakeEngine(std::vector<std::uint64_t>& written_) : written(written_) {}
  port::StorageStatus write(const Checkpoint& checkpoint) override {
    if (checkpoint.applied_index == LogIndex(13)) return port::StorageError{"the disk is gone"};
    written.push_back(checkpoint.applied_index.value());
    return Done{};
  }
  port::StorageStatus read(Table, port::RowVisitor&) override { return Done{}; }
  port::StorageStatus fetch(std::span<port::RecordRead>, Lane) override { UNREACHABLE(); }
  port::StorageResult<std::size_t> erase_some(BytesView, std::uint64_t) override { UNREACHABLE(); }
  port::StorageResult<std::optional<std::string>> defragment_some(std::uint64_t, std::uint64_t) override {
    const port::StorageResult<std::string>& result = defragments.at(defragmented++);
    if (!result) return result.error();
    return std::optional(result.value());
  }
  port::StorageResult<std::unique_ptr<port::Engine>> stage() override { UNREACHABLE(); }
  port::StorageResult<std::unique_ptr<port::Engine>> staged() override { UNREACHABLE(); }
  port::StorageStatus check() override { UNREACHABLE(); }
  port::StorageStatus install(std::unique_ptr<port::Engine>) override { UNREACHABLE(); }
  port::StorageStatus drop_staged() override { UNREACHABLE(); }
  std::uint64_t file_bytes() override { return 0; }
  std::vector<port::StorageResult<std::string>> defragments = {std::string(), std::string("no room"),
                                                               port::StorageError{"the disk is gone"}};
  std::size_t defragmented = 0;
  std::vector<std::uint64_t>& written;
};

}  // namespace

TEST_CASE("a checkpoint is answered when it is durable, and a failure is reported once") {
  std::vector<std::uint64_t> durable;
  ManualWorker worker;
  RecordingInbox inbox;
  Checkpointer checkpointer(std::make_unique<FakeEngine>(durable), worker, inbox, Limits(), inbox.loop);
  checkpointer.write({LogIndex(5), Bytes()});
  CHECK(durable.empty());
  worker.run();
  CHECK(durable == std::vector<std::uint64_t>{5});
  CHECK(inbox.written.empty());
  worker.done();
  CHECK(inbox.written == std::vector<std::uint64_t>{5});

  checkpointer.write({LogIndex(13), Bytes()});
  worker.run();
  worker.done();
  checkpointer.write({LogIndex(14), Bytes()});
  CHECK(inbox.failures == std::vector<std::string>{"the disk is gone"});
  CHECK(inbox.written == std::vector<std::uint64_t>{5});
}

TEST_CASE("a defragmentation reports success or why nothing was done, and a storage failure stops the member") {
  std::vector<std::uint64_t> durable;
  ManualWorker worker;
  RecordingInbox inbox;
  Checkpointer checkpointer(std::make_unique<FakeEngine>(durable), worker, inbox, Limits(), inbox.loop);
  for (int i = 0; i < 3; ++i) {
    checkpointer.defragment();
    worker.run();
    worker.done();
  }
  CHECK(inbox.defragmented == std::vector<std::string>{"", "no room"});
  CHECK(inbox.failures == std::vector<std::string>{"the disk is gone"});
  // No further job begins, and nothing is reported twice.
  checkpointer.defragment();
  checkpointer.write({LogIndex(5), Bytes()});
  CHECK(inbox.written.empty());
}

TEST_CASE("jobs behind a failed one do not begin") {
  std::vector<std::uint64_t> durable;
  ManualWorker worker;
  RecordingInbox inbox;
  Checkpointer checkpointer(std::make_unique<FakeEngine>(durable), worker, inbox, Limits(), inbox.loop);
  checkpointer.write({LogIndex(13), Bytes()});
  checkpointer.defragment();
  checkpointer.stage({{ImageStep::Kind::drop, 1, 0, {}}});
  // The worker does not wait until the loop has processed the failure.
  for (int jobs = 0; jobs < 3; ++jobs) worker.run();
  for (int jobs = 0; jobs < 3; ++jobs) worker.done();
  CHECK(inbox.failures == std::vector<std::string>{"the disk is gone"});
  CHECK(inbox.defragmented.empty());
}

TEST_CASE("erases follow their checkpoint in slices, and end when a snapshot replaces the rows") {
  EnginesMemory disk;
  RowWriter erases;
  for (std::uint64_t key = 0; key < 20; ++key) {
    disk.tables[Table::records][std::string(NumberKey(key).view())] = std::string(1'000, 'v');
    erases.erase(Table::records, NumberKey(key).view());
  }
  ManualWorker worker;
  RecordingInbox inbox;
  const Limits limits{.upkeep_slice_bytes = 1'000, .upkeep_rest_us = 0};
  Checkpointer checkpointer(disk.open().value(), worker, inbox, limits, inbox.loop);
  const auto work = [&] {
    worker.run();
    worker.done();
  };
  const Bytes rows = erases.take();
  checkpointer.write({LogIndex(5), rows, rows.size()});
  work();
  CHECK(inbox.written == std::vector<std::uint64_t>{5});
  CHECK(disk.tables[Table::records].size() == 20);
  work();
  CHECK(disk.tables[Table::records].size() == 16);

  // The snapshot's history begins earlier, so it has the last of these rows.
  RowWriter kept;
  kept.put(Table::records, NumberKey(std::uint64_t{19}).view(), "kept");
  checkpointer.stage({{ImageStep::Kind::last_rows, 1, 1, kept.take()}, {ImageStep::Kind::install, 1, 0, {}}});
  while (worker.has_job()) work();
  CHECK(inbox.installed.size() == 1);
  CHECK(disk.tables[Table::records].size() == 1);
}

TEST_CASE("waiting parts of a snapshot share a write, and replace the engine's rows when it is installed") {
  const auto rows = [](const std::string& key) {
    RowWriter writer;
    writer.put(Table::state, key, "v");
    return writer.take();
  };
  using Kind = ImageStep::Kind;
  EnginesMemory disk;
  disk.tables[Table::state]["former"] = "v";
  ManualWorker worker;
  RecordingInbox inbox;
  Checkpointer checkpointer(disk.open().value(), worker, inbox, Limits(), inbox.loop);
  const auto work = [&] {
    worker.run();
    worker.done();
  };
  checkpointer.stage({{Kind::rows, 7, 1, rows("a")}});
  checkpointer.stage(
      {{Kind::rows, 7, 2, rows("b")}, {Kind::rows, 7, 3, rows("c")}, {Kind::last_rows, 7, 4, rows("d")}});
  work();
  CHECK(inbox.staged == std::vector<std::pair<std::uint64_t, std::uint64_t>>{{7, 1}});
  work();
  CHECK(inbox.staged.back() == std::pair<std::uint64_t, std::uint64_t>{7, 4});
  CHECK(inbox.staged.size() == 2);
  CHECK(disk.tables[Table::state].contains("former"));

  // Another snapshot starts again, whatever was staged of the first one.
  checkpointer.stage({{Kind::rows, 8, 1, rows("e")}, {Kind::drop, 8, 0, {}}, {Kind::rows, 9, 1, rows("f")}});
  work();
  work();
  CHECK_FALSE(disk.staged.has_value());
  checkpointer.stage({{Kind::rows, 10, 1, rows("g")}, {Kind::install, 10, 0, {}}});
  for (int jobs = 0; jobs < 3; ++jobs) work();
  CHECK(inbox.installed == std::vector<std::uint64_t>{10});
  CHECK(disk.tables[Table::state].size() == 1);
  CHECK(disk.tables[Table::state].contains("g"));
  CHECK(inbox.failures.empty());
}

}  // namespace metastore::storage::checkpointer_test
