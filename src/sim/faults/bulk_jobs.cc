#include "sim/faults/bulk_jobs.h"

#include <algorithm>
#include <string>

#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

constexpr std::int64_t first_lease = 0xc000000000;
constexpr std::int64_t lease_count = 200;
/// The log keeps the first backlog, and not the second one.
constexpr std::uint64_t backlogs[] = {300, 600};

}  // namespace

void BulkJobs::run() {
  timer_ = world_.after(round_trip_ / 4 + Duration::nanoseconds(1), *this);
  if (world_.now() > due_) {
    stage_.oracles.fail({Oracle::prompt_responses, world_.now(),
                         std::string(job_.empty() ? "the set-up of a bulk job" : job_) + " is not over after " +
                             std::to_string((world_.now() - began_).nanoseconds() / round_trip_.nanoseconds()) +
                             " round trips"});
  }
  if (step_ != nullptr) (this->*step_)();
}

void BulkJobs::await(Step step, std::string_view job, std::int64_t rounds) {
  timed_ += !std::exchange(job_, job).empty();
  step_ = step;
  began_ = world_.now();
  due_ = began_ + plan_.heartbeat_interval + (round_trip_ + slow_write(plan_)) * rounds;
}

void BulkJobs::submit(const Request& request) {
  transports_.of(leader_).submit(method_of(request), Bytes::copy_of(encode_request(request)), Duration::seconds(60));
}

void BulkJobs::put(std::uint64_t count) {
  while (count-- > 0) submit(Put{"~bulk " + std::to_string(++puts_), std::string(300, 'x')});
}

std::int64_t BulkJobs::leases() const {
  std::int64_t count = 0;
  for (std::int64_t i = 0; i < lease_count; ++i)
    count += machine_at(leader_).replica().lessor().exists(LeaseId(first_lease + i));
  return count;
}

void BulkJobs::stop_follower() {
  if (plan_.members < 3 || plan_.newcomers == 0) return await(nullptr);
  // The checkup may have stopped a member.
  leader_ = leading_machine(machines_).value_or(1);
  for (std::uint64_t number = 1; number <= plan_.members; ++number) {
    const Machine& machine = machine_at(number);
    if (!machine.is_ready() || machine.is_draining() || machine.status().leader != machine_at(leader_).id()) return;
  }
  if (!machine_at(leader_).replica().raft().accepts_proposals()) return;
  follower_ = leader_ % plan_.members + 1;
  nemesis_at(follower_).perform(Kill{follower_});
  target_ = machine_at(leader_).status().commit_index.plus(backlogs[timed_]);
  put(backlogs[timed_]);
  await(&BulkJobs::start_follower);
}

void BulkJobs::start_follower() {
  if (machine_at(leader_).checkpointed() < target_) return;
  // The log is compacted after the next entry.
  put(1);
  if (timed_ > 0 && machine_at(leader_).compacted_index().plus(backlogs[1]) <= target_) return;
  nemesis_at(follower_).on_admitted();
  await(&BulkJobs::see_follower);
}

void BulkJobs::see_follower() {
  const Machine& follower = machine_at(follower_);
  if (follower.is_down() || !machine_at(leader_).is_connected(follower.id())) return;
  timed_ == 0 ? await(&BulkJobs::see_caught_up, "a catch-up", 12) : await(&BulkJobs::see_caught_up, "a snapshot", 8);
}

void BulkJobs::see_caught_up() {
  if (machine_at(follower_).status().applied_index < target_) return;
  if (timed_ == 0) return await(&BulkJobs::stop_follower);
  for (std::int64_t i = 0; i < lease_count; ++i) submit(Grant{first_lease + i, 1});
  await(&BulkJobs::see_granted);
}

void BulkJobs::see_granted() {
  if (leases() == lease_count) await(&BulkJobs::see_first_expiry);
}

void BulkJobs::see_first_expiry() {
  if (leases() < lease_count) await(&BulkJobs::see_last_expiry, "a mass expiry", 3);
}

void BulkJobs::see_last_expiry() {
  if (leases() > 0) return;
  operator_.perform(ChangeMembers{leader_, ChangeMembers::Kind::add_learner, plan_.machines()});
  await(&BulkJobs::see_learner);
}

void BulkJobs::see_learner() {
  const Machine& learner = machine_at(plan_.machines());
  if (!learner.is_down() && machine_at(leader_).is_connected(learner.id()))
    await(&BulkJobs::promote, "a promotion under load", 12);
}

void BulkJobs::promote() {
  if (!machine_at(leader_).members().find(machine_at(plan_.machines()).id())->is_learner) return await(nullptr);
  put(2 * plan_.limits.promotion_lag_entries_max);
  operator_.perform(ChangeMembers{leader_, ChangeMembers::Kind::promote, plan_.machines()});
}

void BulkJobs::count(Counts& counts) const {
  if (plan_.ends_with_bulk_jobs) counts.add("judged: bulk jobs", timed_);
}

}  // namespace metastore::sim
