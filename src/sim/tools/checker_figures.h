// What `replay --follow` has checked and skipped, as a text file for Prometheus' node exporter. The next process reads
// the file and continues from it. Each moment counts at most once, either as checked or as skipped.
#ifndef METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_
#define METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_

#include <map>
#include <string>

#include "core/base/time.h"
#include "sim/oracles/table.h"

namespace metastore::sim {

class CheckerFigures {
 public:
  /// Takes what it knows of a former text(), and ignores the rest.
  explicit CheckerFigures(std::string_view text = {});

  /// The time since the last of these three calls was checked, was not checked, or the member did not run.
  void check_until(WallTime time);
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
  WallTime position_;
  WallTime checked_until_;
  Duration checked_;
  Duration skipped_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_CHECKER_FIGURES_H_
