#include "core/watch/watcher.h"

#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::watch {

Bytes encode(const kv::Header& header, Revision revision, const Head& head) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, revision);
    out.varint(proto::WatchResponse::watch_id, head.watch_id);
    out.varint(proto::WatchResponse::created, head.created);
    out.varint(proto::WatchResponse::canceled, head.canceled);
    out.varint(proto::WatchResponse::compact_revision, head.compact_revision);
    out.text(proto::WatchResponse::cancel_reason, head.cancel_reason);
    out.varint(proto::WatchResponse::fragment, head.fragment);
  });
}

mvcc::Record previous_of(const mvcc::Store& store, mvcc::Record record, bool is_former_kept) {
  return is_former_kept && record.create_revision() != record.mod_revision() ? store.former(record) : mvcc::Record();
}

std::uint64_t event_size(mvcc::Record record, mvcc::Record previous) {
  kv::MessageSizer out;
  write_event(out, record, previous);
  return out.size();
}

Bytes encode_event(mvcc::Record record, mvcc::Record previous) {
  return kv::build_message([&](auto& out) { write_event(out, record, previous); });
}

std::uint64_t Response::size_bytes() const {
  std::uint64_t size = 0;
  for (const Bytes& part : parts) size += part.size();
  return size;
}

}  // namespace metastore::watch
