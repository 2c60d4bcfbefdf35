#include "sim/oracles/liveness/liveness.h"

#include <string>
#include <utility>

namespace metastore::sim {
namespace {

/// No run needs this long. A run that does is stuck.
constexpr Duration simulated_max = Duration::seconds(7 * 24 * 3600);
constexpr std::uint64_t events_at_one_time_max = 2'000'000;

}  // namespace

std::optional<Violation> LivenessOracle::on_event(Instant now, bool has_happened) {
  events_at_last_ = std::exchange(last_, now) == now ? events_at_last_ + 1 : 0;
  if (!has_happened)
    return Violation{Oracle::quorum_serves, now, "nothing is left to happen, but requests wait", "stuck"};
  if (events_at_last_ > events_at_one_time_max)
    return Violation{Oracle::quorum_serves, now, "it spins and time stands still", "spins"};
  if (now - Instant() > simulated_max)
    return Violation{Oracle::quorum_serves, now, "the workload does not end", "endless"};
  return std::nullopt;
}

void LivenessOracle::on_faults_ended(Instant now, Duration bound, bool is_rest_broken) {
  if (!bound_.has_value()) ended_ = now;
  bound_ = bound;
  is_rest_broken_ = is_rest_broken;
  deadline_ = now + bound;
}

void LivenessOracle::on_answer(Instant now) {
  if (!recovery_.has_value()) recovery_ = now - ended_;
}

std::optional<Violation> LivenessOracle::on_served(Instant now, const Served& served) {
  if (served.answers > answers_) {
    answers_ = served.answers;
    deadline_ = now + *bound_;
  }
  if (now <= deadline_) return std::nullopt;
  const std::string begin = is_rest_broken_ ? "a quorum is whole again, but " : "the faults have ended, but ";
  if (!served.is_written) return Violation{Oracle::quorum_serves, now, begin + "no write commits", "write"};
  if (!served.is_read)
    return Violation{Oracle::quorum_serves, now, begin + "the newest revision cannot be read", "read"};
  if (!served.have_leases_ended) return Violation{Oracle::quorum_serves, now, begin + "a lease does not", "lease"};
  if (!served.have_watchers_been_told)
    return Violation{Oracle::quorum_serves, now, begin + "a watcher or a backup is not told everything", "stream"};
  return Violation{Oracle::quorum_serves, now, begin + "a member stays behind", "lag"};
}

}  // namespace metastore::sim
