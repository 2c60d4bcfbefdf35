#include "sim/oracles/storage/short_start.h"

#include "sim/oracles/storage/fingerprint.h"
#include "sim/plan/draw_scaled.h"
#include "sim/world/engine_sim.h"
#include "storage/recovery.h"

namespace metastore::sim {

std::string check_short_start(const FilesSim& disk, const Config& config, Prng& prng, Counts& counts) {
  FilesSim copy(Prng(prng.next(), "copy"));
  copy.copy_from(disk);
  EnginesSim engines(copy);
  const auto start = [&](std::uint64_t memory_bytes) {
    Limits limits = config.limits;
    limits.memory_bytes_max = memory_bytes;
    return storage::recover(copy, engines, limits, {}, config.residence());
  };
  const auto usual = start(Limits().memory_bytes_max);
  if (!usual) return "a start on a copy fails: " + usual.error().message();
  if (engines.counts().checkpoints > 0) return "a start with enough memory erases records";
  const std::optional<Image>& whole = usual.value().recovered.image;
  if (!whole || whole->compacted() <= Revision()) return "";
  const mvcc::Store& store = whole->applier->store();

  // Not even the live records fit. Each halving of the memory doubles the passes over the engine.
  const std::uint64_t memory_bytes = store.resident_bytes() / draw_scaled(prng, 1, 8) + 1;
  if (prng.chance(1, 2)) {
    copy.power_off_at(copy.operations() + 1 + prng.below(copy.operations()));
    if (start(memory_bytes).ok() && copy.powered()) copy.power_off();
    if (!copy.powered()) copy.power_on();
  }
  const std::uint64_t writes_before = engines.counts().checkpoints;
  const auto scarce = start(memory_bytes);
  if (!scarce) return "a start short of memory fails: " + scarce.error().message();
  const std::optional<Image>& image = scarce.value().recovered.image;
  counts.add("mark: starts short of memory that erased records", engines.counts().checkpoints > 0);
  if (!image || image->applied != whole->applied ||
      Fingerprint(image->applier->store(), image->applier->hash()) != Fingerprint(store, whole->applier->hash()))
    return "a start short of memory loads another state";
  // A few compacted records may fit. But a start that erases any erases all.
  constexpr std::uint64_t record_bytes_min = 32;
  const std::uint64_t allowed = engines.counts().checkpoints > writes_before ? 0 : memory_bytes / record_bytes_min;
  return image->applier->store().unsaved_erases() > allowed ? "a start short of memory loads compacted records" : "";
}

}  // namespace metastore::sim
