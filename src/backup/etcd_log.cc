#include "backup/etcd_log.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "backup/progress.h"
#include "core/base/base64.h"
#include "core/kv/auth_messages.h"
#include "core/kv/command.h"
#include "core/kv/fields.h"
#include "core/replica/config.h"
#include "storage/remedy.h"
#include "storage/wal_reader.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;

namespace {

/// The fields of InternalRaftRequest that change nothing that is migrated: a range, reads of users and roles, logins,
/// and what members say about themselves and their versions.
constexpr std::uint32_t idle_fields[] = {3, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302, 9900};
constexpr std::uint64_t any_proposal_id = std::uint64_t{1} << 63;

/// The path of a request of the v2 API. Such a request is the whole entry, with its method in field 2, or it is field 2
/// of an InternalRaftRequest.
std::optional<BytesView> v2_path(BytesView data) {
  BytesView second;
  BytesView path;
  if (!kv::read_fields(data, kv::field(2, second), kv::field(3, path)) || second.empty()) return std::nullopt;
  const bool is_method = std::ranges::all_of(second, [](char c) { return c >= 'A' && c <= 'Z'; });
  if (!is_method && !kv::read_fields(second, kv::field(3, path))) return std::nullopt;
  return path;
}

bool is_idle(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::normal || entry.data.empty() || v2_path(entry.data.view())) return true;
  for (kv::WireReader reader(entry.data.view()); reader.next();) {
    if (std::ranges::find(idle_fields, reader.tag() >> 3) != std::end(idle_fields)) return true;
  }
  return false;
}

/// The command that has the same effect here as `command`, which is `data` decoded, has in etcd.
Bytes translated(const kv::Command& command, const Bytes& data, const kv::Applier& state, HashPassword hash_password) {
  const auto* account = get_if<kv::AuthRequest>(&command.body);
  if (account != nullptr && !account->password.empty() && account->hash.empty()) {
    const std::string hash = encode_base64(hash_password(account->password));
    kv::AuthRequest hashed = *account;
    hashed.hash = hash;
    return kv::encode_command(any_proposal_id, hashed.method, kv::encode_without_password(hashed).view(),
                              command.caller);
  }
  // etcd applies the following for any sender.
  if (const auto* grant = get_if<kv::LeaseGrantRequest>(&command.body)) {
    // It also raises a short time to live only then.
    const std::int64_t ttl_seconds = std::max(grant->ttl_seconds, Config().lease_ttl_seconds_min());
    return kv::encode_command(any_proposal_id, kv::Method::lease_grant,
                              kv::with_lease({}, LeaseId(grant->id), ttl_seconds).view(), auth::Caller::member());
  }
  const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command.body);
  if (holds_alternative<kv::CompactionRequest>(command.body) || holds_alternative<kv::AlarmRequest>(command.body) ||
      (revoke != nullptr && !state.lessor().first_key(LeaseId(revoke->id), "").has_value())) {
    return kv::with_caller(data.view(), auth::Caller::member());
  }
  return data;
}

struct LogTail {
  std::vector<raft::Entry> entries;  ///< Those behind the database.
  LogEnd end;
  std::uint64_t v2_requests = 0;
  bool is_torn = false;
};

/// The remedy for a member of ours does not fit here.
StorageError without_remedy(const StorageError& error) {
  return {error.message.substr(0, error.message.find(storage::remedy_for_damage))};
}

StorageResult<LogTail> read_tail(port::Files& log, LogIndex applied) {
  const StorageResult<std::vector<storage::Segment>> listed = storage::list_segments(log, "");
  if (!listed) return without_remedy(listed.error());
  const std::vector<storage::Segment>& segments = listed.value();
  if (segments.empty()) return StorageError{"there is no log in it"};
  auto first = segments.end() - 1;
  while (first != segments.begin() && first->first_index > applied) --first;

  LogTail tail;
  raft::Mark mark;
  LogIndex commit;
  storage::WalReader reader(log, "", {first, segments.end()});
  for (;;) {
    StorageResult<std::optional<storage::Record>> next = reader.next();
    if (!next) return without_remedy(next.error());
    if (!next.value()) break;
    storage::Record& record = *next.value();
    if (const auto* marked = get_if<raft::Mark>(&record); marked && marked->index > mark.index) mark = *marked;
    if (const auto* state = get_if<raft::HardState>(&record)) commit = state->commit;
    auto* entry = get_if<raft::Entry>(&record);
    if (entry == nullptr) continue;
    // The keys of clients are below /1. etcd keeps its members below /0.
    if (v2_path(entry->data.view()).value_or("").starts_with("/1")) ++tail.v2_requests;
    tail.end = {entry->term, entry->index};
    while (!tail.entries.empty() && tail.entries.back().index >= entry->index) tail.entries.pop_back();
    if (entry->index > applied) tail.entries.push_back(std::move(*entry));
  }
  tail.is_torn = !reader.tail().torn.empty() && reader.tail().torn != storage::unfinished_batch;

  // A snapshot from the leader replaces the entries before it, once a hard state commits it.
  if (mark.index <= commit && std::pair(mark.term, mark.index) > std::pair(tail.end.term, tail.end.index)) {
    tail.entries.clear();
    tail.end = {mark.term, mark.index};
  }
  if (std::max(tail.end.index, commit) > applied.plus(tail.entries.size())) {
    return StorageError{"the log lacks entries after " + std::to_string(applied.value()) +
                        ", where the database ends; start and stop etcd once, or take another member"};
  }
  return tail;
}

}  // namespace

StorageResult<LogEnd> apply_etcd_log(port::Files& log, Database& database, HashPassword hash_password,
                                     port::Logger* sink) {
  const StorageResult<LogTail> read = read_tail(log, database.applied);
  if (!read) return read.error();
  const LogTail& tail = read.value();
  Progress progress(sink, "applying the log", tail.entries.size());
  for (const raft::Entry& entry : tail.entries) {
    progress.advance(1);
    if (is_idle(entry)) continue;
    const auto refusal = [&](std::string_view why) {
      return StorageError{"entry " + std::to_string(entry.index.value()) + " cannot be applied (" + std::string(why) +
                          "); start etcd, take a snapshot, and restore that"};
    };
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command) return refusal("it is not a request of etcd 3.4 to 3.7");
    const Bytes data = translated(*command, entry.data, *database.state, hash_password);
    const kv::Applied applied = database.state->apply(data.view(), {}, Instant());
    // etcd has refused the request too, unless the error is one that only MetaStore has.
    if (!applied.reply && text(applied.reply.error()).starts_with("metastore: ")) {
      return refusal(text(applied.reply.error()));
    }
  }
  std::vector<std::string>& notes = database.notes;
  notes.push_back("Entries of the log that the database lacked: " + std::to_string(tail.entries.size()) + ".");
  if (tail.is_torn) notes.emplace_back("The last write to the log was torn, and is left out.");
  if (tail.end.index < database.applied) {
    notes.push_back("The database is ahead of the log, at index " + std::to_string(database.applied.value()) + ".");
  }
  if (tail.v2_requests > 0) {
    notes.push_back("The log has requests of the v2 API (" + std::to_string(tail.v2_requests) +
                    "); they stay behind, like all v2 data.");
  }
  return tail.end;
}

}  // namespace metastore::backup
