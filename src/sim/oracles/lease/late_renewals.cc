#include "sim/oracles/lease/late_renewals.h"

#include "sim/transport/wire.h"

namespace metastore::sim {

void LateRenewalOracle::on_input(const Input& input) {
  if (holds_alternative<BatchEnded>(input.event)) run_.last_turn = input.now;
  const auto* envelope = get_if<Envelope>(&input.event);
  const auto* reply = envelope != nullptr ? get_if<LeaderReply>(&envelope->message) : nullptr;
  if (reply == nullptr || !reply->ok) return;
  const auto asked = run_.asked_at.extract(reply->id);
  const auto renewed = asked ? decode_keep_alive(reply->message.view()) : std::nullopt;
  if (!renewed) return;
  const bool is_late = asked.mapped() + subject_.replica().config().election_timeout <= run_.last_turn ||
                       reply->id <= run_.asked_of_lost_leader;
  const std::int64_t waited = is_late ? (input.now - asked.mapped()).milliseconds() / 1'000 : 0;
  late_ += waited > 0;
  run_.allowed.emplace(renewed->lease, renewed->ttl_seconds - waited);
}

void LateRenewalOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  run_.has_led |= status.is_leader;
  if (run_.has_led || subject_.plan.origin != nullptr) return;
  if (std::exchange(run_.leader, status.leader) != status.leader && !run_.asked_at.empty())
    run_.asked_of_lost_leader = run_.asked_at.rbegin()->first;
  constexpr kv::Method keep_alive = kv::Method::lease_keep_alive;
  for (const Envelope& envelope : effects.messages) {
    const auto* call = get_if<LeaderCall>(&envelope.message);
    if (call != nullptr && call->method.view() == kv::name(keep_alive)) run_.asked_at.emplace(call->id, run_.last_turn);
  }
  for (const Chunk& chunk : effects.chunks) {
    if (subject_.replica().calls().streams.find(chunk.id) != keep_alive) continue;
    const auto told = decode_keep_alive(chunk.parts.front().view());
    if (!told || told->ttl_seconds <= 0) continue;
    const auto allowed = run_.allowed.lower_bound({told->lease, told->ttl_seconds});
    if (allowed == run_.allowed.end() || allowed->first != told->lease) {
      return subject_.verdict.fail(
          {Oracle::expires_on_time, subject_.world.now(),
           "a follower promises lease " + std::to_string(told->lease) + " more time than is left"});
    }
    run_.allowed.erase(allowed);
  }
}

void LateRenewalOracle::count(Counts& counts) const {
  if (subject_.plan.machines() > 1) counts.add("judged: O6 late responses to keep-alives", late_);
}

}  // namespace metastore::sim
