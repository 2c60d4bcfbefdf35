#include "sim/cluster/message_faults.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {

class MessageFaults::Late final : public port::Task {
 public:
  Late(MessageFaults& message_faults, std::uint64_t number, Envelope held)
      : message(std::move(held)), message_faults_(message_faults), number_(number) {}
  void run() override { message_faults_.hand_over(number_); }

  Envelope message;
  Timer timer;

 private:
  MessageFaults& message_faults_;
  std::uint64_t number_;
};

MessageFaults::MessageFaults(World& world, const MessageFaultRates& faults, Prng prng)
    : world_(world), faults_(faults), prng_(prng) {}

MessageFaults::~MessageFaults() = default;

void MessageFaults::send(std::vector<Envelope> messages) {
  std::vector<Envelope> on_time;
  for (Envelope& message : messages) {
    ++counts_.sent;
    if (auto* part = get_if<SnapshotPart>(&message.message); part != nullptr && snapshot_damage_ != nullptr)
      counts_.damaged += snapshot_damage_->strike(*part);
    const bool is_withheld = faults_.loses_reminders && holds_alternative<LogReminder>(message.message);
    if (is_withheld || prng_.chance(faults_.lost_permille, 1000)) {
      ++counts_.lost;
      continue;
    }
    if (prng_.chance(faults_.repeated_permille, 1000)) {
      ++counts_.repeated;
      hold(message);
    }
    if (prng_.chance(faults_.late_permille, 1000)) {
      ++counts_.late;
      hold(std::move(message));
    } else {
      on_time.push_back(std::move(message));
    }
  }
  if (!on_time.empty()) link_->send(std::move(on_time));
}

void MessageFaults::set_peers(std::vector<Peer> peers) {
  for (Peer& peer : peers) {
    if (urls_.contains(peer.id)) peer.urls = {urls_[peer.id]};
  }
  link_->set_peers(std::move(peers));
}

void MessageFaults::hold(Envelope message) {
  const std::uint64_t number = next_late_++;
  Late& late = *late_.emplace(number, std::make_unique<Late>(*this, number, std::move(message))).first->second;
  late.timer = world_.after(prng_.between(Duration(), faults_.late_max), late);
}

bool MessageFaults::holds_vote_for(MemberId candidate) const {
  return std::ranges::any_of(late_, [&](const auto& late) {
    return late.second->message.to == candidate && holds_alternative<raft::VoteReply>(late.second->message.message);
  });
}

void MessageFaults::drop_late() {
  late_.clear();
  held_.clear();
}

void MessageFaults::close() {
  link_ = nullptr;
  resume();
}

void MessageFaults::resume() {
  is_paused_ = false;
  for (const std::uint64_t number : std::exchange(held_, {})) hand_over(number);
}

void MessageFaults::hand_over(std::uint64_t number) {
  if (is_paused_) return held_.push_back(number);
  ++counts_.handed_over_late;
  const auto taken = late_.extract(number);
  if (link_ != nullptr) link_->send({std::move(taken.mapped()->message)});
}

}  // namespace metastore::sim
