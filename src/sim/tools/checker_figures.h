// What `replay --follow` has checked and skipped, as a text file for Prometheus' node exporter. The next process reads
// the file and continues from it. Each moment counts at most once, either as checked or as skipped.
#ifndef METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_
#define METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_

#include <map>
#include <string>
#include <tuple>

#include "core/base/time.h"
#include "sim/oracles/table.h"

namespace metastore::sim {

/// A turn of a trace. Times cannot order turns, because the wall clock may step.
struct TracePosition {
  std::uint64_t file = 0;
  WallTime file_began = {};  ///< Tells the file from one with the same number in a later ring.
  std::uint64_t turn = 0;
};

class CheckerFigures {
 public:
  /// Takes what it knows of a former text(), and ignores the rest.
  explicit CheckerFigures(std::string_view text = {});

  /// Requires: is_new(turn). The time since the position counts as checked or as skipped.
  void on_turn(const TracePosition& turn, WallTime time, bool is_checked);
  bool is_new(const TracePosition& turn) const {
    return std::tie(turn.file, turn.turn) > std::tie(last_.file, last_.turn);
  }
  const TracePosition& last_turn() const { return last_; }
  void forget_last_turn() { last_ = {}; }
  /// The member has done nothing since its last turn, which was checked.
  void on_idle(WallTime now) { covered_until_ = now; }
  /// The time since the position was not checked, or the member did not run.
  void skip_until(WallTime time) { skipped_ = skipped_ + pass_until(time); }
  Duration pass_until(WallTime time);
  void count(Oracle violated) { ++violations_[violated]; }

  WallTime position() const { return position_; }
  WallTime checked_until() const { return checked_until_; }
  Duration skipped() const { return skipped_; }
  std::uint64_t violations() const;
  std::string text(std::string_view member, WallTime now, Duration lag) const;

 private:
  std::map<Oracle, std::uint64_t> violations_;
  TracePosition last_;
  WallTime covered_until_;
  WallTime position_;
  WallTime checked_until_;
  Duration checked_;
  Duration skipped_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_
