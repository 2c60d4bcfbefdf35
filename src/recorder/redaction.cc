#include "recorder/redaction.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/overloaded.h"
#include "core/kv/wire.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::recorder {

void Redaction::decide() {
  is_decided_ = true;
  decide(values_);
  decide(password_hashes_);
}

void Redaction::decide(Replacements& replacements) {
  // Each gets the smallest text of its length that is greater than the last one. There is one: the value itself.
  std::string last;
  for (auto& [value, replacement] : replacements) {
    if (value.size() <= last.size()) {
      last.resize(last.find_last_not_of('\xff', value.size() - 1) + 1);
      ++last.back();
    }
    last.resize(value.size(), '\0');
    replacement = last;
  }
}

void Redaction::replace(Message kind, char* bytes, std::size_t size, int depth) {
  if (size == 0) return;
  if (kind == Message::value || kind == Message::password_hash) {
    (kind == Message::value ? values_ : password_hashes_)[std::string(bytes, size)].copy(bytes, size);
    return;
  }
  const bool is_sound = kind == Message::base64_hash ? replace_in_base64(bytes, size)
                        : kind == Message::rows      ? replace_in_rows(bytes, size)
                                                     : replace_in_fields(kind, bytes, size, depth);
  // A broken message may have values anywhere. It stays broken.
  if (is_decided_ && !is_sound) std::fill_n(bytes, size, '\xff');
}

bool Redaction::replace_in_base64(char* bytes, std::size_t size) {
  std::optional<std::string> hash = decode_base64({bytes, size});
  if (!hash) return false;
  replace(Message::password_hash, *hash);
  // This leaves out the padding if the original has none.
  if (is_decided_) encode_base64(*hash).copy(bytes, size);
  return true;
}

bool Redaction::replace_in_rows(char* bytes, std::size_t size) {
  if (!are_rows({bytes, size})) return false;
  RowReader reader({bytes, size});
  while (const std::optional<Row> row = reader.next()) {
    char* const value = bytes + (row->value->data() - bytes);
    const std::size_t value_size = row->value->size();
    if (row->table == Table::records && value_size > put_mark.size())
      replace(Message::key_value, value + put_mark.size(), value_size - put_mark.size(), 0);
    if (row->table == Table::state && row->key.starts_with(row_keys::user))
      replace(Message::user, value, value_size, 0);
  }
  return true;
}

bool Redaction::replace_in_fields(Message kind, char* bytes, std::size_t size, int depth) {
  struct Part {
    Message of;
    std::uint32_t field;
    Message is;
  };
  using enum Message;
  constexpr std::uint32_t baseline_field = 101;  // As in kv/command.cc.
  constexpr Part parts[] = {{command, proto::InternalRaftRequest::put, put},
                            {command, proto::InternalRaftRequest::txn, txn},
                            {command, proto::InternalRaftRequest::auth_user_add, user_add},
                            {command, proto::InternalRaftRequest::auth_user_change_password, password_change},
                            {command, proto::InternalRaftRequest::cluster_version_set, cluster_version},
                            {put, proto::PutRequest::value, value},
                            {txn, proto::TxnRequest::compare, compare},
                            {txn, proto::TxnRequest::success, operation},
                            {txn, proto::TxnRequest::failure, operation},
                            {compare, proto::Compare::value, value},
                            {operation, proto::RequestOp::request_put, put},
                            {operation, proto::RequestOp::request_txn, txn},
                            {key_value, proto::KeyValue::value, value},
                            {user, proto::User::password, password_hash},
                            {user_add, proto::AuthUserAddRequest::hashedPassword, base64_hash},
                            {password_change, proto::AuthUserChangePasswordRequest::hashedPassword, base64_hash},
                            // Only an entry that etcd has written can still have the password itself.
                            {user_add, proto::AuthUserAddRequest::password, password_hash},
                            {password_change, proto::AuthUserChangePasswordRequest::password, password_hash},
                            {cluster_version, baseline_field, rows}};
  constexpr int depth_max = 1'000;  // The core refuses requests long before.
  kv::WireReader reader({bytes, size});
  while (depth < depth_max && reader.next()) {
    for (const Part& part : parts) {
      if (part.of != kind || reader.tag() != kv::bytes_tag(part.field)) continue;
      replace(part.is, bytes + (reader.bytes().data() - bytes), reader.bytes().size(), depth + 1);
    }
  }
  return reader.ok() && depth < depth_max;
}

Bytes Redaction::replaced(Message kind, BytesView bytes, std::size_t skipped) {
  return Bytes::build(bytes.size(), [&](char* out) {
    bytes.copy(out, bytes.size());
    if (skipped < bytes.size()) replace(kind, out + skipped, bytes.size() - skipped, 0);
  });
}

void Redaction::in_command(raft::EntryType type, Bytes& data) {
  // Commands that begin with a zero byte have no values.
  if (type == raft::EntryType::normal && !data.view().starts_with('\0')) data = replaced(Message::command, data.view());
}

void Redaction::in_request(kv::Method method, Bytes& message) {
  if (method == kv::Method::put) message = replaced(Message::put, message.view());
  if (method == kv::Method::txn) message = replaced(Message::txn, message.view());
  if (method == kv::Method::user_add) message = replaced(Message::user_add, message.view());
  if (method == kv::Method::user_change_password) message = replaced(Message::password_change, message.view());
}

Bytes Redaction::in_record(BytesView row) { return replaced(Message::key_value, row, put_mark.size()); }

void Redaction::in_address(Bytes& address) {
  if (address.empty()) return;
  const BytesView host = address.view().substr(0, address.view().rfind(':'));
  const std::size_t number = hosts_.try_emplace(std::string(host), hosts_.size() + 1).first->second;
  address = Bytes::copy_of("host" + std::to_string(number) + std::string(address.view().substr(host.size())));
}

void Redaction::in_hash(std::uint64_t& hash) {
  if (is_decided_) hash = hashes_.try_emplace(hash, hashes_.size() + 1).first->second;
}

void Redaction::apply(kv::Request& request) {
  Fields::visit(request, [this](std::string_view, kv::Method method, Bytes& message) { in_request(method, message); });
}

void Redaction::apply(Config& config) {
  config.is_redacted = config.is_redacted || is_decided_;
  replace(Message::password_hash, config.root_password_hash);
}

void Redaction::apply(auth::Accounts& accounts) const {
  // The accounts compute their own hash again, from the replacements.
  const Overloaded forget_hash{[](std::optional<std::uint64_t>& hash) { hash.reset(); }, [](auto&) {}};
  if (is_decided_) Fields::visit(accounts, [&](std::string_view, auto&... fields) { (forget_hash(fields), ...); });
}

void Redaction::apply(RowWriter& writer) {
  Fields::visit(writer, [this](std::string_view, std::string& rows) { replace(Message::rows, rows); });
}

void Redaction::apply(ImageReader& reader) {
  const Overloaded in_small_tables{[this](Bytes& rows) { rows = replaced(Message::rows, rows.view()); }, [](auto&) {}};
  Fields::visit(reader, [&](std::string_view, auto&... fields) { (in_small_tables(fields), ...); });
  if (is_decided_) reader.forget_state_hash();
}

void Redaction::apply(SnapshotPart& part) {
  part.rows = replaced(Message::rows, part.rows.view());
  if (is_decided_) part.checksum = part.state_hash = 0;
}

void Redaction::apply(BackupRead& slice) const {
  if (!is_decided_) return;
  for (Bytes* bytes : {&slice.pages, &slice.digest}) *bytes = Bytes::copy_of(std::string(bytes->size(), '\0'));
}

void Redaction::apply(StateVote::Point& point) const {
  for (auto& [member, hash] : point.hashes) hash = is_decided_ ? 0 : hash;
}

void Redaction::apply(StateHashes::Point& point) {
  for (auto& [member, hash] : point.hashes) in_hash(hash);
}

}  // namespace metastore::recorder
