#include "core/replica/requests/responses.h"

#include <string>

#include "core/base/encoder.h"
#include "core/base/version.h"
#include "core/kv/message.h"
#include "core/mvcc/hash.h"

namespace metastore {
namespace {

template <typename Out>
void write_member(Out& out, std::uint32_t field, const Member& member) {
  out.message(field, [&] {
    out.varint(1, member.id);
    out.text(2, member.name);
    for (const std::string& url : member.peer_urls) out.part(3, url);
    for (const std::string& url : member.client_urls) out.part(4, url);
    out.varint(5, member.is_learner);
  });
}

/// Reduces the hash to the 32 bits of the protocol's field.
std::uint32_t folded(std::uint64_t hash) {
  std::string bytes;
  Encoder(bytes).u64(hash);
  return static_cast<std::uint32_t>(mvcc::hash_of(bytes));
}

}  // namespace

// Replies of the Cluster service have revision 0 in their header (etcd: Errors).
Bytes members_response(const kv::Header& header, const Members& members) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, Revision());
    for (const auto& [id, member] : members.all()) write_member(out, 2, member);
  });
}

Bytes member_add_response(const kv::Header& header, const Members& members, MemberId added) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, Revision());
    if (const Member* member = members.find(added)) write_member(out, 2, *member);
    for (const auto& [id, member] : members.all()) write_member(out, 3, member);
  });
}

Bytes hash_kv_response(const kv::Header& header, Revision current, const mvcc::HashOfKeys& hash) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.varint(2, hash.hash);
    out.varint(3, hash.compacted);
    out.varint(4, hash.revision);
  });
}

Bytes downgrade_response(const kv::Header& header, Revision current, std::string_view cluster_version) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.text(2, cluster_version.substr(0, cluster_version.rfind('.')));
  });
}

Bytes hash_response(const kv::Header& header, Revision current, std::uint64_t hash) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.varint(2, folded(hash));
  });
}

Bytes health_response(HealthStatus status) {
  return kv::build_message([&](auto& out) { out.varint(1, static_cast<std::uint64_t>(status)); });
}

Bytes status_response(const kv::Header& header, const ReplicaStatus& status) {
  std::vector<std::string> errors;
  if (status.leader == MemberId()) errors.emplace_back(text(ErrorCode::no_leader));
  for (const kv::Alarm& alarm : status.alarms) {
    errors.push_back("memberID:" + std::to_string(alarm.member.value()) + " alarm:" + std::string(name(alarm.type)));
  }
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, status.revision);
    out.text(2, etcd_version);
    out.varint(3, status.size_bytes);
    out.varint(4, status.leader);
    out.varint(5, status.commit_index);
    out.varint(6, status.term);
    out.varint(7, status.applied_index);
    for (const std::string& error : errors) out.part(8, error);
    out.varint(9, status.size_in_use_bytes);
    out.varint(10, status.is_learner);
    out.text(11, status.cluster_version);
    out.varint(12, status.quota_bytes);
    out.message(13, [] {});  // DowngradeInfo: none is under way.
  });
}

}  // namespace metastore
