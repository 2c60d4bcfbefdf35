#include "recorder/block_writer.h"

#include "core/base/crc32c.h"
#include "core/base/field_codec.h"
#include "core/raft/state.h"
#include "core/replica/parts.h"
#include "recorder/digest.h"

namespace metastore::recorder {

void BlockWriter::put_without(const auto& value, const Bytes* apart, BytesForm form) {
  apart_ = apart;
  apart_form_ = form;
  Fields::visit(value, [this](std::string_view names, const auto&... fields) {
    describe(names, fields...);
    (write_value(*this, fields), ...);
  });
  apart_ = nullptr;
}

void BlockWriter::put(const Instant* instant) {
  u64(*instant != Instant::never());
  if (*instant != Instant::never()) i64((*instant - now_).nanoseconds());
}

void BlockWriter::put(const Bytes* value) {
  write_value(*this, value == apart_ ? apart_form_ : BytesForm::whole);
  if (value != apart_) return bytes(value->view());
  if (apart_form_ == BytesForm::size_only) u64(value->size());
}

void BlockWriter::put(const auth::Caller* caller) {
  const bool is_known = *caller != auth::Caller();
  const bool has_other_address = caller->address != address_;
  u64((is_known ? caller_is_known : 0) | (has_other_address ? caller_has_other_address : 0) |
      (caller->connection + 1) << caller_connection_shift);
  if (has_other_address) bytes((address_ = caller->address).view());
  if (is_known) put_without(*caller, nullptr);
}

void BlockWriter::put(const mvcc::Record* record) {
  bytes(record->key());
  write_value(*this, record->revision());
}

void BlockWriter::put(const Fetched* fetched) {
  u64(fetched->id);
  u64(fetched->messages.size());
  for (const Bytes& message : fetched->messages) u64(!message.empty());
}

void BlockWriter::put(const BackupRead* slice) {
  put_without(*slice, pages_ == BytesForm::whole ? nullptr : &slice->pages, pages_);
}

void BlockWriter::put(const raft::Entry* entry) {
  payloads_.add(*entry, raft_);
  put_without(*entry, &entry->data);
}

[[gnu::flatten]] void BlockWriter::put(const ClientRequest* request) {
  if (request->method != kv::Method::put && request->method != kv::Method::txn) return put_without(*request, nullptr);
  // Its command begins with a tag and the size.
  payloads_.add(request->message, 1 + varint_size(request->message.size()));
  put_without(*request, &request->message);
}

void BlockWriter::put(const StreamOpened* stream) {
  const auto& [id, method, deadline, require_leader, caller, takes_bundles] = *stream;
  write_value(*this, id);
  write_value(*this, method);
  put(&deadline);
  u64((require_leader ? stream_requires_leader : 0) | (takes_bundles ? stream_takes_bundles : 0));
  put(&caller);
}

void BlockWriter::put(const ProposalForward* forward) {
  payloads_.add(forward->data, 0);
  put_without(*forward, &forward->data);
}

void BlockWriter::name(Description description) {
  const auto known = std::find(described_.rbegin(), described_.rend(), description);
  u64(static_cast<std::uint64_t>(described_.rend() - known));
  if (known != described_.rend()) return;
  described_.push_back(description);
  bytes(std::string(description.first) + shapes_mark + std::string(description.second));
}

void BlockWriter::add_inputs(std::span<const Input> inputs) {
  i64((inputs.front().now - now_).nanoseconds());
  now_ = inputs.front().now;
  u64(inputs.size());
  for (const Input& input : inputs) write_value(*this, input.event);
}

void BlockWriter::add_turn(std::span<const Input> inputs, const Effects& effects) {
  add_inputs(inputs);
  u64(true);
  u64(digest_of(effects));
  if (raft_ == nullptr) return payloads_.write_all(nullptr);
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) payloads_.on_appended(entry);
  }
  payloads_.end_turn(*raft_);
}

void BlockWriter::add_unfinished_turn(std::span<const Input> inputs, std::uint32_t state) {
  // The log may be in the middle of a change.
  raft_ = nullptr;
  add_inputs(inputs);
  u64(false);
  u64(state);
}

Block BlockWriter::take_turns() {
  now_ = Instant();
  address_ = {};
  return {BlockKind::turns, take(), payloads_.take(raft_)};
}

Block BlockWriter::anchor(const Replica& replica, BytesForm pages) {
  ASSERT(size() == 0);
  is_anchor_ = true;
  pages_ = pages;
  write_value(*this, replica.config());
  write_value(*this, replica);
  is_anchor_ = false;
  pages_ = BytesForm::size_only;
  described_.clear();
  address_ = {};
  return {BlockKind::anchor, take(), payloads_.take(raft_)};
}

TraceHead head_of(const Replica& replica) {
  const Config& config = replica.config();
  const mvcc::Store& store = replica.store();
  return {.build = std::string(build_id()),
          .name = config.name,
          .member = config.member,
          .data_id = config.data_id,
          .incarnation = config.incarnation,
          .first_entry = replica.raft().compacted_index().next(),
          .revision = store.current_revision(),
          // The records of an anchor include those that readers pin.
          .compacted = store.freed_revision(),
          .store_hash = store.hash_if_compacted_at(store.freed_revision()),
          .store_bytes = store.encoded_bytes() + store.unfreed_bytes()};
}

std::uint32_t state_digest(const Replica& replica) {
  // The hash comes first. It fills caches that are saved with the state, and a replay's judge has filled them too.
  const auto hash = static_cast<std::uint32_t>(replica.hash());
  const Block state = BlockWriter().anchor(replica, BytesForm::size_only);
  return crc32c_extend(crc32c_extend(hash, state.fields), state.payloads) | 1;
}

}  // namespace metastore::recorder
