#include "sim/backups/backup_client.h"

#include <utility>

#include "backup/etcd_database.h"
#include "backup/snapshot_file.h"
#include "core/kv/fields.h"
#include "sim/backups/restored_cluster.h"
#include "sim/draw_scaled.h"
#include "storage/files_memory.h"

namespace metastore::sim {

BackupClient::BackupClient(Stage& stage, ClientTransports& transports,
                           const std::vector<std::unique_ptr<Machine>>& machines)
    : stage_(stage),
      transports_(transports),
      machines_(machines),
      prng_(stage.plan.seed, "backups"),
      left_(stage.plan.is_scripted ? 0 : stage.plan.backups) {}

BackupClient::~BackupClient() {
  stage_.world.cancel(begin_ticket_);
  stage_.world.cancel(read_ticket_);
}

void BackupClient::on_event() {
  if (left_ == 0 || stage_.operations_left > stage_.plan.operations * left_ / (stage_.plan.backups + 1)) return;
  --left_;
  stage_.world.cancel(begin_ticket_);
  begin_ticket_ = stage_.world.after(draw_odd_pause(prng_, Duration(), Duration::milliseconds(1)), beginning_);
}

void BackupClient::begin() {
  if (stage_.is_final) return;
  const SaveSnapshot save{1 + prng_.below(machines_.size()),
                          draw_scaled(prng_, Duration::microseconds(100), stage_.plan.election_timeout)};
  stage_.actions.add(stage_.world.now(), save);
  perform(save);
}

void BackupClient::perform(const SaveSnapshot& save) {
  if (!transports_.of(save.member).is_open()) return;
  ++asked_;
  pause_ = save.pause;
  applied_when_asked_ = machines_[save.member - 1]->status().applied_index;
  file_.clear();
  remaining_bytes_.reset();
  call_.emplace(transports_.of(save.member), kv::Method::snapshot, StreamCall::Terms(), news_);
  if (!call_->is_over()) call_->send("");
}

void BackupClient::on_news() {
  if (!stage_.world.is_pending(read_ticket_)) read_ticket_ = stage_.world.after(pause_, reading_);
}

void BackupClient::read() {
  std::string fault = call_->fault();
  for (const std::string& message : call_->take_messages()) {
    if (fault.empty()) fault = take(message);
  }
  if (!fault.empty()) stage_.judge.fail({"backup", stage_.world.now(), fault});
  call_->read_on(true);
}

std::string BackupClient::take(BytesView message) {
  std::uint64_t remaining = 0;
  BytesView blob;
  if (!kv::read_fields(message, kv::field(2, remaining), kv::field(3, blob))) return "a message cannot be read";
  if (blob.empty() || blob.size() > 32'768) return "a message has " + std::to_string(blob.size()) + " bytes";
  file_ += blob;
  const std::uint64_t before = remaining_bytes_.value_or(remaining + blob.size());
  remaining_bytes_ = remaining;
  if (before == 0 && remaining == 0) return judge_file();
  return before == remaining + blob.size() ? "" : "remaining_bytes does not count down";
}

std::string BackupClient::judge_file() {
  storage::MemoryFiles files;
  files.contents.emplace("file", std::exchange(file_, {}));
  const auto file = files.open("file", port::OpenMode::read);
  auto reader = backup::open_snapshot(*file.value(), "the file", backup::HashCheck::required, nullptr);
  if (!reader) return reader.error().message;
  const auto database = backup::load_database(std::move(reader).value(), 0);
  if (!database) return database.error().message;
  if (database.value().applied < applied_when_asked_) return "the file lacks entries that its member had applied";
  const auto expected = stage_.judge.backed_up().find(database.value().applied);
  if (expected == stage_.judge.backed_up().end()) return "no backup began at the file's entry";
  return judge_restored_cluster(*database.value().state, expected->second, stage_.plan.seed + ++restored_);
}

void BackupClient::count(Counts& counts) const {
  if (stage_.plan.backups == 0) return;
  counts.add("done: backups asked for", asked_);
  counts.add("judged: backup, clusters restored", restored_);
}

}  // namespace metastore::sim
