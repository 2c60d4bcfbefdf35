#include "core/replica/stored/state_rows.h"

#include "core/base/endian.h"

namespace metastore {
namespace {

/// The first byte of an outline. A whole row has 0 there, or 1 for a tombstone.
constexpr char outline_mark = 2;
constexpr Revision bump_mark{-2};

NumberKey key_of(LeaseId id) { return NumberKey(static_cast<std::uint64_t>(id.value())); }

/// The row of a member. That of a removed one, `id`, describes its successor.
void put_member(RowWriter& rows, MemberId id, const Member& member) {
  std::string value;
  Encoder out(value);
  out.boolean(id != member.id);
  if (id != member.id) out.tagged(member.id);
  out.bytes(member.name);
  for (const std::vector<std::string>* urls : {&member.peer_urls, &member.client_urls}) {
    out.u64(urls->size());
    for (const std::string& url : *urls) out.bytes(url);
  }
  out.boolean(member.is_learner);
  out.tagged(member.data_id);
  out.bytes(member.version);
  rows.put(Table::members, NumberKey(id.value()).view(), value);
}

void put_auth(RowWriter& rows, const auth::Accounts& accounts) {
  std::string value;
  Encoder out(value);
  out.boolean(accounts.is_enabled());
  out.u64(accounts.revision());
  rows.put(Table::state, row_keys::auth, value);
}

/// Null erases the row, here and below.
void put_user(RowWriter& rows, const std::string& name, const auth::User* user) {
  const std::string key = std::string(row_keys::user) + name;
  user == nullptr ? rows.erase(Table::state, key) : rows.put(Table::state, key, kv::encode_user(name, *user).view());
}

void put_role(RowWriter& rows, const std::string& name, const auth::Role* role) {
  const std::string key = std::string(row_keys::role) + name;
  role == nullptr ? rows.erase(Table::state, key) : rows.put(Table::state, key, kv::encode_role(name, *role).view());
}

void put_two_revisions(RowWriter& rows, Revision current, Revision compacted) {
  std::string value;
  Encoder out(value);
  out.tagged(current);
  out.tagged(compacted);
  rows.put(Table::state, row_keys::revisions, value);
}

std::string begin_outline(const mvcc::Digest& digest) {
  std::string row(1, outline_mark);
  Encoder out(row);
  out.u64(digest.hash);
  out.u64(digest.size);
  return row;
}

}  // namespace

void put_applied(RowWriter& rows, const raft::Mark& applied) {
  std::string value;
  Encoder out(value);
  out.tagged(applied.index);
  out.tagged(applied.term);
  raft::encode(out, applied.conf_state);
  rows.put(Table::state, row_keys::applied, value);
}

std::optional<raft::Mark> decode_applied_row(BytesView value) {
  Decoder in(value);
  const auto index = in.tagged<LogIndex>();
  const auto term = in.tagged<Term>();
  std::optional<raft::ConfState> conf_state = raft::decode_conf_state(in);
  if (!conf_state || !in.ok() || !in.at_end()) return std::nullopt;
  return raft::Mark{index, term, *std::move(conf_state)};
}

void put_revisions(RowWriter& rows, const mvcc::Store& store) {
  put_two_revisions(rows, store.current_revision(), store.compact_revision());
}

std::optional<RevisionsRow> decode_revisions_row(BytesView value) {
  Decoder in(value);
  const RevisionsRow row{in.tagged<Revision>(), in.tagged<Revision>()};
  return in.ok() && in.at_end() ? std::optional(row) : std::nullopt;
}

void put_bump(RowWriter& rows, Revision bump) {
  if (bump != Revision()) put_two_revisions(rows, bump, bump_mark);
}

std::optional<Revision> decode_bump(const Row& row) {
  if (row.table != Table::state || (row.key != row_keys::revisions && row.key != row_keys::bump)) return std::nullopt;
  const std::optional<RevisionsRow> revisions = decode_revisions_row(row.value.value_or(""));
  return revisions && revisions->compacted == bump_mark ? std::optional(revisions->current) : std::nullopt;
}

void put_cluster_version(RowWriter& rows, std::string_view cluster_version) {
  std::string value;
  Encoder out(value);
  out.bytes(cluster_version);
  rows.put(Table::state, row_keys::cluster_version, value);
}

void put_record(RowWriter& rows, mvcc::Record record) {
  put_record(rows, record.revision(), record.tombstone(), record.encoded());
}

void put_record(RowWriter& rows, mvcc::RevisionPair revision, bool is_tombstone, BytesView message) {
  rows.put(Table::records, NumberKey(revision).view(), is_tombstone ? BytesView("\1", 1) : put_mark, message);
}

Checkpoint join_rows(BytesView before, std::span<const mvcc::Record> records, BytesView after) {
  Checkpoint checkpoint;
  const auto is_outlined = [](mvcc::Record record) {
    return record.is_large() && record.value().size() > mvcc::small_value_bytes_max;
  };
  std::vector<std::string> outlines;
  const NumberKey any_key{mvcc::RevisionPair()};
  std::size_t size = before.size() + after.size();
  for (const mvcc::Record record : records) {
    std::size_t value_size = 1 + record.size();
    if (is_outlined(record)) {
      const auto [head, lease] = record.around_value();
      value_size = outlines.emplace_back(begin_outline(record.digest())).append(head).append(lease).size();
      checkpoint.messages.push_back(record.share());
    }
    size += row_size(any_key.view(), value_size);
  }
  checkpoint.rows = Bytes::build(size, [&](char* out) {
    out += before.copy(out, before.size());
    auto outline = outlines.begin();
    for (const mvcc::Record record : records) {
      const bool is_whole = !is_outlined(record);
      const BytesView rest = is_whole ? record.encoded() : *outline++;
      out = begin_row(out, Table::records, NumberKey(record.revision()).view(), (is_whole ? 1 : 0) + rest.size());
      if (is_whole) *out++ = record.tombstone() ? 1 : 0;
      out += rest.copy(out, rest.size());
    }
    after.copy(out, after.size());
  });
  return checkpoint;
}

BytesView take_message(const Row& row, std::span<const Bytes>& messages) {
  if (messages.empty() || row.table != Table::records || !row.value || !row.value->starts_with(outline_mark)) return {};
  return std::exchange(messages, messages.subspan(1)).front().view();
}

Bytes whole_rows(const Checkpoint& checkpoint) {
  std::span<const Bytes> messages = checkpoint.messages;
  RowWriter rows;
  for (RowReader reader(checkpoint.rows.view()); const std::optional<Row> row = reader.next();) {
    if (const BytesView message = take_message(*row, messages); !message.empty()) {
      rows.put(row->table, row->key, put_mark, message);
    } else if (decode_bump(*row)) {
      rows.put(row->table, row_keys::bump, *row->value);
    } else {
      row->value ? rows.put(row->table, row->key, *row->value) : rows.erase(row->table, row->key);
    }
  }
  return rows.take();
}

std::string outline_row(BytesView key, BytesView value) {
  if (value.size() <= mvcc::small_value_bytes_max || value.front() != 0) return {};
  const std::optional<mvcc::RevisionPair> revision = decode_revision(key);
  return revision ? outline_row(*revision, whole_row_message(value)) : std::string();
}

std::string outline_row(mvcc::RevisionPair revision, BytesView message) {
  mvcc::RecordFields fields;
  if (message.size() <= mvcc::small_value_bytes_max || !mvcc::parse(message, fields) ||
      fields.value.size() <= mvcc::small_value_bytes_max)
    return {};
  fields.mod.sub = revision.sub;
  fields = mvcc::outline_of(fields, message);
  return begin_outline(fields.digest).append(mvcc::encode(fields).view());
}

std::optional<Outline> decode_outline(BytesView row) {
  if (!row.starts_with(outline_mark)) return std::nullopt;
  Decoder in(row.substr(1));
  const std::uint64_t hash = in.u64();
  const std::uint64_t size = in.u64();
  if (!in.ok() || size > UINT32_MAX) return std::nullopt;
  return Outline{in.rest(), {hash, static_cast<std::uint32_t>(size)}};
}

std::optional<RecordRow> decode_record_row(BytesView row) {
  if (!row.empty() && (row[0] == 0 || row[0] == 1)) return RecordRow{whole_row_message(row), row[0] == 1};
  const std::optional<Outline> outline = decode_outline(row);
  if (!outline) return std::nullopt;
  return RecordRow{outline->message, false, outline->digest};
}

bool parse_record_row(BytesView row, mvcc::RecordFields& fields) {
  const std::optional<RecordRow> record = decode_record_row(row);
  if (!record || !mvcc::parse(record->message, fields)) return false;
  fields.tombstone = record->is_tombstone;
  fields.digest = record->digest.value_or(mvcc::Digest());
  return true;
}

void put_lease(RowWriter& rows, LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds) {
  std::string value;
  Encoder out(value);
  out.i64(ttl_seconds);
  out.i64(remaining_seconds);
  rows.put(Table::leases, key_of(id).view(), value);
}

std::optional<LeaseRow> decode_lease_row(BytesView key, BytesView value) {
  const std::optional<std::uint64_t> id = decode_number(key);
  Decoder in(value);
  const std::int64_t ttl_seconds = in.i64();
  // A stored row may end before the remaining time.
  const std::int64_t remaining_seconds = in.at_end() ? 0 : in.i64();
  if (!id || !in.ok() || !in.at_end()) return std::nullopt;
  return LeaseRow{LeaseId(static_cast<std::int64_t>(*id)), ttl_seconds, remaining_seconds};
}

void erase_lease(RowWriter& rows, LeaseId id) { rows.erase(Table::leases, key_of(id).view()); }

void put_alarm(RowWriter& rows, const kv::Alarm& alarm) { rows.put(Table::alarms, NumberKey(alarm).view(), {}); }

void put_members(RowWriter& rows, const Members& members) {
  for (const auto& [id, member] : members.all()) put_member(rows, id, member);
  // Removed members stay in the table, so that their ids are never used again.
  for (const MemberId id : members.removed()) {
    const std::optional<Replacement>& replacement = members.replacement();
    replacement && replacement->former == id ? put_member(rows, id, replacement->successor)
                                             : rows.put(Table::members, NumberKey(id.value()).view(), "\1");
  }
  // No member has the id 0, so its removal stands for "no baseline yet".
  if (members.is_provisional()) rows.put(Table::members, NumberKey(0).view(), "\1");
}

void put_accounts(RowWriter& rows, const auth::Accounts& accounts) {
  if (accounts.is_used()) put_auth(rows, accounts);
  for (const auto& [name, role] : accounts.roles()) put_role(rows, name, &role);
  for (const auto& [name, user] : accounts.users()) put_user(rows, name, &user);
}

void put_account_changes(RowWriter& rows, auth::Accounts& accounts) {
  const auth::Accounts::Changes changes = accounts.take_changes();
  if (changes.any) put_auth(rows, accounts);
  for (const std::string& name : changes.roles) put_role(rows, name, accounts.find_role(name));
  for (const std::string& name : changes.users) put_user(rows, name, accounts.find_user(name));
}

std::optional<std::uint64_t> decode_number(BytesView key) {
  if (key.size() != 8) return std::nullopt;
  return load_big(key);
}

std::optional<mvcc::RevisionPair> decode_revision(BytesView key) {
  if (key.size() != 16) return std::nullopt;
  const auto main = static_cast<std::int64_t>(*decode_number(key.substr(0, 8)));
  const auto sub = static_cast<std::int64_t>(*decode_number(key.substr(8)));
  return mvcc::RevisionPair{Revision(main), sub};
}

}  // namespace metastore
