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

struct PlaybackMode {
  enum class Values : std::uint8_t {
    loaded,
    on_disk,  ///< Large values stay there as they did in the member, so the store cannot recall them.
    on_disk_if_live,
  };
  Values values = Values::loaded;
  bool may_be_live = false;  ///< Otherwise the member must be stopped.
  bool follows = false;      ///< It reads on as the member writes, and skips the files of other builds.
  WallTime from = {};        ///< It begins at the last usable anchor up to this time, if there is one.
  Redaction* redaction = nullptr;
  std::uint64_t from_file = 0;  ///< Like `from`, by the number of a file.
};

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
    waiting,  ///< A follower must ask again later.
    end,      ///< For a follower: the ring was replaced by another one.
  };

  static port::StorageResult<std::unique_ptr<Playback>> open(const std::string& path, const PlaybackMode& mode = {});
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
  /// Of that anchor. See AnchorLoader.
  const std::string& skipped_fields() const { return skipped_fields_; }
  /// For recall_messages(). Null unless values stay on disk.
  port::RecordSource* disk() { return values_ ? &*values_ : nullptr; }
  const TraceDirectory& directory() const { return directory_; }
  /// The file that was opened last, even if it is skipped.
  std::uint64_t number() const { return number_; }
  const TraceHead& opened_head() const { return opened_head_; }
  const Turn& turn() const { return turn_; }
  /// The number of the turn's first input. Inputs are numbered from 1 through the whole trace.
  std::uint64_t first_event() const { return events_ - turn_.inputs.size() + 1; }
  std::uint64_t events() const { return events_; }
  /// The number of the turn in its run.
  std::uint64_t run_turns() const { return run_turns_; }
  /// The member's clock at the last anchor or turn, and its wall clock.
  Instant now() const { return now_; }
  WallTime wall_now() const { return {head_.wall_now.unix_nanoseconds + (now_ - head_.now).nanoseconds()}; }
  /// "file 2 of 8".
  std::string progress() const;

 private:
  using Loaded = Result<std::unique_ptr<Replica>, std::string>;

  bool is_live() const { return directory_.is_live() || mode_.follows; }
  void seek(WallTime time);
  void find_more();
  /// For a follower at the end of what it knows.
  void find_new_files();
  std::string file_name() const { return numbered_name(number_, turns_suffix); }
  void skip_rest_of_file();
  void read_block();
  void open_file();
  void load(const TraceHead& head, const Block& anchor);
  port::StorageResult<Loaded> load_records(const TraceHead& head, const Block& anchor);
  void end_run(Found without_note);
  /// Goes on with the next usable anchor.
  void give_up(Found found, std::string text);
  void fail(const port::StorageError& damage);

  TraceDirectory directory_;
  PlaybackMode mode_;
  LogEntries log_;
  std::optional<RecordedValues> values_;
  std::deque<std::uint64_t> unopened_;
  std::vector<std::uint64_t> earlier_;  ///< Files before PlaybackMode::from, until an anchor is loaded.
  std::size_t opened_ = 0;
  std::uint64_t number_ = 0;  ///< Of the file that was opened last. So is the next.
  TraceHead opened_head_;
  std::optional<FileReader> file_;
  std::optional<std::pair<TraceHead, Block>> unloaded_;  ///< Waits until the caller knows that the last run has ended.
  std::deque<Turn> turns_;
  std::deque<std::pair<Found, std::string>> findings_;  ///< They follow turns_.
  std::unique_ptr<Replica> replica_;
  TraceHead head_;
  Turn turn_;
  std::string text_;
  std::string skipped_fields_;
  Instant now_;
  std::uint64_t events_ = 0;
  std::uint64_t run_turns_ = 0;
  int load_attempts_ = 0;
  bool is_turn_out_ = false;  ///< The last result of next() was a turn.
  bool is_running_ = false;
  bool is_skipping_ = false;
  bool ends_with_note_ = false;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_PLAYBACK_POSIX_H_
