// The loop around a replica: it steps all events of the inbox, then executes the effects once. Production and the
// simulator use the same code. It has no thread, no policy and no state besides the inbox and its figures, and it never
// looks inside an event.
#ifndef METASTORE_CORE_HOST_HOST_H_
#define METASTORE_CORE_HOST_HOST_H_

#include <memory>
#include <vector>

#include "core/host/port/archive.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/timeline.h"
#include "core/host/turn_times.h"
#include "core/replica/replica.h"

namespace metastore {

/// The components that execute the effects. All must outlive the host; `observer` may be null.
struct Executors {
  port::LogExecutor& log;
  port::LogReadExecutor* log_reads;  ///< Null without an engine.
  port::CheckpointExecutor& checkpoints;
  port::FetchExecutor* fetches;  ///< Null without an engine.
  port::BackupExecutor& backups;
  port::ClientExecutor& clients;
  port::PasswordExecutor& passwords;
  port::PeerExecutor& peers;
  port::Logger& logger;
  port::Supervisor& supervisor;
  port::Meter& meter;
  port::Observer* observer = nullptr;
};

class Host final : public port::Inbox, private port::Task {
 public:
  explicit Host(port::Loop& loop, const TurnTimes& times = {});
  ~Host() override;
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  /// Begins to step events. Not done by the constructor, because executors often need the inbox first.
  void start(const Executors& executors, std::unique_ptr<Replica> replica);

  /// Requires, for both: before the first turn.
  void record_with(port::Recorder& recorder) { recorder_ = &recorder; }
  void archive_with(port::AppliedSink& archive);
  void post(Event event) override;
  void post_for_next_turn(Event event) override;
  void storage_failed(const port::StorageError& error) override;

  /// Requires: started.
  const Replica& replica() const { return *replica_; }
  port::RecorderCounts recorded() const { return recorder_ != nullptr ? recorder_->counts() : port::RecorderCounts(); }
  std::uint64_t recorder_bytes() const { return recorder_ != nullptr ? recorder_->held_bytes() : 0; }
  const TurnTimes& times() const { return times_; }
  const Timeline& timeline() const { return timeline_; }

 private:
  void run() override;
  void execute(Effects effects);

  port::Loop& loop_;
  TurnTimes times_;
  Timeline timeline_;
  std::unique_ptr<Executors> executors_;
  std::unique_ptr<Replica> replica_;
  port::Recorder* recorder_ = nullptr;
  port::AppliedSink* archive_ = nullptr;
  std::vector<Input> inbox_;  ///< They get their time when the turn begins.
  std::vector<Input> turn_;
  Instant wake_at_ = Instant::never();
  bool failed_ = false;
};

}  // namespace metastore

#endif  // METASTORE_CORE_HOST_HOST_H_
