#include "backup/etcd_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "backup/v2_keys.h"
#include "storage/paths.h"
#include "storage/progress_meter.h"
#include "storage/wal_reader.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;

namespace {

/// The remedy for a member of ours does not fit here.
StorageError without_remedy(const StorageError& error) {
  return error.kind == StorageError::Kind::damage ? StorageError{error.cause} : error;
}

/// Builds an EtcdLog from its records.
class EtcdReplay {
 public:
  EtcdReplay(LogIndex first, LogIndex applied) : first_(first), applied_(applied) {}

  void take(storage::Record& record) {
    if (const auto* metadata = get_if<storage::Metadata>(&record)) log.metadata = *metadata;
    if (const auto* mark = get_if<raft::Mark>(&record)) announced_ = *mark;
    if (const auto* state = get_if<raft::HardState>(&record)) log.hard_state = *state;
    auto* entry = get_if<raft::Entry>(&record);
    // A snapshot counts once a hard state commits it. The entries that follow it are written before that hard state.
    if (announced_.index <= log.hard_state.commit || (entry != nullptr && entry->index == announced_.index.next())) {
      take_snapshot();
    }
    if (entry != nullptr) take_entry(std::move(*entry));
  }

  EtcdLog log;

 private:
  void take_snapshot() {
    if (announced_.index <= log.snapshot.index) return;
    const bool is_behind = !log.entries.empty() && announced_.index < log.entries.front().index;
    // A snapshot from the leader replaces a log that does not hold its entry.
    if (!is_behind && log.term_at(announced_.index) != announced_.term) log.entries.clear();
    log.snapshot = announced_;
  }

  void take_entry(raft::Entry entry) {
    const bool is_normal = entry.type == raft::EntryType::normal;
    if (is_normal && v2_request(entry.data.view()).value_or(V2Request()).path.starts_with(v2_keys_root))
      ++log.v2_requests;
    if (is_normal && entry.index <= applied_ && !is_outside_database(entry.data.view())) entry.data = Bytes();
    while (!log.entries.empty() && log.entries.back().index >= entry.index) log.entries.pop_back();
    if (!log.entries.empty() && log.entries.back().index.next() != entry.index) log.entries.clear();
    // A segment can have a million entries before those that are wanted.
    if (entry.index < first_) log.entries.clear();
    log.entries.push_back(std::move(entry));
  }

  const LogIndex first_;
  const LogIndex applied_;
  raft::Mark announced_;
};

}  // namespace

LogEnd EtcdLog::end() const {
  return entries.empty() ? LogEnd{snapshot.term, snapshot.index} : LogEnd{entries.back().term, entries.back().index};
}

std::optional<Term> EtcdLog::term_at(LogIndex index) const {
  if (index == snapshot.index) return snapshot.term;
  if (entries.empty() || index < entries.front().index || index > entries.back().index) return std::nullopt;
  return entries[index.value() - entries.front().index.value()].term;
}

bool EtcdLog::continues(LogIndex index) const {
  if (std::max(end().index, hard_state.commit) <= index) return true;
  return !entries.empty() && entries.front().index <= index.next() && hard_state.commit <= end().index;
}

StorageResult<EtcdLog> read_etcd_log(port::Files& files, std::string_view directory, LogIndex first, LogIndex applied) {
  const StorageResult<std::vector<storage::Segment>> listed = storage::list_segments(files, directory);
  if (!listed) return without_remedy(listed.error());
  const std::vector<storage::Segment>& segments = listed.value();
  if (segments.empty()) return StorageError{"there is no log in it"};
  auto begin = segments.end() - 1;
  while (begin != segments.begin() && begin->first_index > first) --begin;

  EtcdReplay replay(first, applied);
  storage::WalReader reader(files, std::string(directory), {begin, segments.end()});
  for (;;) {
    StorageResult<std::optional<storage::Record>> next = reader.next();
    if (!next) return without_remedy(next.error());
    if (!next.value()) break;
    replay.take(*next.value());
  }
  // The head of a segment has no hard state if etcd has written none since its start.
  if (replay.log.hard_state.term == Term() && begin != segments.begin()) {
    return read_etcd_log(files, directory, LogIndex(), applied);
  }
  replay.log.is_torn = !reader.tail().torn.empty() && reader.tail().torn != storage::unfinished_batch;
  return std::move(replay.log);
}

bool has_empty_log(port::Files& files) {
  const auto segments = storage::list_segments(files, storage::wal_directory);
  if (!segments || segments.value().size() != 1 || segments.value().front().sequence != 0) return false;
  storage::WalReader reader(files, std::string(storage::wal_directory), segments.value());
  reader.allow_empty();
  for (;;) {
    const auto next = reader.next();
    if (!next || !next.value()) return next.ok();
    if (holds_alternative<raft::Entry>(*next.value()) || holds_alternative<raft::HardState>(*next.value()))
      return false;
  }
}

StorageError lacks_entries(LogIndex after) {
  return {"the log lacks entries after " + std::to_string(after.value()),
          "start and stop etcd once. If etcd fails too, keep these files, and repair the member as etcd's manual says"};
}

StorageResult<Bytes> apply_etcd_entry(OfflineState& state, const raft::Entry& entry, const EtcdSettings& settings) {
  std::optional<Bytes> data = from_etcd(entry, settings);
  const std::optional<std::string> dispute =
      TRY(data ? apply_undisputed(state, data->view())
               : std::optional<std::string>("it is not a request of etcd 3.4 to 3.7"));
  if (!dispute) return *std::move(data);
  return StorageError{"entry " + std::to_string(entry.index.value()) + " cannot be applied (" + *dispute + ")",
                      "A clean stop of etcd applies it: start etcd, write a key, and stop it with SIGTERM",
                      StorageError::Kind::other, '.'};
}

StorageResult<LogEnd> apply_etcd_log(port::Files& log, Database& database, const EtcdSettings& settings,
                                     port::Logger* sink) {
  const LogIndex last = database.state.applied.index;
  const EtcdLog tail = TRY(read_etcd_log(log, "", last, last));
  if (!tail.continues(last)) return lacks_entries(last);
  const std::uint64_t lacking = std::max(tail.end().index, last).value() - last.value();
  storage::ProgressMeter progress(sink, "applying the log", lacking);
  for (const raft::Entry& entry : tail.entries) {
    if (entry.index <= last) continue;
    progress.advance(1);
    if (entry.type != raft::EntryType::normal) continue;
    TRY(apply_etcd_entry(database.state, entry, settings));
  }
  std::vector<std::string>& notes = database.notes;
  notes.push_back("Entries of the log that the database lacked: " + std::to_string(lacking) + ".");
  if (tail.is_torn) notes.emplace_back("The last write to the log was torn, and is left out.");
  if (tail.end().index < last) {
    notes.push_back("The database is ahead of the log, at index " + std::to_string(last.value()) + ".");
  }
  if (tail.v2_requests > 0) {
    notes.push_back("The log has requests of the v2 API (" + std::to_string(tail.v2_requests) +
                    "); they stay behind, like all v2 data.");
  }
  return tail.end();
}

}  // namespace metastore::backup
