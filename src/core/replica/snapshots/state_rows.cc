#include "core/replica/snapshots/state_rows.h"

namespace metastore {
namespace {

/// The first byte of an outline. A whole row has 0 there, or 1 for a tombstone.
constexpr char outline_mark = 2;

NumberKey key_of(LeaseId id) { return NumberKey(static_cast<std::uint64_t>(id.value())); }

void put_member(RowWriter& rows, const Member& member) {
  std::string value;
  Encoder out(value);
  out.boolean(false);
  out.bytes(member.name);
  for (const std::vector<std::string>* urls : {&member.peer_urls, &member.client_urls}) {
    out.u64(urls->size());
    for (const std::string& url : *urls) out.bytes(url);
  }
  out.boolean(member.is_learner);
  out.u64(member.data_id);
  out.bytes(member.version);
  rows.put(Table::members, NumberKey(member.id.value()).view(), value);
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

}  // namespace

void put_applied(RowWriter& rows, const raft::Mark& applied) {
  std::string value;
  Encoder out(value);
  out.tagged(applied.index);
  out.tagged(applied.term);
  raft::encode(out, applied.conf_state);
  rows.put(Table::state, row_keys::applied, value);
}

void put_revisions(RowWriter& rows, const mvcc::Store& store) {
  std::string value;
  Encoder out(value);
  out.tagged(store.current_revision());
  out.tagged(store.compact_revision());
  rows.put(Table::state, row_keys::revisions, value);
}

void put_cluster_version(RowWriter& rows, std::string_view cluster_version) {
  std::string value;
  Encoder out(value);
  out.bytes(cluster_version);
  rows.put(Table::state, row_keys::cluster_version, value);
}

void put_record(RowWriter& rows, mvcc::Record record) { put_record(rows, record, record.encoded()); }

void put_record(RowWriter& rows, mvcc::Record record, BytesView message) {
  const BytesView is_tombstone = record.tombstone() ? BytesView("\1", 1) : BytesView("\0", 1);
  rows.put(Table::records, NumberKey(record.revision()).view(), is_tombstone, message);
}

Bytes join_rows(BytesView before, std::span<const mvcc::Record> records, BytesView after) {
  const NumberKey any_key{mvcc::RevisionPair()};
  std::size_t size = before.size() + after.size();
  for (const mvcc::Record record : records) size += row_size(any_key.view(), 1 + record.size());
  return Bytes::build(size, [&](char* out) {
    out += before.copy(out, before.size());
    for (const mvcc::Record record : records) {
      const BytesView message = record.encoded();
      out = begin_row(out, Table::records, NumberKey(record.revision()).view(), 1 + message.size());
      *out++ = record.tombstone() ? 1 : 0;
      out += message.copy(out, message.size());
    }
    after.copy(out, after.size());
  });
}

std::string outline_row(BytesView key, BytesView value) {
  if (value.size() <= mvcc::small_value_bytes_max || value.front() != 0) return {};
  const std::optional<mvcc::RevisionPair> revision = decode_revision(key);
  mvcc::RecordFields fields;
  if (!revision || !mvcc::parse(value.substr(1), fields) || fields.value.size() <= mvcc::small_value_bytes_max)
    return {};
  fields.mod.sub = revision->sub;
  fields = mvcc::outline_of(fields, value.substr(1));
  std::string row(1, outline_mark);
  Encoder out(row);
  out.u64(fields.digest.hash);
  out.u64(fields.digest.size);
  return row.append(mvcc::encode(fields).view());
}

std::optional<Outline> decode_outline(BytesView row) {
  if (!row.starts_with(outline_mark)) return std::nullopt;
  Decoder in(row.substr(1));
  const std::uint64_t hash = in.u64();
  const std::uint64_t size = in.u64();
  if (!in.ok() || size > UINT32_MAX) return std::nullopt;
  return Outline{in.rest(), {hash, static_cast<std::uint32_t>(size)}};
}

void put_lease(RowWriter& rows, LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds) {
  std::string value;
  Encoder out(value);
  out.i64(ttl_seconds);
  out.i64(remaining_seconds);
  rows.put(Table::leases, key_of(id).view(), value);
}

void erase_lease(RowWriter& rows, LeaseId id) { rows.erase(Table::leases, key_of(id).view()); }

void put_alarm(RowWriter& rows, const kv::Alarm& alarm) { rows.put(Table::alarms, NumberKey(alarm).view(), {}); }

void put_members(RowWriter& rows, const Members& members) {
  for (const auto& [id, member] : members.all()) put_member(rows, member);
  // Removed members stay in the table, so that their ids are never used again.
  for (const MemberId id : members.removed()) rows.put(Table::members, NumberKey(id.value()).view(), "\1");
  // No member has the id 0, and former releases can read this row.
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
  std::uint64_t number = 0;
  for (const char c : key) number = number << 8 | static_cast<unsigned char>(c);
  return number;
}

std::optional<mvcc::RevisionPair> decode_revision(BytesView key) {
  if (key.size() != 16) return std::nullopt;
  const auto main = static_cast<std::int64_t>(*decode_number(key.substr(0, 8)));
  const auto sub = static_cast<std::int64_t>(*decode_number(key.substr(8)));
  return mvcc::RevisionPair{Revision(main), sub};
}

}  // namespace metastore
