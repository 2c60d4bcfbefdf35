// Responses before they are encoded: references to records of the store, revisions and counts. Records are stored as
// the messages that replies contain, so encoding copies them once. Responses that can hold many records are in
// answer.h.
#ifndef METASTORE_CORE_KV_RESPONSE_H_
#define METASTORE_CORE_KV_RESPONSE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/kv/alarms.h"
#include "core/kv/wire.h"
#include "core/mvcc/record.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {

/// The member that answers. It is empty in the inner replies of a txn, where the header contains only the revision.
struct Header {
  ClusterId cluster;
  MemberId member;
  Term term;
  bool operator==(const Header&) const = default;
  METASTORE_FIELDS(cluster, member, term);
};

/// Writes the header, which is field 1 of each response. `out`: see message.h.
template <typename Out>
void write_header(Out& out, const Header& header, Revision revision) {
  // Here and in read_header(), the binding names every field, so that a new one cannot be left out.
  out.message(proto::RangeResponse::header, [&] {
    const auto& [cluster, member, term] = header;
    out.varint(proto::ResponseHeader::cluster_id, cluster);
    out.varint(proto::ResponseHeader::member_id, member);
    out.varint(proto::ResponseHeader::revision, revision);
    out.varint(proto::ResponseHeader::raft_term, term);
  });
}
/// Requires: write_header() has written `message`, the content of that field.
Header read_header(BytesView message);

/// Which part of a record a reply contains.
enum class Shown : std::uint8_t { all, all_but_value, all_but_value_and_lease };

/// Writes a record as `field` of a response. Only its size is looked at until the bytes are written.
template <typename Out>
void write_record(Out& out, std::uint32_t field, mvcc::Record record, Shown shown = Shown::all) {
  if (shown == Shown::all) {
    const std::size_t size = record.size();
    out.open(field, size);
    return out.sized(size, [&] { out.raw(record.encoded()); });
  }
  const auto [head, lease] = record.around_value();
  out.part(field, head, shown == Shown::all_but_value ? lease : BytesView());
}

/// The size of a record as `field` of a response.
std::size_t record_field_size(std::uint32_t field, mvcc::Record record, Shown shown);

/// The response to a range of one key.
struct GetResponse {
  Revision revision;
  mvcc::Record record;  ///< None if the key does not exist, or if the request leaves it out.
  Shown shown = Shown::all;
  bool exists = false;
};

struct PutResponse {
  Revision revision;
  mvcc::Record previous;  ///< None unless it was requested and existed.
};

struct CompactionResponse {
  Revision revision;
};

struct LeaseGrantResponse {
  Revision revision;
  LeaseId id;
  std::int64_t ttl_seconds = 0;
};

struct LeaseRevokeResponse {
  Revision revision;
};

struct LeaseKeepAliveResponse {
  Revision revision;
  LeaseId id;
  std::int64_t ttl_seconds = 0;  ///< 0: there is no such lease.
};

struct LeaseTimeToLiveResponse {
  Revision revision;
  LeaseId id;
  std::int64_t remaining_seconds = 0;  ///< -1: there is no such lease.
  std::int64_t granted_seconds = 0;
  std::vector<BytesView> keys;
};

struct LeaseLeasesResponse {
  Revision revision;
  std::vector<LeaseId> leases;
};

struct AlarmResponse {
  Revision revision;
  std::vector<Alarm> alarms;  ///< The alarms that were requested, raised or cleared.
};

/// The response's protobuf message.   Requires: its records are still in the store.
Bytes encode(const Header& header, const GetResponse& response);
Bytes encode(const Header& header, const PutResponse& response);
Bytes encode(const Header& header, const CompactionResponse& response);
Bytes encode(const Header& header, const LeaseGrantResponse& response);
Bytes encode(const Header& header, const LeaseRevokeResponse& response);
Bytes encode(const Header& header, const LeaseKeepAliveResponse& response);
/// The request that gets this response.
Bytes encode_keep_alive(LeaseId lease);
/// Replaces the member id in the header of another member's response by this member's.
Bytes with_member(BytesView response, MemberId member);
Bytes encode(const Header& header, const LeaseTimeToLiveResponse& response);
Bytes encode(const Header& header, const LeaseLeasesResponse& response);
Bytes encode(const Header& header, const AlarmResponse& response);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_RESPONSE_H_
