// The storage engine on a simulated disk: one file of consecutive rows, and two slots that say how many of them are
// valid. When most of the file is waste, it is rewritten beside the old one, synced and renamed. So a write consists of
// many operations at which the power may fail, and either all of it or nothing survives, as LMDB promises. The real
// LMDB is tested for this promise in tests/engine.
#ifndef METASTORE_SIM_WORLD_ENGINE_SIM_H_
#define METASTORE_SIM_WORLD_ENGINE_SIM_H_

#include <cstdint>
#include <memory>
#include <optional>

#include "core/host/port/engine.h"
#include "core/host/port/files.h"
#include "sim/world/files_sim.h"

namespace metastore::sim {

/// A defragmentation takes several slices, as with a real file.
inline constexpr std::uint64_t defragment_slices_max = 4;

struct EngineCounts {
  std::uint64_t checkpoints = 0;  ///< Written durably.
  std::uint64_t reopened = 0;     ///< How often open() found a checkpoint.
  std::uint64_t installed = 0;    ///< Installed snapshots.
};

struct RowDamage {
  std::optional<Table> table;
  bool has_row = false;  ///< That table was not empty at the last read of any table.
};

class EnginesSim final : public port::Engines {
 public:
  explicit EnginesSim(FilesSim& files) : files_(files) {}
  port::StorageResult<std::unique_ptr<port::Engine>> open() override;
  const EngineCounts& counts() const { return counts_; }
  /// The open engine cannot read the last row of this table. None: all rows are whole again.
  void damage_last_row(std::optional<Table> table) { damage_ = {table}; }
  bool has_damaged_row() const { return damage_.has_row; }

 private:
  FilesSim& files_;
  EngineCounts counts_;
  RowDamage damage_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_ENGINE_SIM_H_
