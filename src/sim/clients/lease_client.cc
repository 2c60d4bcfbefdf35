#include "sim/clients/lease_client.h"

#include <utility>

#include "sim/transport/client_transport.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// Somewhat shorter than the shortest lease, so that leases are mostly kept alive and sometimes lost.
constexpr Duration pause_max = Duration::milliseconds(900);
constexpr Duration silence_max = Duration::seconds(20);

}  // namespace

LeaseClient::LeaseClient(Stage& stage, ClientTransports& transports, std::uint64_t id)
    : stage_(stage),
      transports_(transports),
      transport_(&transports.first()),
      id_(id),
      name_("keeper " + std::to_string(id)),
      prng_(stage.plan.seed, name_),
      leader_prng_(stage.plan.seed, name_ + " requires a leader") {
  if (!stage.plan.is_scripted && id <= stage.plan.lease_clients)
    turn_ = stage.world.after(prng_.between(Duration(), stage.plan.think_max), *this);
}

template <typename Kind>
void LeaseClient::decide(const Kind& kind) {
  stage_.actions.add(stage_.world.now(), kind);
  perform(kind);
}

void LeaseClient::retire() {
  turn_.cancel();
  perform(CloseLeaseClient{});
}

void LeaseClient::run() {
  const Duration pause = prng_.chance(1, 40) ? silence_max : pause_max;
  turn_ = stage_.world.after(prng_.between(Duration::microseconds(1), pause), *this);
  const auto& known = stage_.history.leases();
  if (!has_stream()) transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open() || known.empty()) return;
  if (call_ != nullptr && prng_.chance(1, 40)) return decide(CloseLeaseClient{id_});
  if (lease_ == 0 || prng_.chance(1, 20)) lease_ = known[prng_.below(known.size())];
  for (std::uint64_t count = prng_.chance(1, 10) ? 3 : 1; count > 0; --count) {
    const std::int64_t lease = prng_.chance(1, 5) ? known[prng_.below(known.size())] : lease_;
    const bool opens = !has_stream();
    decide(Renew{id_, transport_->number(), lease, opens && leader_prng_.chance(1, 2)});
  }
}

void LeaseClient::perform(const Renew& renew) {
  // A drawn run has chosen its next member already. It must close and connect in the same order as its scenario.
  if (!has_stream() || transport_->number() != renew.member) perform(CloseLeaseClient{});
  transport_ = &transports_.of(renew.member);
  if (!transport_->is_open()) return;
  if (!has_stream()) {
    call_ = std::make_unique<ClientCall>(*transport_, kv::Method::lease_keep_alive,
                                         CallTerms{.requires_leader = renew.requires_leader}, news_);
  }
  call_->read_on(true);
  asked_.push_back(&stage_.history.begin_keep_alive(renew.lease, transport_->number(), stage_.world.now()));
  call_->send(encode_keep_alive(renew.lease));
}

void LeaseClient::perform(const CloseLeaseClient&) {
  call_.reset();
  asked_.clear();
}

void LeaseClient::take_news() {
  if (!call_->fault().empty())
    stage_.oracles.fail({Oracle::within_limits, stage_.world.now(), name_ + ": " + call_->fault()});
  for (const std::string& bytes : call_->take_messages()) {
    const auto message = decode_keep_alive(bytes);
    if (!message || asked_.empty() || asked_.front()->lease != message->lease) {
      return stage_.oracles.fail(
          {Oracle::expires_on_time, stage_.world.now(), name_ + ": a reply to another keep-alive than the next one"});
    }
    KeepAlive& asked = *std::exchange(asked_.front(), nullptr);
    asked_.pop_front();
    asked.returned = stage_.world.now();
    asked.ttl_seconds = message->ttl_seconds;
    if (message->ttl_seconds <= 0) gone_ = message->lease;
    stage_.history.saw_revision(message->revision);
  }
  if (call_->is_over()) asked_.clear();
}

}  // namespace metastore::sim
