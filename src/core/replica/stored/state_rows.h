// The keys and values of the rows that hold a replica's state. Checkpoints, snapshots and restores write them.
// Code outside this folder reads them only through Image and the functions here.
// docs/internals/disk_format.md describes the format.
#ifndef METASTORE_CORE_REPLICA_STORED_STATE_ROWS_H_
#define METASTORE_CORE_REPLICA_STORED_STATE_ROWS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "core/base/endian.h"
#include "core/kv/applier.h"
#include "core/mvcc/revision.h"
#include "core/raft/types.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// The keys of the rows in Table::state.
namespace row_keys {
inline constexpr std::string_view applied = "applied";
inline constexpr std::string_view revisions = "revisions";
inline constexpr std::string_view cluster_version = "cluster version";
inline constexpr std::string_view auth = "auth";
/// The key under which an engine returns the row of put_bump().
inline constexpr std::string_view bump = "bump";
/// The name follows.
inline constexpr std::string_view user = "user ";
inline constexpr std::string_view role = "role ";
}  // namespace row_keys

/// A row key made of numbers. They are big-endian, so that keys sort as the numbers do.
class NumberKey {
 public:
  explicit NumberKey(std::uint64_t number) { add(number); }
  explicit NumberKey(mvcc::RevisionPair revision) {
    add(static_cast<std::uint64_t>(revision.main.value()));
    add(static_cast<std::uint64_t>(revision.sub));
  }
  explicit NumberKey(const kv::Alarm& alarm) {
    add(static_cast<std::uint64_t>(alarm.type));
    add(alarm.member.value());
  }
  BytesView view() const { return BytesView(bytes_.data(), size_); }

 private:
  void add(std::uint64_t number) { store_big(bytes_.data() + std::exchange(size_, size_ + 8), number, 8); }

  std::array<char, 16> bytes_;
  std::size_t size_ = 0;
};
std::optional<std::uint64_t> decode_number(BytesView key);
std::optional<mvcc::RevisionPair> decode_revision(BytesView key);

/// What a store needs of a record whose value stays on disk.
struct Outline {
  BytesView message;  ///< Without the value.
  mvcc::Digest digest;
};
/// The row that may stand for a row of Table::records, for a store with a disk. Empty unless the value is large in
/// every store.
std::string outline_row(BytesView key, BytesView value);
std::string outline_row(mvcc::RevisionPair revision, BytesView message);
/// None if the row is whole.
std::optional<Outline> decode_outline(BytesView row);

/// The value of a row of Table::records, whole or as an outline.
struct RecordRow {
  BytesView message;  ///< That of an outline lacks the value.
  bool is_tombstone = false;
  std::optional<mvcc::Digest> digest = {};  ///< Only an outline has it.

  /// Returns false if the message is not a valid record.
  [[nodiscard]] bool add_to(mvcc::Restoration& records, mvcc::RevisionPair revision) const {
    return digest ? records.add(revision, message, *digest) : records.add(revision, is_tombstone, message);
  }
};
/// None if the row is neither whole nor an outline. It does not look into the message.
std::optional<RecordRow> decode_record_row(BytesView row);
/// Also parses the message. Returns false if the row or the message is not valid.
[[nodiscard]] bool parse_record_row(BytesView row, mvcc::RecordFields& fields);

/// A whole row has this before the message, or a mark of the same size for a tombstone.
inline constexpr BytesView put_mark{"\0", 1};
constexpr std::size_t whole_row_size(std::size_t message_size) { return put_mark.size() + message_size; }
/// Requires: the row is whole.
inline BytesView whole_row_message(BytesView row) { return row.substr(put_mark.size()); }

/// A checkpoint with the rows of the records between other rows. It shares the values that outline_row() would leave
/// out, and copies the others once.
Checkpoint join_rows(BytesView before, std::span<const mvcc::Record> records, BytesView after);
/// Takes the first of a checkpoint's `messages` if `row` is an outline. Otherwise the result is empty.
BytesView take_message(const Row& row, std::span<const Bytes>& messages);
/// Its rows without outlines, for an engine that stores none. A bump gets its own key.
Bytes whole_rows(const Checkpoint& checkpoint);

/// None unless put_bump() has written the row.
std::optional<Revision> decode_bump(const Row& row);

struct RevisionsRow {
  Revision current;
  Revision compacted;
};

struct LeaseRow {
  LeaseId id;
  std::int64_t ttl_seconds = 0;
  std::int64_t remaining_seconds = 0;
};

/// These read one kind of row each. None if it is not valid.
std::optional<raft::Mark> decode_applied_row(BytesView value);
std::optional<RevisionsRow> decode_revisions_row(BytesView value);
std::optional<LeaseRow> decode_lease_row(BytesView key, BytesView value);

/// These write one kind of row each.
void put_applied(RowWriter& rows, const raft::Mark& applied);
void put_revisions(RowWriter& rows, const mvcc::Store& store);
/// Writes Store::bump_revision(), if there is one. Its form is a row `revisions` with an impossible compaction.
/// put_revisions() must follow.
void put_bump(RowWriter& rows, Revision bump);
void put_cluster_version(RowWriter& rows, std::string_view cluster_version);
void put_record(RowWriter& rows, mvcc::Record record);
void put_record(RowWriter& rows, mvcc::RevisionPair revision, bool is_tombstone, BytesView message);
void put_lease(RowWriter& rows, LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds);
void erase_lease(RowWriter& rows, LeaseId id);
void put_alarm(RowWriter& rows, const kv::Alarm& alarm);
void put_members(RowWriter& rows, const Members& members);
void put_accounts(RowWriter& rows, const auth::Accounts& accounts);
/// Writes or erases the users and roles that have changed since the last call.
void put_account_changes(RowWriter& rows, auth::Accounts& accounts);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_STATE_ROWS_H_
