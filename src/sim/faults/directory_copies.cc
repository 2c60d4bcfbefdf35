#include "sim/faults/directory_copies.h"

#include <algorithm>

namespace metastore::sim {

DirectoryCopies::DirectoryCopies(Stage& stage, NetworkSim& network, std::vector<std::unique_ptr<Machine>>& machines,
                                 std::vector<std::unique_ptr<Nemesis>>& nemeses)
    : stage_(stage), network_(network), machines_(machines), nemeses_(nemeses), prng_(stage.plan.seed, "copies") {
  const Plan& plan = stage.plan;
  if (!plan.is_scripted && plan.rollbacks + plan.clones > 0)
    ticket_ = stage.world.after(draw_pause(plan, prng_), *this);
}

void DirectoryCopies::retire() {
  stage_.world.cancel(ticket_);
  clone_.reset();
}

void DirectoryCopies::run() {
  using enum UseCopy::Kind;
  const Plan& plan = stage_.plan;
  bool is_done = true;
  if (clone_ != nullptr) {
    decide({1, stop});
  } else if (copied_ != 0) {
    is_done = decide({copied_, clones_ < plan.clones ? start : roll_back});
  } else if (clones_ < plan.clones || rollbacks_ < plan.rollbacks) {
    is_done = decide({1 + prng_.below(plan.members), take});
    // The next run has the incarnation that a start on the copy gets, too.
    if (is_done && prng_.chance(3, 4)) nemeses_[copied_ - 1]->suffer(Kill{copied_});
  } else {
    return;
  }
  ticket_ =
      stage_.world.after(is_done ? draw_pause(plan, prng_) : draw_odd_pause(prng_, {}, plan.heartbeat_interval), *this);
}

bool DirectoryCopies::decide(const UseCopy& use) {
  if (!is_possible(use)) return false;
  stage_.actions.add(stage_.world.now(), use);
  perform(use);
  return true;
}

bool DirectoryCopies::is_possible(const UseCopy& use) const {
  using enum UseCopy::Kind;
  const Machine& machine = *machines_[use.member - 1];
  if (use.kind == stop) return true;
  if (machine.is_down() || !machine.disks().is_working() || !machine.disks().is_on_own_disk()) return false;
  return use.kind == take ||
         (use.member == copied_ && machine.id() == copied_id_ && (use.kind == start || can_lose_log(machine)));
}

bool DirectoryCopies::can_lose_log(const Machine& machine) const {
  const raft::Raft& raft = machine.replica().raft();
  // An entry of its term on every disk also ends all campaigns that it may have voted in.
  return machines_.size() >= 3 && std::ranges::all_of(machines_, [&](const auto& other) {
           return !other->disks().is_in_doubt() && !other->holds_vote_for(machine.id()) &&
                  raft.mark_at(raft.last_index()).term == raft.term() &&
                  (other.get() == &machine ||
                   stage_.oracles.raft().durable_logs.holds(other->id(), raft.last_index(), raft.term()));
         });
}

void DirectoryCopies::perform(const UseCopy& use) {
  if (!is_possible(use)) return;
  if (stage_.trace.is_wanted()) stage_.trace.add(stage_.world.now(), "operator", action_text(use));
  Machine& machine = *machines_[use.member - 1];
  switch (use.kind) {
    case UseCopy::Kind::take:
      copy_.copy_from(machine.files());
      copied_ = use.member;
      copied_id_ = machine.id();
      copied_in_ = machine.replica().raft().unfinished_write() ? Term() : machine.status().term;
      return;
    case UseCopy::Kind::roll_back:
      ++rollbacks_;
      copied_ = 0;
      machine.roll_back(copy_);
      stage_.oracles.raft().elections.on_rollback(machine.id(), copied_in_);
      return nemeses_[use.member - 1]->on_down();
    case UseCopy::Kind::start:
      copied_ = 0;
      original_ = machine.id();
      start_clone(machine);
      for (const auto& other : machines_) witnesses_.insert(other->id());
      return;
    case UseCopy::Kind::stop:
      return clone_.reset();
  }
}

void DirectoryCopies::start_clone(const Machine& original) {
  const Plan& plan = stage_.plan;
  const std::string name = "clone " + std::to_string(++clones_);
  clone_.reset();
  clone_files_.emplace(Prng(plan.seed, name)).copy_from(copy_);
  clone_ = std::make_unique<Stray>(plan, stage_.world, network_.at(plan.machines() + 1), *clone_files_, name);
  server::MemberOptions options = original.launcher().flags(settings_of(plan, 0)).member;
  options.peer_addresses = {};
  ASSERT(clone_->boot(options).ok());
}

bool DirectoryCopies::hears_original(const Machine& machine) const {
  const net::PeerIdentity* const run = machine.is_down() ? nullptr : machine.peer_link().answering(original_);
  return run != nullptr && run->run_id.is_known();
}

void DirectoryCopies::see(const Machine& machine) {
  if (clone_ == nullptr) return;
  ASSERT(!clone_->has_stopped());
  if (!hears_original(machine)) witnesses_.erase(machine.id());
  if (hears_original(machine) &&
      machine.peer_link().answering(original_)->run_id == clone_->peer_link().self().run_id) {
    stage_.oracles.fail(
        {Oracle::no_stale_copy, stage_.world.now(), "a process with other peer URLs gets the messages of a member"});
  }
  if (!witnesses_.contains(machine.id()) || !clone_->is_admitted_by(machine.id())) return;
  stage_.oracles.fail(
      {Oracle::no_stale_copy, stage_.world.now(), "a second process is admitted while the first one answers"});
}

void DirectoryCopies::count(Counts& counts) const {
  if (stage_.plan.rollbacks > 0) counts.add("fault: a member goes back to an older copy", rollbacks_);
  if (stage_.plan.clones > 0) counts.add("fault: a second process starts on a copy", clones_);
}

}  // namespace metastore::sim
