// Which files of the ring can be replayed, and which anchors are due for a base. It does no I/O.
//
// An anchor has no records. A replay loads them from the engine, which erases compacted ones, or from a base, which is
// a copy in the ring. A replay needs only its first anchor, and passes through the later ones until a restart or a gap.
//
//   file        4       5       6       7       8       9
//   records     erased  base    erased  erased  engine  engine
//   replayable          |------------------------------------->
#ifndef METASTORE_RECORDER_REACH_H_
#define METASTORE_RECORDER_REACH_H_

#include <deque>
#include <optional>

#include "recorder/format.h"

namespace metastore::recorder {

class Reach {
 public:
  enum class Records : std::uint8_t { in_engine, saved, erased };
  struct File {
    std::uint64_t number = 0;
    TraceHead head;
    Instant began;
    Records records = Records::in_engine;
    bool is_due = false;      ///< However close the previous base is.
    std::uint64_t bytes = 0;  ///< Its turns and their log entries. Like the length, it is 0 for earlier runs.
    Duration length = {};
  };
  /// The anchors that one base would serve. The first and the last one are due.
  struct Due {
    const File* first = nullptr;
    const File* last = nullptr;
  };

  explicit Reach(Duration retention) : retention_(retention) {}

  void add(File file);
  /// The file that is being written has grown.
  void on_turn(std::uint64_t number, std::uint64_t file_bytes, Duration passed);
  /// The file lacks its last turns, or even its anchor.
  void on_cut(std::uint64_t number, bool has_anchor);
  void on_removed_before(std::uint64_t number);
  /// A base or a replaced engine's file has the records of these anchors.
  void on_saved(FileRange files);
  /// The engine erases what the compactions up to this revision have freed.
  void on_erased(Revision compacted);

  /// Among the anchors that need what this compaction has freed.
  std::optional<Due> due(Revision compacted, std::uint64_t ring_bytes) const;
  /// Whether a replay can reach this file, which is the newest one.
  bool contains(std::uint64_t number) const { return number == last_reached_; }
  /// The oldest file from which a replay can begin, and the oldest one within the retention. UINT64_MAX if none.
  std::uint64_t first_loadable() const;
  std::uint64_t first_retained(Instant now) const;
  /// The newest file from which a replay can begin, without the one that is being written. 0 if none.
  std::uint64_t last_loadable() const;
  /// The newest file whose anchor has records that this compaction frees. 0 if none.
  std::uint64_t last_before(Revision compacted) const;
  /// When the oldest file leaves the retention.
  Instant expires_at() const { return files_.empty() ? Instant::never() : files_.front().began + retention_; }
  Duration replayable() const { return replayable_; }

 private:
  void recount();

  const Duration retention_;
  std::deque<File> files_;
  std::optional<std::uint64_t> last_reached_;
  Duration replayable_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_REACH_H_
