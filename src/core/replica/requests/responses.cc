#include "core/replica/requests/responses.h"

#include <string>

#include "core/base/encoder.h"
#include "core/base/version.h"
#include "core/kv/message.h"
#include "core/mvcc/hash.h"
#include "core/proto/field_numbers.h"

namespace metastore {
namespace {

template <typename Out>
void write_member(Out& out, std::uint32_t field, const Member& member) {
  out.message(field, [&] {
    out.varint(proto::Member::ID, member.id);
    out.text(proto::Member::name, member.name);
    for (const std::string& url : member.peer_urls) out.part(proto::Member::peerURLs, url);
    for (const std::string& url : member.client_urls) out.part(proto::Member::clientURLs, url);
    out.varint(proto::Member::isLearner, member.is_learner);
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
    for (const auto& [id, member] : members.all()) write_member(out, proto::MemberListResponse::members, member);
  });
}

Bytes member_add_response(const kv::Header& header, const Members& members, MemberId added) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, Revision());
    if (const Member* member = members.find(added)) write_member(out, proto::MemberAddResponse::member, *member);
    for (const auto& [id, member] : members.all()) write_member(out, proto::MemberAddResponse::members, member);
  });
}

Bytes hash_kv_response(const kv::Header& header, Revision current, const mvcc::HashOfKeys& hash) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.varint(proto::HashKVResponse::hash, hash.hash);
    out.varint(proto::HashKVResponse::compact_revision, hash.compacted);
    out.varint(proto::HashKVResponse::hash_revision, hash.revision);
  });
}

Bytes downgrade_response(const kv::Header& header, Revision current, std::string_view cluster_version) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.text(proto::DowngradeResponse::version, cluster_version.substr(0, cluster_version.rfind('.')));
  });
}

Bytes hash_response(const kv::Header& header, Revision current, std::uint64_t hash) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, current);
    out.varint(proto::HashResponse::hash, folded(hash));
  });
}

Bytes health_response(HealthStatus status) {
  return kv::build_message(
      [&](auto& out) { out.varint(proto::HealthCheckResponse::status, static_cast<std::uint64_t>(status)); });
}

Bytes status_response(const kv::Header& header, const ReplicaStatus& status) {
  std::vector<std::string> errors;
  if (status.leader == MemberId()) errors.emplace_back(text(ErrorCode::no_leader));
  if (status.differs) errors.emplace_back(text(ErrorCode::differs));
  for (const kv::Alarm& alarm : status.alarms) {
    errors.push_back("memberID:" + std::to_string(alarm.member.value()) + " alarm:" + std::string(name(alarm.type)));
  }
  return kv::build_message([&](auto& out) {
    kv::write_header(out, header, status.revision);
    out.text(proto::StatusResponse::version, etcd_version);
    out.varint(proto::StatusResponse::dbSize, status.size_bytes);
    out.varint(proto::StatusResponse::leader, status.leader);
    out.varint(proto::StatusResponse::raftIndex, status.commit_index);
    out.varint(proto::StatusResponse::raftTerm, status.term);
    out.varint(proto::StatusResponse::raftAppliedIndex, status.applied_index);
    for (const std::string& error : errors) out.part(proto::StatusResponse::errors, error);
    out.varint(proto::StatusResponse::dbSizeInUse, status.size_in_use_bytes);
    out.varint(proto::StatusResponse::isLearner, status.is_learner);
    out.text(proto::StatusResponse::storageVersion, status.cluster_version);
    out.varint(proto::StatusResponse::dbSizeQuota, status.quota_bytes);
    out.message(proto::StatusResponse::downgradeInfo, [] {});  // None is under way.
  });
}

}  // namespace metastore
