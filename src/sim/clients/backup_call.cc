#include "sim/clients/backup_call.h"

#include <utility>

#include "backup/etcd_database.h"
#include "backup/snapshot_file.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "sim/oracles/archive/restored_cluster.h"
#include "storage/files_memory.h"

namespace metastore::sim {

BackupCall::BackupCall(Stage& stage, ClientTransport& transport, Duration pause, LogIndex applied,
                       std::uint64_t& restored)
    : stage_(stage),
      pause_(pause),
      applied_when_asked_(applied),
      restored_(restored),
      call_(transport, kv::Method::snapshot, CallTerms(), news_) {
  if (!call_.is_over()) call_.send("");
}

void BackupCall::on_news() {
  if (!read_timer_.is_pending()) read_timer_ = stage_.world.after(stage_.is_final ? Duration() : pause_, reading_);
}

void BackupCall::read() {
  std::string fault = call_.fault();
  for (const std::string& message : call_.take_messages()) {
    if (fault.empty()) fault = take(message);
  }
  if (fault.empty() && call_.is_over() && !call_.error() && !has_file_) fault = "a backup ends with OK before its hash";
  if (!fault.empty()) stage_.oracles.fail({Oracle::backup_restores, stage_.world.now(), fault});
  call_.read_on(true);
}

std::string BackupCall::take(BytesView message) {
  std::uint64_t remaining = 0;
  BytesView blob;
  if (!kv::read_fields(message, kv::field(proto::SnapshotResponse::remaining_bytes, remaining),
                       kv::field(proto::SnapshotResponse::blob, blob)))
    return "a message cannot be read";
  if (blob.empty() || blob.size() > 32'768) return "a message has " + std::to_string(blob.size()) + " bytes";
  file_ += blob;
  const std::uint64_t before = remaining_bytes_.value_or(remaining + blob.size());
  remaining_bytes_ = remaining;
  if (before == 0 && remaining == 0) return check_file();
  return before == remaining + blob.size() ? "" : "remaining_bytes does not count down";
}

std::string BackupCall::check_file() {
  has_file_ = true;
  storage::MemoryFiles files;
  files.contents.emplace("file", std::exchange(file_, {}));
  const auto file = files.open("file", port::OpenMode::read);
  auto reader = backup::open_snapshot(*file.value(), "the file", backup::HashCheck::required, nullptr);
  if (!reader) return reader.error().message();
  const auto database =
      backup::load_database(std::move(reader).value(), 0, {stage_.plan.limits.small_value_bytes, true});
  if (!database) return database.error().message();
  if (database.value().state.applied.index < applied_when_asked_)
    return "the file lacks entries that its member had applied";
  const mvcc::Store& store = database.value().state.store();
  if (store.freed_bytes() + store.unfreed_bytes() > 0) return "the file has records that a compaction has removed";
  const auto expected = stage_.oracles.backed_up().find(database.value().state.applied.index);
  if (expected == stage_.oracles.backed_up().end()) return "no backup began at the file's entry";
  return check_restored_cluster(database.value(), expected->second, stage_.plan.seed + ++restored_);
}

}  // namespace metastore::sim
