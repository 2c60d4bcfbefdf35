// Reads a running member's files for damage, about once a day: the rows of the engine, and the segments of the log that
// a restart would read. It takes slices on the engine's worker, and rests between them. It changes nothing, and what it
// finds does not stop the member, whose state in memory may be the only good one. The exception is the first pass after
// a start, which checks the values that the start has not read.
#ifndef METASTORE_STORAGE_SCRUB_H_
#define METASTORE_STORAGE_SCRUB_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/limits.h"
#include "storage/engine_jobs.h"
#include "storage/log_store.h"

namespace metastore::storage {

/// All of them outlive the scrub.
struct ScrubPorts {
  EngineJobs& jobs;
  port::Files& files;
  const LogStore& log_store;
  port::Loop& loop;
  port::Logger& log;
  port::Task& damage_found;
};

/// Must outlive the worker's last job.
class Scrub final : private port::Job, private port::RowVisitor {
 public:
  /// `checks_values`: the start has left some out. `seed` keeps the members of a cluster from scrubbing together.
  Scrub(const ScrubPorts& ports, const Limits& limits, bool checks_values, std::uint64_t seed);
  ~Scrub() { ports_.loop.cancel(timer_); }

  /// Takes the failed read of a backup. Only a pass that begins later can clear that finding.
  void add_finding(const port::StorageError& error);
  /// None if the last pass found the files whole, and no backup has failed since that pass began.
  const std::optional<port::StorageError>& finding() const { return finding_; }
  std::uint64_t passes() const { return passes_; }

 private:
  enum class Stage : std::uint8_t { small_tables, records, log };

  /// Where a pass is. The worker has it while a slice is under way.
  struct Position {
    Stage stage = Stage::small_tables;
    LogIndex checkpoint;
    Revision revision;  ///< Later records were written during the pass.
    std::string next_key;
    std::optional<Segment> segment;
    std::optional<std::uint64_t> end;  ///< None unless the segment is still being written.
    std::uint64_t offset = 0;
    std::size_t records = 0;  ///< Before that offset.
    bool is_segment_read = false;
    std::optional<std::uint32_t> crc;  ///< None before the first frame.
  };

  /// Submits the next slice when the rest is over.
  struct Timer final : port::Task {
    explicit Timer(Scrub& owner) : scrub(owner) {}
    void run() override { scrub.submit(); }
    Scrub& scrub;
  };

  void submit();
  void done() override;
  void end_pass();
  void report(std::optional<port::StorageError> finding);
  /// Returns false if the pass has read all segments.
  bool choose_segment();

  // On the worker.
  void run() override;
  port::StorageStatus check_small_tables();
  port::StorageStatus check_records();
  port::StorageStatus check_frames();
  port::StorageStatus row(BytesView key, BytesView value) override;
  BytesView first_key() const override { return at_.next_key; }
  bool wants_more() const override;

  const ScrubPorts ports_;
  const Limits limits_;
  bool checks_values_;  ///< In this pass.
  Timer timer_{*this};
  Position at_;
  Table table_ = Table::state;
  std::uint64_t read_bytes_ = 0;  ///< In this slice.
  port::StorageStatus status_ = Done{};
  std::optional<port::StorageError> finding_;
  bool is_finding_newer_ = false;  ///< Than the beginning of the pass.
  std::uint64_t passes_ = 0;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_SCRUB_H_
