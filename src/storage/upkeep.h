// The engine's long work, in slices between checkpoints: it erases compacted records and defragments the file.
// While checkpoints are written, it rests between slices and leaves most of the
// disk to the log. Erases do not fall behind, because their slices grow with the checkpoints.
#ifndef METASTORE_STORAGE_UPKEEP_H_
#define METASTORE_STORAGE_UPKEEP_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/limits.h"
#include "storage/engine_jobs.h"

namespace metastore::storage {

/// What a slice erases on an idle member. It is little, because later transactions rewrite the list of the pages that
/// the slice frees, until those are used up.
inline std::uint64_t erased_bytes_a_slice(const Limits& limits) { return 4 * limits.upkeep_slice_bytes; }

/// Must outlive the worker's last job.
class Upkeep final : private port::Task {
 public:
  Upkeep(EngineJobs& jobs, const Limits& limits, port::Loop& loop) : jobs_(jobs), limits_(limits), loop_(loop) {}
  ~Upkeep() { loop_.cancel(*this); }

  /// A checkpoint with so many bytes was submitted.
  void on_checkpoint(std::uint64_t bytes);
  /// Requires: the checkpoint of their compaction was submitted.
  void erase(BytesView erases);
  /// The size of the erases that are not executed yet.
  std::uint64_t waiting_bytes() const { return erases_taken_ - erases_done_; }
  /// Begins when all erases so far are executed. Answered by Defragmented. `yielded_bytes`: see port::Engine.
  void defragment(std::uint64_t yielded_bytes);
  bool is_defragmenting() const { return defragments_at_.has_value(); }
  /// A snapshot is about to replace the rows. The erases end.
  void on_replacing();
  /// For a reader of the rows: no erase begins until release(). A defragmentation or a snapshot ends the hold too, and
  /// so do erases of more than `bytes_max`. Returns false during a defragmentation.
  bool hold_erases(std::uint64_t bytes_max);
  bool holds_erases() const { return held_until_.has_value(); }
  void release();

 private:
  /// One job of the worker.
  struct Slice final : port::Job {
    explicit Slice(Upkeep& owner_) : owner(owner_) {}
    void run() override;
    void done() override { owner.on_done(); }
    port::StorageStatus work(port::Engine& engine);

    Upkeep& owner;
    std::string erases;
    std::size_t erased = 0;  ///< The size of those that are executed.
    std::uint64_t erased_bytes_max = 0;
    bool defragments = false;
    std::uint64_t yielded_bytes = 0;
    std::optional<std::string> defragmented;
    port::StorageStatus status = Done{};
  };

  /// Submits the next slice, if there is work and the rest is over.
  void run() override;
  void on_done();

  EngineJobs& jobs_;
  const Limits limits_;
  port::Loop& loop_;
  Slice slice_{*this};
  bool is_working_ = false;         ///< The worker has the slice.
  bool is_replaced_ = false;        ///< Since the slice began.
  std::string erases_;              ///< They follow those of the slice.
  std::uint64_t erases_taken_ = 0;  ///< Bytes, since the start.
  std::uint64_t erases_done_ = 0;
  std::size_t erased_before_ = 0;                ///< Slice::erased, when the slice began.
  std::optional<std::uint64_t> defragments_at_;  ///< A value of erases_done_.
  std::optional<std::uint64_t> held_until_;      ///< A value of erases_taken_.
  std::uint64_t checkpointed_bytes_ = 0;         ///< Since the last slice began.
  std::uint64_t yielded_bytes_ = 0;
  Instant busy_until_;
  Instant rests_until_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_UPKEEP_H_
