#include "sim/clients/users.h"

#include <algorithm>

#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

constexpr std::uint64_t acts_max = 600;
/// Faults break set-ups, so there are several.
constexpr std::uint64_t acts_between_set_ups = 100;
/// Older leases have mostly ended.
constexpr std::uint64_t newest_leases = 4;
constexpr Duration user_patience = Duration::seconds(3);

}  // namespace

Users::Users(Stage& stage, ClientTransports& transports)
    : stage_(stage),
      transports_(transports),
      prng_(stage.plan.seed, "users"),
      workload_(stage.plan.seed, stage.plan.users, stage.plan.keys) {
  if (stage.plan.has_users())
    timer_ = stage.world.after(draw_odd_pause(prng_, Duration(), stage.plan.election_timeout * 3), acting_);
}

void Users::act() {
  if (stage_.is_final || acts_ == acts_max) return;
  if (acts_++ % acts_between_set_ups == 0) workload_.begin_set_up();
  ClientTransport& transport = transports_.at(prng_.below(stage_.plan.machines()));
  if (transport.is_open()) act_at(transport);
  const Duration longest = stage_.plan.user_think_max / (workload_.is_setting_up() ? 8 : 1);
  timer_ = stage_.world.after(draw_odd_pause(prng_, Duration(), longest), acting_);
}

void Users::act_at(ClientTransport& transport) {
  const auto send = [&](const DrawnCall& call, std::uint64_t user) {
    stage_.history.asked_in_vain(1);
    transport.submit(call.method, call.message, user_patience, user);
  };
  if (workload_.is_setting_up() || prng_.chance(1, 4)) return send(workload_.draw_change(), 0);
  const std::uint64_t user = 1 + prng_.below(stage_.plan.users);
  // A fast keep-alive is not linearizable, so a deposed leader may check it against outdated permissions.
  const auto& leases = stage_.history.leases();
  if (!leases.empty() && !stage_.plan.tuning.has_fast_keep_alives && prng_.chance(1, 2)) {
    const std::int64_t lease =
        leases[leases.size() - 1 - prng_.below(std::min<std::uint64_t>(leases.size(), newest_leases))];
    stage_.history.begin_keep_alive(lease, transport.number(), stage_.world.now());
    send({kv::Method::lease_keep_alive, Bytes::copy_of(encode_keep_alive(lease))}, user);
  }
  if (prng_.chance(1, 10)) return send(workload_.draw_change(), user);
  if (prng_.chance(1, 2)) return send(workload_.draw_read(), user);
  if (prng_.chance(4, 5)) return send(workload_.draw_login(AuthWorkload::user_name(user)), user);
  transports_.credentials(user) = {.token = prng_.chance(1, 8) ? "forged.1000000" : "",
                                   .common_name = prng_.chance(1, 8) ? "" : AuthWorkload::user_name(user)};
}

}  // namespace metastore::sim
