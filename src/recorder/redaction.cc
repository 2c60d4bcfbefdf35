#include "recorder/redaction.h"

#include <algorithm>

#include "core/kv/wire.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::recorder {

void Redaction::decide() {
  is_decided_ = true;
  // Each gets the smallest text of its length that is greater than the last one. There is one: the value itself.
  std::string last;
  for (auto& [value, replacement] : values_) {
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
  if (kind == Message::value) {
    values_[std::string(bytes, size)].copy(bytes, size);
    return;
  }
  struct Part {
    Message of;
    std::uint32_t field;
    Message is;
  };
  using enum Message;
  constexpr Part parts[] = {
      {command, proto::InternalRaftRequest::put, put}, {command, proto::InternalRaftRequest::txn, txn},
      {put, proto::PutRequest::value, value},          {txn, proto::TxnRequest::compare, compare},
      {txn, proto::TxnRequest::success, operation},    {txn, proto::TxnRequest::failure, operation},
      {compare, proto::Compare::value, value},         {operation, proto::RequestOp::request_put, put},
      {operation, proto::RequestOp::request_txn, txn}, {key_value, proto::KeyValue::value, value}};
  constexpr int depth_max = 1'000;  // The core refuses requests long before.
  kv::WireReader reader({bytes, size});
  while (depth < depth_max && reader.next()) {
    for (const Part& part : parts) {
      if (part.of != kind || reader.tag() != kv::bytes_tag(part.field)) continue;
      replace(part.is, bytes + (reader.bytes().data() - bytes), reader.bytes().size(), depth + 1);
    }
  }
  // A broken message may have values anywhere. It stays broken.
  if (is_decided_ && (!reader.ok() || depth == depth_max)) std::fill_n(bytes, size, '\xff');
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

RowWriter Redaction::in_rows(BytesView rows) {
  RowWriter writer;
  RowReader reader(are_rows(rows) ? rows : BytesView());
  while (const std::optional<Row> row = reader.next()) {
    writer.put(row->table, row->key, row->table == Table::records ? in_record(*row->value).view() : *row->value);
  }
  return writer;
}

void Redaction::apply(RowWriter& writer) {
  RowWriter rows = in_rows(RowWriter(writer).take().view());
  if (is_decided_) writer = std::move(rows);
}

void Redaction::apply(ImageReader& reader) const {
  if (is_decided_) reader.forget_state_hash();
}

void Redaction::apply(SnapshotPart& part) {
  RowWriter rows = in_rows(part.rows.view());
  if (!is_decided_) return;
  part.rows = rows.take();
  part.checksum = part.state_hash = 0;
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
