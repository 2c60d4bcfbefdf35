#include "server/shutdown.h"

#include <algorithm>

namespace metastore::server {
namespace {

/// How long clients may take to disconnect after the last call.
constexpr Duration closing_time = Duration::seconds(1);
/// How long clients have to read that this member stops.
constexpr Duration announcement_time = Duration::milliseconds(300);
constexpr Duration drain_glance = Duration::milliseconds(5);

}  // namespace

Shutdown::Shutdown(const Ports& ports) : ports_(ports) {
  announced_by_ = ports_.loop.now() + announcement_time;
  closed_by_ = ports_.loop.now() + closing_time;
  // A removed member learns the outcome of no more calls. Source: etcd's embed/etcd.go, Close.
  drained_by_ = replica().status().is_removed ? closed_by_ : ports_.loop.now() + replica().config().request_timeout();
  ports_.gateway.begin_shutdown();
  if (ports_.archiver != nullptr) ports_.archiver->hurry();
  ports_.loop.run_soon(*this);
}

void Shutdown::run() {
  const Instant now = ports_.loop.now();
  if (!is_stopping_) {
    if (ports_.gateway.is_announcing_shutdown() && now < announced_by_) {
      return ports_.loop.run_at(*this, now + drain_glance);
    }
    is_stopping_ = true;
    ports_.gateway.end_shutdown();
    ports_.host.post(Stopping{});
    // The replica must have had its turn, in which a leader begins to hand over.
    return ports_.loop.run_at(*this, now + drain_glance);
  }
  const bool has_calls = ports_.has_direct_calls ? !replica().status().is_idle : ports_.gateway.has_finite_calls();
  if (has_calls) closed_by_ = now + closing_time;
  const bool is_done = !has_calls && ports_.gateway.connections() == 0 && !replica().is_resigning() &&
                       (ports_.archiver == nullptr || ports_.archiver->is_settled());
  if (is_done || now >= std::min(closed_by_, drained_by_)) return ports_.loop.run_soon(ports_.drained);
  ports_.loop.run_at(*this, now + drain_glance);
}

}  // namespace metastore::server
