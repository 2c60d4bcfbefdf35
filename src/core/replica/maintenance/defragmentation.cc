#include "core/replica/maintenance/defragmentation.h"

#include <utility>

#include "core/base/assert.h"
#include "core/replica/requests/responses.h"

namespace metastore {

void Defragmentation::begin(Instant now, const ClientRequest& client, Effects& effects) {
  if (calls_.refuse_if_crowded(Waiting::For::read, client.id, effects)) return;
  waiting_.push_back(calls_.waiting.add(client.id, Waiting::For::read, now, client.deadline));
  if (std::exchange(is_under_way_, true)) return;
  began_ = now;
  announce_health(effects);
  effects.log_lines.push_back({LogLevel::info, "starting defragment", {}});
}

void Defragmentation::run(Instant now, Effects& effects) {
  for (Waiting::Key& key : waiting_) key = calls_.waiting.prolong(key, now);
  if (!is_under_way_ || is_engine_told_ || !checkpoints_.take_now(now, effects)) return;
  effects.defragment = is_engine_told_ = true;
}

void Defragmentation::on_done(Instant now, const Defragmented& event, Effects& effects) {
  ASSERT(is_under_way_);
  is_under_way_ = is_engine_told_ = false;
  announce_health(effects);
  Variant<Bytes, ErrorCode> result = Bytes();  // This reply has no header (etcd: Errors).
  failure_ = event.failure;
  if (event.failure.empty()) {
    space_.on_defragmented();
    state_.counts.defragment_nanoseconds.record(static_cast<std::uint64_t>((now - began_).nanoseconds()));
    effects.log_lines.push_back({LogLevel::info, "finished defragment", {}});
  } else {
    result = ErrorCode::not_defragmented;
    effects.log_lines.push_back({LogLevel::warn, "failed to defragment", {{"error", event.failure}}});
  }
  for (const Waiting::Key key : std::exchange(waiting_, {})) calls_.answer(key, result, effects);
}

HealthStatus Defragmentation::health() const {
  return is_under_way_ && state_.config.is_unhealthy_in_defragment ? HealthStatus::not_serving : HealthStatus::serving;
}

void Defragmentation::announce_health(Effects& effects) const {
  if (!state_.config.is_unhealthy_in_defragment) return;
  const Bytes response = health_response(health());
  for (const RequestId id : calls_.streams.following_health())
    effects.chunks.push_back({id, response.size(), {response}});
}

}  // namespace metastore
