// Reads a trace from its oldest usable anchor to its end. After a restart, a gap or damage, it goes on with the next
// usable anchor. The caller steps the replica through each turn that it gets.
#ifndef METASTORE_RECORDER_PLAYBACK_POSIX_H_
#define METASTORE_RECORDER_PLAYBACK_POSIX_H_

#include <deque>
#include <memory>
#include <string>

#include "recorder/block_reader.h"
#include "recorder/recorded_values_posix.h"
#include "recorder/trace_directory_posix.h"

namespace metastore::recorder {

class Playback {
 public:
  enum class Found : std::uint8_t {
    anchor,  ///< There is a new replica().
    turn,
    note,     ///< The member wrote text(): why it stopped, or kept the trace.
    cut,      ///< The turns of this replica end without a note.
    running,  ///< The turns of this replica end here, because its member has not written more yet.
    skipped,  ///< An anchor or the rest of its turns cannot be used, for the reason in text().
    damage,   ///< text() names it.
    end,
  };

  /// `redaction` may be null.
  static port::StorageResult<std::unique_ptr<Playback>> open(const std::string& path, Redaction* redaction = nullptr);
  /// The member may be running. Large values stay on disk as they did in the member, so the store cannot recall them.
  static port::StorageResult<std::unique_ptr<Playback>> observe(const std::string& path);
  Found next();
  /// Steps the whole turn.
  Effects step();
  /// For a turn that had other effects than the recorded ones. The later inputs of its file do not fit this replica,
  /// so next() reports them as skipped. They keep their numbers.
  void skip_to_next_anchor() { is_skipping_ = true; }
  bool is_skipping() const { return is_skipping_; }

  const std::string& text() const { return text_; }
  /// Valid after the first anchor, until next() finds the next one.
  std::unique_ptr<Replica>& replica() { return replica_; }
  const TraceHead& head() const { return head_; }
  /// For recall_messages(). Null unless the trace is observed.
  port::RecordSource* disk() { return values_ ? &*values_ : nullptr; }
  const Turn& turn() const { return turn_; }
  /// The number of the turn's first input. Inputs are numbered from 1 through the whole trace.
  std::uint64_t first_event() const { return events_ - turn_.inputs.size() + 1; }
  std::uint64_t events() const { return events_; }
  /// The member's clock at the last anchor or turn, and its wall clock.
  Instant now() const { return now_; }
  WallTime wall_now() const { return {head_.wall_now.unix_nanoseconds + (now_ - head_.now).nanoseconds()}; }
  /// "file 2 of 8".
  std::string progress() const;

 private:
  static port::StorageResult<std::unique_ptr<Playback>> open(const std::string& path, TraceDirectory::User user,
                                                             Redaction* redaction);
  void find_more();
  /// Of the file that was opened last.
  std::string file_name() const { return numbered_name(numbers_[opened_ - 1], turns_suffix); }
  void skip_rest_of_file();
  void read_block();
  void open_file();
  void load(const TraceHead& head, const Block& anchor);
  void end_run(Found without_note);
  /// Goes on with the next usable anchor.
  void give_up(Found found, std::string text);
  void fail(const port::StorageError& damage);

  TraceDirectory directory_;
  std::optional<RecordedValues> values_;
  Redaction* redaction_ = nullptr;
  LogEntries log_;
  std::string log_damage_;  ///< It matters only if an entry is missing.
  std::vector<std::uint64_t> numbers_;
  std::uint64_t last_file_bytes_ = UINT64_MAX;  ///< Of a running member, when its log was indexed.
  std::size_t opened_ = 0;
  std::optional<FileReader> file_;
  std::optional<std::pair<TraceHead, Block>> unloaded_;  ///< Waits until the caller knows that the last run has ended.
  std::deque<Turn> turns_;
  std::deque<std::pair<Found, std::string>> findings_;  ///< They follow turns_.
  std::unique_ptr<Replica> replica_;
  TraceHead head_;
  Turn turn_;
  std::string text_;
  Instant now_;
  std::uint64_t events_ = 0;
  std::uint64_t run_turns_ = 0;
  bool is_running_ = false;
  bool is_skipping_ = false;
  bool ends_with_note_ = false;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_PLAYBACK_POSIX_H_
