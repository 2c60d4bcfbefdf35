#include "core/watch/watcher.h"

#include "core/base/base64.h"
#include "core/base/encoder.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::watch {
namespace {

/// `write(field, record)` writes each of its records.
void write_event(auto& out, mvcc::Record record, mvcc::Record previous, const auto& write) {
  out.message(proto::WatchResponse::events, [&] {
    out.varint(proto::Event::type, record.tombstone());  // DELETE is 1.
    write(proto::Event::kv, record);
    if (previous) write(proto::Event::prev_kv, previous);
  });
}

/// Of `"name":"text",`. JSON leaves out an empty text, and the number 0.
std::uint64_t member_size(std::string_view name, std::uint64_t text_bytes) {
  return text_bytes == 0 ? 0 : name.size() + text_bytes + 6;
}
std::uint64_t digits_of(std::int64_t number) {
  std::uint64_t digits = number < 0 ? 1 : 0;
  for (; number != 0; number /= 10) ++digits;
  return digits;
}

/// Of `"name":{...},`.
std::uint64_t record_text_size(std::string_view name, mvcc::Record record) {
  const auto [before, after] = record.around_value();
  // The field of the value has a tag of one byte, and its length.
  const std::uint64_t field_bytes = left_of(record.size() - before.size() - after.size(), 1);
  std::uint64_t value_bytes = left_of(field_bytes, 1);
  while (value_bytes > 0 && value_bytes + varint_size(value_bytes) > field_bytes) --value_bytes;
  return name.size() + 5 + member_size("key", base64_size(record.key().size())) +
         member_size("create_revision", digits_of(record.create_revision().value())) +
         member_size("mod_revision", digits_of(record.mod_revision().value())) +
         member_size("version", digits_of(record.version())) + member_size("value", base64_size(value_bytes)) +
         member_size("lease", digits_of(record.lease().value()));
}

}  // namespace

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
  write_event(out, record, previous,
              [&](std::uint32_t number, mvcc::Record one) { kv::write_record(out, number, one); });
  return out.size();
}

std::uint64_t event_text_size(mvcc::Record record, mvcc::Record previous) {
  return 2 + member_size("type", record.tombstone() ? std::string_view("DELETE").size() : 0) +
         record_text_size("kv", record) + (previous ? record_text_size("prev_kv", previous) : 0);
}

kv::Spliced encode_event(const mvcc::Store& store, mvcc::Record record, mvcc::Record previous) {
  const std::pair event(record, previous);
  return encode_events(store, {&event, 1});
}

kv::Spliced encode_events(const mvcc::Store& store, std::span<const std::pair<mvcc::Record, mvcc::Record>> events) {
  const mvcc::Values& values = store.values();
  const auto write_all = [&](auto& out, const auto& write) {
    for (const auto& [record, previous] : events) write_event(out, record, previous, write);
  };
  kv::MessageSizer sizer;
  std::size_t shared_bytes = 0;
  write_all(sizer, [&](std::uint32_t number, mvcc::Record record) {
    kv::write_record(sizer, number, record);
    if (values.is_worth_sharing(record)) shared_bytes += record.size();
  });
  kv::Spliced encoded;
  const std::size_t copied_bytes = sizer.size() - shared_bytes;
  encoded.bytes = Bytes::build(copied_bytes, [&](char* begin) {
    kv::MessageWriter out(begin, sizer.inner());
    write_all(out, [&](std::uint32_t number, mvcc::Record record) {
      if (!values.is_worth_sharing(record)) return kv::write_record(out, number, record);
      out.open(number, record.size());
      encoded.share(static_cast<std::size_t>(out.end() - begin), record);
    });
    ASSERT(out.end() == begin + copied_bytes);
  });
  return encoded;
}

std::uint64_t Response::size_bytes() const {
  std::uint64_t size = 0;
  for (const Bytes& part : parts) size += part.size();
  return size;
}

}  // namespace metastore::watch
