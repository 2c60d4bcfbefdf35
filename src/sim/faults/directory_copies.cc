#include "sim/faults/directory_copies.h"

#include <algorithm>

namespace metastore::sim {

DirectoryCopies::DirectoryCopies(const FaultContext& context) : FaultContext(context), prng_(plan_.seed, "copies") {
  if (!plan_.is_scripted && plan_.rollbacks + plan_.clones > 0) timer_ = world_.after(draw_pause(plan_, prng_), *this);
}

void DirectoryCopies::retire() {
  timer_.cancel();
  clone_.reset();
}

void DirectoryCopies::run() {
  using enum UseCopy::Kind;
  bool is_done = true;
  if (clone_ != nullptr) {
    decide({1, stop});
  } else if (copied_ != 0) {
    is_done = decide({copied_, clones_ < plan_.clones ? start : roll_back});
  } else if (clones_ < plan_.clones || rollbacks_ < plan_.rollbacks) {
    is_done = decide({1 + prng_.below(plan_.members), take});
    // The next run has the incarnation that a start on the copy gets, too.
    if (is_done && prng_.chance(3, 4)) nemesis_at(copied_).suffer(Kill{copied_});
  } else {
    return;
  }
  timer_ =
      world_.after(is_done ? draw_pause(plan_, prng_) : draw_odd_pause(prng_, {}, plan_.heartbeat_interval), *this);
}

bool DirectoryCopies::decide(const UseCopy& use) {
  if (!is_possible(use)) return false;
  record(use);
  perform(use);
  return true;
}

bool DirectoryCopies::is_possible(const UseCopy& use) const {
  using enum UseCopy::Kind;
  const Machine& machine = machine_at(use.member);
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
  if (trace_.is_wanted()) trace_.add(world_.now(), "operator", action_text(use));
  Machine& machine = machine_at(use.member);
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
      return nemesis_at(use.member).on_down();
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
  const std::string name = "clone " + std::to_string(++clones_);
  clone_.reset();
  clone_files_.emplace(Prng(plan_.seed, name)).copy_from(copy_);
  clone_ = std::make_unique<Stray>(plan_, world_, network_.at(plan_.machines() + 1), *clone_files_, name);
  server::MemberOptions options = original.launcher().flags(settings_of(plan_, 0)).member;
  options.peer_addresses = {};
  ASSERT(clone_->boot(options).ok());
}

bool DirectoryCopies::hears_original(const Machine& machine) const {
  return !machine.is_down() && machine.peer_link().answering(original_) != nullptr;
}

void DirectoryCopies::see(const Machine& machine) {
  if (clone_ == nullptr) return;
  ASSERT(!clone_->has_stopped());
  if (!hears_original(machine)) witnesses_.erase(machine.id());
  if (hears_original(machine) &&
      machine.peer_link().answering(original_)->run_id == clone_->peer_link().self().run_id) {
    stage_.oracles.fail(
        {Oracle::no_stale_copy, world_.now(), "a process with other peer URLs gets the messages of a member"});
  }
  if (!witnesses_.contains(machine.id()) || !clone_->is_admitted_by(machine.id())) return;
  stage_.oracles.fail(
      {Oracle::no_stale_copy, world_.now(), "a second process is admitted while the first one answers"});
}

void DirectoryCopies::count(Counts& counts) const {
  if (plan_.rollbacks > 0) counts.add("fault: a member goes back to an older copy", rollbacks_);
  if (plan_.clones > 0) counts.add("fault: a second process starts on a copy", clones_);
}

}  // namespace metastore::sim
