// Saves the records that anchors need before the engine erases them (reach.h). All erases pass through this class, in
// their order: an old version without its tombstone would bring a deleted key back.
//
// 1. Erases that no due anchor needs go to the engine at once.
// 2. The others wait until they reach half the store or their bound on memory. So a large store with few changes is
//    rarely copied.
// 3. Then one base is copied for all due anchors, and the erases go on. If the copy is slow, fails or does not fit, or
//    under NOSPACE, they go on without it, and the trace loses reach.
// 4. A Defragment purges the due anchors, so all erases go on without a base. The rewrite of the file follows them.
#ifndef METASTORE_RECORDER_BASES_H_
#define METASTORE_RECORDER_BASES_H_

#include "core/replica/replica.h"
#include "recorder/base_copy.h"
#include "recorder/reach.h"
#include "recorder/waiting_erases.h"

namespace metastore::recorder {

inline constexpr const char* base_copied = "copied a base into the trace";

class Bases final : private port::Task {
 public:
  Bases(const Replica& replica, const RecorderPorts& ports, Ring& ring, Reach& reach, std::uint64_t ring_bytes_max)
      : replica_(replica), ports_(ports), ring_(ring), reach_(reach), ring_bytes_max_(ring_bytes_max) {}
  ~Bases() { ports_.loop.cancel(*this); }

  /// Takes the erases out of a turn's effects.
  void take(Effects& effects);
  /// Passes all erases, and defragments after on_purged(), or without it if the disk is slow. Requires: no anchor is
  /// due.
  void defragment();
  void on_purged();
  bool is_defragmenting() const { return defragments_by_ || ports_.checkpointer->upkeep().is_defragmenting(); }
  /// A snapshot replaces the store and the engine's file.
  void on_replaced();
  /// The ring has this size now, and may have removed a due anchor.
  void on_ring(std::uint64_t bytes, std::uint64_t bytes_max);

  std::uint64_t held_bytes() const { return erases_.held_bytes(); }

 private:
  /// A copy for which erases wait.
  struct Attempt {
    Revision compacted;  ///< It lets the erases up to this compaction go.
    Instant began;
    std::uint64_t bytes = 0;  ///< About its size.
  };

  void run() override;
  void pass_erases();
  void defragment_if_purged();
  std::uint64_t erases_max() const;
  void begin_copy_if_due();
  void continue_copy();
  /// Lets the erases of the attempt go. `failure` is empty if its base is complete.
  void end_attempt(const std::string& failure);

  const Replica& replica_;
  const RecorderPorts ports_;
  Ring& ring_;
  Reach& reach_;
  std::uint64_t ring_bytes_max_;
  std::uint64_t ring_bytes_ = 0;
  WaitingErases erases_;
  std::optional<Attempt> attempt_;
  std::optional<BaseCopy> copy_;           ///< It outlasts a failed attempt until its file is removed.
  std::optional<Instant> defragments_by_;  ///< The defragmentation waits for the purges until then.
  int purges_ = 0;                         ///< That the ring has not finished.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BASES_H_
