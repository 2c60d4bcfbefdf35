#include "sim/clients/backup_client.h"

#include "sim/plan/draw_scaled.h"

namespace metastore::sim {
namespace {

constexpr std::size_t calls_at_once = 3;

}  // namespace

BackupClient::BackupClient(Stage& stage, ClientTransports& transports,
                           const std::vector<std::unique_ptr<Machine>>& machines)
    : stage_(stage),
      transports_(transports),
      machines_(machines),
      prng_(stage.plan.seed, "backups"),
      left_(stage.plan.is_scripted ? 0 : stage.plan.backups) {}

void BackupClient::on_event() {
  if (left_ == 0 || stage_.operations_left > stage_.plan.operations * left_ / (stage_.plan.backups + 1)) return;
  --left_;
  begin_timer_ = stage_.world.after(draw_odd_pause(prng_, Duration(), Duration::milliseconds(1)), beginning_);
}

void BackupClient::begin() {
  if (stage_.is_final) return;
  // Calls that overlap matter most on one member.
  if (!is_followed_ || prng_.chance(1, 4)) member_ = 1 + prng_.below(machines_.size());
  const SaveSnapshot save{member_, draw_scaled(prng_, Duration::microseconds(100), stage_.plan.election_timeout)};
  stage_.actions.add(stage_.world.now(), save);
  perform(save);
  is_followed_ = prng_.chance(1, 2);
  if (is_followed_) begin_timer_ = stage_.world.after(draw_odd_pause(prng_, Duration(), save.pause * 4), beginning_);
}

void BackupClient::perform(const SaveSnapshot& save) {
  if (!transports_.of(save.member).is_open()) return;
  ++asked_;
  calls_.remove_if([](const BackupCall& call) { return call.is_over(); });
  overlaps_ += !calls_.empty();
  if (calls_.size() == calls_at_once) calls_.pop_front();
  calls_.emplace_back(stage_, transports_.of(save.member), save.pause,
                      machines_[save.member - 1]->status().applied_index, restored_);
}

void BackupClient::count(Counts& counts) const {
  if (stage_.plan.backups == 0) return;
  counts.add("done: backups asked for", asked_);
  counts.add("mark: backups that began beside another one", overlaps_);
  counts.add("judged: backup, clusters restored", restored_);
}

}  // namespace metastore::sim
