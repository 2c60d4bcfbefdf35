#include "sim/oracles/storage/defragments.h"

#include <utility>

#include "sim/oracles/storage/waste.h"

namespace metastore::sim {

void DefragmentOracle::on_booted() {
  backups_.clear();
  freed_ = due_ = Revision();
  finished_at_.reset();
}

void DefragmentOracle::fail(std::string what) const {
  subject_.verdict.fail({Oracle::defragment_frees, subject_.world.now(), std::move(what)});
}

void DefragmentOracle::on_input(const Input& input) {
  const auto* done = get_if<Defragmented>(&input.event);
  if (done == nullptr || !done->failure.empty()) return;
  finished_at_ = subject_.replica().status().applied_index;
  checked_ += due_ > Revision();
  if (has_compacted_record(subject_, due_)) fail("the engine has a compacted record after a Defragment");
}

void DefragmentOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  const bool is_unchanged = std::exchange(finished_at_, std::nullopt) == status.applied_index &&
                            !subject_.replica().applier().is_half_applied();
  if (is_unchanged && status.size_bytes > std::max(status.size_in_use_bytes, in_use_bytes_))
    fail("dbSize stays high after a Defragment");
  in_use_bytes_ = status.size_in_use_bytes;
  const mvcc::Store& store = subject_.replica().store();
  for (const BackupStep& step : effects.backup_steps)
    step.kind == BackupStep::Kind::drop ? void(backups_.erase(step.id)) : void(backups_.insert(step.id));
  // A Defragment takes its checkpoint before the backups of this turn end.
  if (backups_.empty() && effects.backup_steps.empty() && store.is_compacted()) freed_ = store.compact_revision();
  if (effects.defragment) due_ = freed_;
  // A snapshot replaces the engine's file.
  if (!effects.image_steps.empty()) freed_ = due_ = Revision();
}

}  // namespace metastore::sim
