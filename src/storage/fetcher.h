// Executes the replica's fetches. Each lane has a worker thread of its own, so a small read waits neither for a list
// nor for a checkpoint. Bulk fetches may have several lanes, which take turns. Fetches that wait share one job. A value
// that does not have its hash never reaches the replica: the member stops (law 4).
#ifndef METASTORE_STORAGE_FETCHER_H_
#define METASTORE_STORAGE_FETCHER_H_

#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"

namespace metastore::storage {

/// Reads the messages, and checks the hashes of those that it finds. Checksums alone would pass an outdated page.
port::StorageStatus fetch_checked(port::RecordSource& source, std::span<port::RecordRead> reads,
                                  port::RecordSource::Lane lane);
/// The same in Lane::scan, for outlines that the engine has passed. So a record that it lacks is damage.
port::StorageStatus fetch_scanned(port::Engine& engine, std::span<port::RecordRead> reads);

/// Must outlive the last jobs of all workers: destroy them first.
class Fetcher final : public port::FetchExecutor {
 public:
  Fetcher(port::RecordSource& source, port::Worker& light, port::Worker& bulk, port::Inbox& inbox,
          std::uint64_t job_bytes);
  /// Requires: there are fewer than RecordSource::bulk_lanes_max.
  void add_bulk_lane(port::Worker& worker) { add_lane(bulk_, worker); }

  void fetch(std::vector<mvcc::Fetch> fetches) override;

 private:
  struct Lane;
  struct Queue {
    std::deque<mvcc::Fetch> waiting;
    std::deque<Lane*> idle;
  };
  struct Lane final : port::Job {
    Lane(Fetcher& owner_, Queue& queue_, port::Worker& worker_, port::RecordSource::Lane lane_)
        : owner(owner_), queue(queue_), worker(worker_), lane(lane_) {}
    void begin();
    void run() override { status = fetch_checked(owner.source_, reads, lane); }
    void done() override;

    Fetcher& owner;
    Queue& queue;
    port::Worker& worker;
    const port::RecordSource::Lane lane;
    std::vector<Fetched> under_way;  ///< The worker fills their messages.
    std::vector<port::RecordRead> reads;
    port::StorageStatus status = Done{};
  };

  void add_lane(Queue& queue, port::Worker& worker);
  static void begin_jobs(Queue& queue);

  port::RecordSource& source_;
  port::Inbox& inbox_;
  const std::uint64_t job_bytes_;
  Queue light_;
  Queue bulk_;
  std::deque<Lane> lanes_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_FETCHER_H_
