// Replays one trace for a command: it steps the turns, compares their digests, shows them to the oracles, and prints
// what it finds on the way.
#ifndef METASTORE_SIM_TOOLS_REPLAYER_POSIX_H_
#define METASTORE_SIM_TOOLS_REPLAYER_POSIX_H_

#include <cstdio>
#include <memory>
#include <string>

#include "recorder/playback_posix.h"
#include "sim/oracles/suite/recording_oracles.h"
#include "sim/tools/options.h"
#include "sim/tools/result_line.h"

namespace metastore::sim {

/// The value of --until or --at. Times are limits for whole turns.
struct StopAt {
  /// Prints an error and returns none if the text is invalid.
  static std::optional<StopAt> parse(const std::string& text);

  std::uint64_t event = UINT64_MAX;
  Duration elapsed = Duration::max();
  WallTime wall_time{INT64_MAX};
};

class Replayer {
 public:
  using Found = recorder::Playback::Found;

  /// Prints an error and returns null if there is no trace. Findings go to `out`, unless that is null.
  static std::unique_ptr<Replayer> open(const std::string& path, const Options& options, std::FILE* out,
                                        const recorder::PlaybackMode& mode = {});

  /// Turns the oracles on, unless the options skip them. They check up to their next finding. `source` numbers the
  /// traces of `cluster` from 1 on. Requires: no turn was stepped.
  void check_with(RecordedClusterOracle& cluster, std::uint64_t source = 1);
  const std::optional<Finding>& finding() const { return finding_; }
  /// Forgets the finding and the difference. The oracles begin again at the next state that could be an anchor.
  void resume_checking();
  /// Whether the oracles will check the next turn.
  bool is_checking() const { return oracles_.has_value(); }
  RecordingOracles::Checked checked() const { return oracles_ ? checked_ + oracles_->checked() : checked_; }
  /// Says what the oracles have checked, if they found nothing.
  void say_checked() const;
  /// Why the member's state was compared with that of no other trace; "" if it was.
  std::string why_not_compared() const;

  /// After a difference, the trace continues at its next anchor.
  Found next();
  /// Steps the turn that next() has found, up to `last_event`.
  Effects step(std::uint64_t last_event = UINT64_MAX);

  recorder::Playback& playback() { return *playback_; }
  /// What clients asked and got at the last anchor, or in the last whole turn.
  const explain::Dialogue& dialogue() const { return dialogue_; }
  /// Moves the member's wall clock, to line it up with those of others.
  void shift_clock(Duration shift) { shift_ = shift; }
  Duration shift() const { return shift_; }
  WallTime wall_now() const { return {playback_->wall_now().unix_nanoseconds + shift_.nanoseconds()}; }
  /// The input that is being stepped, or was stepped last.
  std::uint64_t event() const { return event_; }
  bool is_past_time(const StopAt& stop) const {
    return elapsed() > stop.elapsed || playback_->wall_now() > stop.wall_time;
  }
  bool has_begun() const { return began_.has_value(); }
  bool differs() const { return difference_.has_value(); }
  /// At an anchor: whether `stop` lies in the turns that were skipped after a difference.
  bool has_skipped(const StopAt& stop) const {
    return differs() && (playback_->events() >= stop.event || is_past_time(stop));
  }
  /// What was skipped or damaged so far, and why.
  const std::vector<std::string>& omissions() const { return omissions_; }
  /// Whether all is as recorded, and right.
  bool is_exact() const { return !differs() && damages_ == 0 && has_begun() && !finding_; }
  /// "BIT-EXACT", or what is wrong.
  ResultLine verdict() const;
  /// The verdict with its place: the first difference for DIFFERS, and otherwise the last turn.
  ResultLine placed_verdict() const;
  /// Adds the fields of place().
  ResultLine with_place(ResultLine line) const { return with_place(std::move(line), here()); }
  /// Adds the last field, such as "name=watch/no-missed-event", if there is a finding.
  ResultLine with_name(ResultLine line) const {
    return finding_ ? line.word("name", oracle_name(finding_->oracle)) : line;
  }
  /// "member=m1 turns=5 event=12 at=0.5s".
  std::string place() const { return with_place(ResultLine("")).text.substr(1); }
  void say_result(const ResultLine& line) const;
  void say(const std::string& line) const;

 private:
  struct Place {
    std::uint64_t turns = 0;
    std::uint64_t event = 0;
    Duration elapsed;
  };

  Place here() const { return {turns_, event_, elapsed()}; }
  ResultLine with_place(ResultLine line, const Place& place) const;
  Duration elapsed() const;
  void say_anchor();
  void begin_checking();
  void end_checking();
  void check(const Effects& effects, const explain::TracePoint& first);
  void print(std::string_view lines) const;

  std::unique_ptr<recorder::Playback> playback_;
  explain::Dialogue dialogue_;
  std::string path_;
  RecordedClusterOracle* cluster_ = nullptr;
  std::uint64_t source_ = 0;
  std::optional<RecordingOracles> oracles_;
  RecordingOracles::Checked checked_;  ///< Before the last anchor.
  std::optional<Finding> finding_;
  Instant resumes_at_;  ///< When the oracles may try again to read the state.
  Duration shift_;
  Options options_;
  std::FILE* out_ = nullptr;
  std::optional<WallTime> began_;
  std::uint64_t event_ = 0;
  std::uint64_t turns_ = 0;
  std::uint64_t damages_ = 0;
  std::optional<Place> difference_;  ///< The first one.
  std::vector<std::string> omissions_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_REPLAYER_POSIX_H_
