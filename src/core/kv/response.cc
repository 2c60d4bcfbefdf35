#include "core/kv/response.h"

#include "core/kv/message.h"

namespace metastore::kv {
namespace {

template <typename Out>
void write_id_and_ttl(Out& out, LeaseId id, std::int64_t ttl_seconds) {
  out.varint(2, id);
  out.varint(3, ttl_seconds);
}

/// A response with a header, and the fields that `write_body` writes.
template <typename WriteBody>
Bytes encode_with_header(const Header& header, Revision revision, const WriteBody& write_body) {
  return build_message([&](auto& out) {
    write_header(out, header, revision);
    write_body(out);
  });
}

}  // namespace

std::size_t record_field_size(std::uint32_t field, mvcc::Record record, Shown shown) {
  if (shown == Shown::all) return message_field_size(field, record.size());
  MessageSizer out;
  write_record(out, field, record, shown);
  return out.size();
}

Bytes encode(const Header& header, const GetResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    if (response.record) write_record(out, 2, response.record, response.shown);
    out.varint(4, response.exists);
  });
}
Bytes encode(const Header& header, const PutResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    if (response.previous) write_record(out, 2, response.previous);
  });
}
Bytes encode(const Header& header, const CompactionResponse& response) {
  return encode_with_header(header, response.revision, [](auto&) {});
}
Bytes encode(const Header& header, const LeaseRevokeResponse& response) {
  return encode_with_header(header, response.revision, [](auto&) {});
}
Bytes encode(const Header& header, const LeaseGrantResponse& response) {
  return encode_with_header(header, response.revision,
                            [&](auto& out) { write_id_and_ttl(out, response.id, response.ttl_seconds); });
}
Bytes encode(const Header& header, const LeaseKeepAliveResponse& response) {
  return encode_with_header(header, response.revision,
                            [&](auto& out) { write_id_and_ttl(out, response.id, response.ttl_seconds); });
}

Bytes encode_keep_alive(LeaseId lease) {
  return build_message([&](auto& out) { out.varint(1, lease); });
}

Bytes with_member(BytesView response, MemberId member) {
  // A message field that occurs twice is merged, and for each field in it the last one counts.
  return build_message([&](auto& out) {
    out.raw(response);
    out.message(1, [&] { out.varint(2, member); });
  });
}

Bytes encode(const Header& header, const LeaseTimeToLiveResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    out.varint(2, response.id);
    out.varint(3, response.remaining_seconds);
    out.varint(4, response.granted_seconds);
    for (const std::string& key : response.keys) out.part(5, key);
  });
}

Bytes encode(const Header& header, const LeaseLeasesResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    for (const LeaseId id : response.leases) out.message(2, [&] { out.varint(1, id); });
  });
}

Bytes encode(const Header& header, const AlarmResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    for (const Alarm& alarm : response.alarms) {
      out.message(2, [&] {
        out.varint(1, alarm.member);
        out.varint(2, alarm.type);
      });
    }
  });
}

}  // namespace metastore::kv
