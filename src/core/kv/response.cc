#include "core/kv/response.h"

#include "core/base/assert.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

template <typename Out>
void write_id_and_ttl(Out& out, LeaseId id, std::int64_t ttl_seconds) {
  out.varint(proto::LeaseGrantResponse::ID, id);
  out.varint(proto::LeaseGrantResponse::TTL, ttl_seconds);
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
    if (response.record) write_record(out, proto::RangeResponse::kvs, response.record, response.shown);
    out.varint(proto::RangeResponse::count, response.exists);
  });
}
Bytes encode(const Header& header, const PutResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    if (response.previous) write_record(out, proto::PutResponse::prev_kv, response.previous);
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
  return build_message([&](auto& out) { out.varint(proto::LeaseKeepAliveRequest::ID, lease); });
}

Bytes with_member(BytesView response, MemberId member) {
  // A message field that occurs twice is merged, and for each field in it the last one counts.
  return build_message([&](auto& out) {
    out.raw(response);
    out.message(proto::RangeResponse::header, [&] { out.varint(proto::ResponseHeader::member_id, member); });
  });
}

Bytes encode(const Header& header, const LeaseTimeToLiveResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    out.varint(proto::LeaseTimeToLiveResponse::ID, response.id);
    out.varint(proto::LeaseTimeToLiveResponse::TTL, response.remaining_seconds);
    out.varint(proto::LeaseTimeToLiveResponse::grantedTTL, response.granted_seconds);
    for (const BytesView key : response.keys) out.part(proto::LeaseTimeToLiveResponse::keys, key);
  });
}

Bytes encode(const Header& header, const LeaseLeasesResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    for (const LeaseId id : response.leases)
      out.message(proto::LeaseLeasesResponse::leases, [&] { out.varint(proto::LeaseStatus::ID, id); });
  });
}

Bytes encode(const Header& header, const AlarmResponse& response) {
  return encode_with_header(header, response.revision, [&](auto& out) {
    for (const Alarm& alarm : response.alarms) {
      out.message(proto::AlarmResponse::alarms, [&] {
        out.varint(proto::AlarmMember::memberID, alarm.member);
        out.varint(proto::AlarmMember::alarm, alarm.type);
      });
    }
  });
}

Header read_header(BytesView message) {
  using F = proto::ResponseHeader;
  Header header;
  auto& [cluster, member, term] = header;
  ASSERT(read_fields(message, field(F::cluster_id, cluster), field(F::member_id, member), field(F::raft_term, term)));
  return header;
}

}  // namespace metastore::kv
