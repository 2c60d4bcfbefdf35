#include "sim/faults/sender_loss.h"

#include <optional>
#include <utility>

namespace metastore::sim {
namespace {

/// How long the receiver's engine stalls the first and the second time, in election timeouts.
constexpr std::int64_t first_stall_min = 3;
constexpr std::int64_t first_stall_max = 6;
constexpr std::int64_t second_stall_max = 4;

}  // namespace

SenderLoss::SenderLoss(const FaultContext& context)
    : FaultContext(context), prng_(plan_.seed, "sender losses"), left_(plan_.is_scripted ? 0 : plan_.sender_losses) {}

void SenderLoss::retire() {
  timer_.cancel();
  left_ = receiver_ = 0;
}

void SenderLoss::on_offer(std::uint64_t number) {
  if (left_ == 0 || receiver_ != 0 || machine_at(number).is_down()) return;
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (!leading || *leading == number) return;
  // A member that is merely late does not need the snapshot.
  if (machine_at(number).status().commit_index >= machine_at(*leading).compacted_index()) return;
  --left_;
  receiver_ = number;
  sender_ = *leading;
  const Duration timeout = plan_.election_timeout;
  const Duration stall = prng_.between(timeout * first_stall_min, timeout * first_stall_max);
  written_at_ = world_.now() + stall;
  nemesis_at(receiver_).suffer(StallDisk{receiver_, stall, true});
  timer_ = world_.after(draw_odd_pause(prng_, Duration::microseconds(1), timeout), *this);
}

void SenderLoss::run() {
  const Duration stall = prng_.between(Duration(), plan_.election_timeout * second_stall_max);
  if (sender_ != 0) {
    ++count_;
    nemesis_at(sender_).suffer(Kill{std::exchange(sender_, 0)});
    nemesis_at(receiver_).suffer(StallDisk{receiver_, stall, true});
    timer_ = world_.at(written_at_ + draw_odd_pause(prng_, Duration(), stall), *this);
    return;
  }
  nemesis_at(receiver_).suffer(PowerOff{receiver_});
  receiver_ = 0;
}

void SenderLoss::count(Counts& counts) const {
  if (plan_.sender_losses > 0) counts.add("fault: the leader dies while a member takes its snapshot", count_);
}

}  // namespace metastore::sim
