// Copies the engine's records up to a revision into a base. Each slice is read on the engine's worker, between its
// checkpoints, and then written on the ring's worker. So a slow trace disk never delays the engine.
#ifndef METASTORE_RECORDER_BASE_COPY_H_
#define METASTORE_RECORDER_BASE_COPY_H_

#include "recorder/ports.h"
#include "recorder/ring.h"

namespace metastore::recorder {

/// Must not be destroyed while it is busy, unless both workers are.
class BaseCopy final : private port::Job, private port::RowVisitor {
 public:
  /// `owner` runs after each slice.
  BaseCopy(FileRange files, Revision revision, const RecorderPorts& ports, Ring& ring, port::Task& owner)
      : files_(files), revision_(revision), ports_(ports), ring_(ring), owner_(owner) {}

  /// Requires, for both: it is neither busy nor over.
  void copy_slice(std::uint64_t bytes);
  /// Removes the incomplete base.
  void discard();

  FileRange files() const { return files_; }
  bool is_busy() const { return step_ != Step::idle; }
  /// Requires, for these: it is not busy.
  bool is_over() const { return is_over_ || !status_; }
  const port::StorageStatus& status() const { return status_; }
  Instant idle_since() const { return idle_since_; }

 private:
  enum class Step : std::uint8_t { idle, read, write, discard };

  void run() override;
  void done() override;
  port::StorageStatus row(BytesView key, BytesView value) override;
  BytesView first_key() const override { return first_key_; }
  bool wants_more() const override { return !is_past_revision_ && rows_.size() < slice_bytes_; }

  const FileRange files_;
  const Revision revision_;
  const RecorderPorts ports_;
  Ring& ring_;
  port::Task& owner_;
  Step step_ = Step::idle;
  Instant idle_since_;
  // While it is busy, only a worker uses these.
  std::uint64_t slice_bytes_ = 0;
  Block rows_{BlockKind::rows};
  std::string first_key_;
  std::string last_key_;
  bool is_past_revision_ = false;
  bool is_over_ = false;
  port::StorageStatus status_ = Done{};
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BASE_COPY_H_
