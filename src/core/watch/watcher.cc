#include "core/watch/watcher.h"

#include "core/kv/message.h"

namespace metastore::watch {

Bytes encode(const kv::Header& header, Revision revision, const Head& head) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, revision);
    out.varint(2, head.watch_id);
    out.varint(3, head.created);
    out.varint(4, head.canceled);
    out.varint(5, head.compact_revision);
    out.text(6, head.cancel_reason);
    out.varint(7, head.fragment);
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
