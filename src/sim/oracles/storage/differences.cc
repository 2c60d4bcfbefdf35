#include "sim/oracles/storage/differences.h"

#include <algorithm>

#include "core/kv/first_key.h"

namespace metastore::sim {

void DifferenceOracle::fail(const std::string& what) {
  subject_.verdict.fail({Oracle::finds_damage, subject_.world.now(),
                         "member " + std::to_string(subject_.machine) + " differs from its peers, " + what});
}

void DifferenceOracle::on_booted() {
  key_calls_.clear();
  if (outvoted_.is_known() && outvoted_ == subject_.replica().config().data_id && !subject_.replica().differs())
    fail("and has forgotten that at its restart");
}

void DifferenceOracle::on_input(const Input& input) {
  if (!subject_.replica().differs()) return;
  const auto* request = get_if<ClientRequest>(&input.event);
  const auto* stream = get_if<StreamOpened>(&input.event);
  if (request != nullptr && kv::has_keys(request->method) && request->caller.kind != auth::Caller::Kind::member)
    checked_ += key_calls_.insert(request->id).second;
  if (stream != nullptr && stream->method == kv::Method::watch) checked_ += key_calls_.insert(stream->id).second;
}

void DifferenceOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  if (!status.differs) return key_calls_.clear();
  if (effects.outvoted) outvoted_ = subject_.replica().config().data_id;
  if (!subject_.plan.ends_with_corruption && !subject_.plan.is_scripted) fail("although no state was corrupted");
  const auto is_served = [this](const Reply& reply) {
    return key_calls_.contains(reply.id) && holds_alternative<Bytes>(reply.result);
  };
  const auto is_streamed = [this](const Chunk& chunk) { return key_calls_.contains(chunk.id); };
  if (std::ranges::any_of(effects.replies, is_served) || std::ranges::any_of(effects.chunks, is_streamed))
    fail("and serves keys");
  const auto is_snapshot = [](const Envelope& envelope) { return holds_alternative<SnapshotPart>(envelope.message); };
  if (std::ranges::any_of(effects.messages, is_snapshot)) fail("and sends a snapshot");
}

void DifferenceOracle::count(Counts& counts) const {
  if (subject_.plan.ends_with_corruption) counts.add("judged: damage, calls at a member that differs", checked_);
}

}  // namespace metastore::sim
