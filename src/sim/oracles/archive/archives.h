// Checks the archives of all machines at the end of a run, each alone and all together. An export at a drawn revision
// equals the model there, or that revision lies in a gap which its member has named. No file is damaged or missing,
// unless the disk has lost it. An export of `latest` or of a time is refused, or has all that it must have. No mark
// vouches for a state that was outdated, and files are pruned neither early nor late. A step of the clock is noted, and
// no time within it counts as certain.
#ifndef METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVES_H_
#define METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVES_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "archive/catalog.h"
#include "core/base/prng.h"
#include "sim/oracles/archive/archive_disk.h"
#include "sim/oracles/models/model.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class ArchiveOracle {
 public:
  explicit ArchiveOracle(const Plan& plan) : plan_(plan), prng_(plan.seed, "archive judge") {}

  /// Returns what is wrong, or "".
  std::string check(std::span<ArchiveDisk* const> disks, const Model& model);
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  std::string check_history(archive::History& history, bool has_lost_files, const Model& model);
  std::string check_marks(const archive::Catalog& catalog, std::span<const archive::Source> sources,
                          std::span<ArchiveDisk* const> disks);
  std::string check_time(const archive::History& history, const ArchiveDisk& disk);
  /// It leaves a drawn file out.
  std::string check_latest(archive::Catalog& catalog);
  std::string check_export(archive::History& history, std::int64_t revision, const Model& model);

  const Plan& plan_;
  Prng prng_;
  std::uint64_t exports_ = 0;
  std::uint64_t refusals_ = 0;
  std::uint64_t gaps_ = 0;
  std::uint64_t joined_ = 0;
  std::uint64_t marks_ = 0;
  std::uint64_t times_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t latest_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_ARCHIVE_ARCHIVES_H_
