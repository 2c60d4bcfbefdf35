// storage/boots-or-refuses: checks how members react to their disks. A member must boot from every disk that the faults
// can leave, or refuse it and name the damaged file. A member whose disk has failed must stop without retrying. A
// member must not report a failure of a disk that works.
#ifndef METASTORE_SIM_ORACLES_STORAGE_DISKS_H_
#define METASTORE_SIM_ORACLES_STORAGE_DISKS_H_

#include <optional>
#include <string_view>

#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Checks one machine. Its disk works while it has power and nothing on it has failed.
class DiskOracle {
 public:
  /// `report_max` is the longest time until the loop learns what its worker thread has seen.
  explicit DiskOracle(Duration report_max) : report_max_(report_max) {}

  /// A boot was refused with `message`. `damaged` is the file that was changed from outside, or "" if there is none.
  std::optional<Violation> on_refused(Instant now, std::string_view message, std::string_view damaged,
                                      bool works) const;
  /// A running member reports that its storage has failed.
  std::optional<Violation> on_failure(Instant now, std::string_view message, bool works) const;
  /// Called after each event while a member runs on a failed disk.
  std::optional<Violation> on_broken(Instant now, bool has_retried);
  /// The process was paused for `length`, during which it could not stop.
  void on_paused(Duration length);
  /// The member has stopped.
  void on_down() { broken_since_ = Instant::never(); }

 private:
  Duration report_max_;
  Instant broken_since_ = Instant::never();
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_DISKS_H_
