#include "backup/etcd_entries.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "backup/etcd_schema.h"
#include "backup/v2_keys.h"
#include "core/base/assert.h"
#include "core/base/base64.h"
#include "core/base/overloaded.h"
#include "core/kv/auth_messages.h"
#include "core/kv/authorization.h"
#include "core/kv/command.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/conf_change.h"

namespace metastore::backup {
namespace {

/// The fields of InternalRaftRequest that change nothing that we keep: a range, logins, reads of users and roles, and
/// the state of a downgrade.
constexpr std::uint32_t idle_fields[] = {proto::InternalRaftRequest::range,
                                         proto::InternalRaftRequest::authenticate,
                                         proto::InternalRaftRequest::auth_status,
                                         proto::InternalRaftRequest::auth_user_get,
                                         proto::InternalRaftRequest::auth_user_list,
                                         proto::InternalRaftRequest::auth_role_list,
                                         proto::InternalRaftRequest::auth_role_get,
                                         proto::InternalRaftRequest::downgrade_info_set,
                                         proto::InternalRaftRequest::downgrade_version_test};
constexpr std::uint32_t cluster_fields[] = {proto::InternalRaftRequest::cluster_version_set,
                                            proto::InternalRaftRequest::cluster_member_attr_set};
constexpr std::uint64_t any_proposal_id = std::uint64_t{1} << 63;

constexpr BytesView v2_version_path = "/0/version";
constexpr BytesView v2_members_path = "/0/members/";
constexpr BytesView v2_attributes_path = "/attributes";

bool has_field_of(BytesView data, const auto& fields) {
  for (kv::WireReader reader(data); reader.next();) {
    if (std::ranges::contains(fields, reader.tag() >> 3)) return true;
  }
  return false;
}

Bytes attributes_under_etcd(MemberId id, const std::string& name, const std::vector<std::string>& client_urls) {
  return kv::encode_member_attributes(any_proposal_id,
                                      {id, name, client_urls, DataId::under_etcd(), version_under_etcd});
}

std::optional<Bytes> from_v2(const V2Request& request) {
  if (request.path == v2_version_path) return kv::encode_cluster_version(any_proposal_id, request.value);
  if (!request.path.starts_with(v2_members_path) || !request.path.ends_with(v2_attributes_path)) return Bytes();
  const BytesView rest = request.path.substr(v2_members_path.size());
  const std::optional<MemberId> id = decode_member_key(rest.substr(0, rest.find('/')));
  Member member;
  if (!id || !read_etcd_json(request.value, member)) return std::nullopt;
  return attributes_under_etcd(*id, member.name, member.client_urls);
}

Bytes with_hashed_password(const raft::Entry& entry, const kv::Command& command, const EtcdSettings& settings) {
  kv::AuthRequest request = get_as<kv::AuthRequest>(command.body);
  // This salt is unique to the entry, and equal on all members.
  const std::string salt = std::string(NumberKey(command.id).view()).append(NumberKey(entry.index.value()).view());
  const std::string hash = encode_base64(settings.hash_password(request.password, salt));
  request.hash = hash;
  return kv::encode_command(any_proposal_id, request.method, kv::encode_without_password(request).view(),
                            command.caller);
}

/// Whether the oldest releases let the transaction write. They check no nested transaction, and of a put only its key.
/// Members that need not answer also skip its ranges.
bool passes_oldest_checks(const kv::Applier& state, kv::Command command) {
  auto& txn = get_as<kv::TxnRequest>(command.body);
  for (std::vector<kv::Operation>* branch : {&txn.success, &txn.failure}) {
    std::erase_if(*branch, [](const kv::Operation& operation) {
      return !holds_alternative<kv::PutRequest>(operation.request) &&
             !holds_alternative<kv::DeleteRangeRequest>(operation.request);
    });
    for (kv::Operation& operation : *branch) {
      if (auto* put = get_if<kv::PutRequest>(&operation.request)) *put = {.key = put->key};
    }
  }
  if (txn.compare.empty() && txn.success.empty() && txn.failure.empty()) return true;
  return !kv::denial(state.accounts(), state.lessor(), command).has_value();
}

/// Whether a release of etcd would decide otherwise about the caller's permission.
bool is_permission_disputed(const kv::Applier& state, const kv::Command& command) {
  if (!state.accounts().is_enabled()) return false;
  const bool is_denied = kv::denial(state.accounts(), state.lessor(), command).has_value();
  if (!is_denied && kv::denial(state.accounts(), state.lessor(), command, auth::EmptyStart::permits_nothing))
    return true;
  const Overloaded is_disputed{
      [&](const kv::TxnRequest& txn) {
        return is_denied && !kv::is_read_only(txn) && passes_oldest_checks(state, command);
      },
      // etcd checks the caller only for the lease's keys. An older etcd does that for root too, with the auth revision.
      [&](const kv::LeaseRevokeRequest& revoke) {
        const LeaseId lease(revoke.id);
        if (!state.lessor().first_key(lease, "").has_value()) return is_denied && state.lessor().exists(lease);
        return !is_denied && command.caller.kind == auth::Caller::Kind::user &&
               command.caller.proven_at < state.accounts().revision();
      },
      // etcd applies these for any caller.
      [&](const kv::LeaseGrantRequest&) { return is_denied; },
      [&](const kv::CompactionRequest&) { return is_denied; },
      [&](const kv::AlarmRequest& alarm) { return is_denied && alarm.action != kv::AlarmAction::get; },
      [](const auto&) { return false; },
  };
  return visit(is_disputed, command.body);
}

/// Why a release of etcd would execute a command that has failed here.
std::optional<std::string> dispute_of_failure(const kv::Command& command, ErrorCode error) {
  if (text(error).starts_with("metastore: ")) return std::string(text(error));
  const auto* txn = get_if<kv::TxnRequest>(&command.body);
  if (txn != nullptr && !kv::is_read_only(*txn) &&
      (error == ErrorCode::compacted || error == ErrorCode::future_revision)) {
    return "its transaction reads a revision that does not exist, which some releases of etcd overlook";
  }
  const auto* account = get_if<kv::AuthRequest>(&command.body);
  if (account != nullptr && account->method == kv::Method::role_grant_permission &&
      error == ErrorCode::invalid_auth_management) {
    return "it grants an empty range of keys, which some releases of etcd accept";
  }
  return std::nullopt;
}

}  // namespace

bool is_outside_database(BytesView data) { return v2_request(data).has_value() || has_field_of(data, cluster_fields); }

bool is_written_by_etcd(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::normal || entry.data.empty()) return false;
  const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
  if (!command) return true;
  const auto* attributes = get_if<kv::MemberAttributes>(&command->body);
  return attributes != nullptr && !attributes->data_id.is_known();
}

std::optional<Bytes> from_etcd(const raft::Entry& entry, const EtcdSettings& settings) {
  const BytesView data = entry.data.view();
  if (const std::optional<V2Request> request = v2_request(data)) return from_v2(*request);
  if (data.empty() || has_field_of(data, idle_fields)) return Bytes();
  const std::optional<kv::Command> command = kv::decode_command(data);
  if (!command) return std::nullopt;
  const Overloaded translate{
      [&](const kv::MemberAttributes& member) {
        return attributes_under_etcd(member.member, member.name, member.client_urls);
      },
      [&](const kv::AuthRequest& request) {
        const bool is_clear = kv::has_password(request.method) && request.hash.empty() && !request.has_no_password &&
                              (request.method == kv::Method::user_add || !request.password.empty());
        return is_clear ? with_hashed_password(entry, *command, settings) : entry.data;
      },
      // etcd has no limit on what a transaction reads.
      [&](const kv::TxnRequest&) {
        BytesView txn;
        ASSERT(kv::read_fields(data, kv::field(proto::InternalRaftRequest::txn, txn)));
        return kv::encode_command(any_proposal_id, kv::Method::txn, txn, command->caller, kv::TxnRule::unbounded);
      },
      // etcd applies the next three for any caller. It also raises a short time to live only then.
      [&](const kv::LeaseGrantRequest& grant) {
        const std::int64_t ttl_seconds = std::max(grant.ttl_seconds, settings.lease_ttl_seconds_min);
        return kv::encode_command(any_proposal_id, kv::Method::lease_grant,
                                  kv::with_lease({}, LeaseId(grant.id), ttl_seconds).view(), auth::Caller::member());
      },
      [&](const kv::CompactionRequest&) { return kv::with_caller(data, auth::Caller::member()); },
      [&](const kv::AlarmRequest&) { return kv::with_caller(data, auth::Caller::member()); },
      // In etcd, an anonymous caller can revoke a lease without keys. Here a user that does not exist can do just that.
      [&](const kv::LeaseRevokeRequest&) {
        if (command->caller.kind != auth::Caller::Kind::anonymous) return entry.data;
        return kv::with_caller(data, auth::Caller::user(std::string(auth::name_bytes_max + 1, '?')));
      },
      [&](const auto&) { return entry.data; },
  };
  return visit(translate, command->body);
}

Bytes to_etcd(const raft::Entry& entry) {
  const BytesView data = entry.data.view();
  const std::optional<kv::Command> command = kv::decode_command(data);
  if (!command) return {};
  if (const auto* member = get_if<kv::MemberAttributes>(&command->body)) {
    return kv::encode_member_attributes(any_proposal_id, {member->member, member->name, member->client_urls});
  }
  // etcd decides its own version, has its own tokens, and needs no note of a lease.
  if (holds_alternative<kv::ClusterVersion>(command->body) || holds_alternative<kv::StateHashPoint>(command->body) ||
      holds_alternative<kv::LeaseCheckpoint>(command->body) || has_field_of(data, idle_fields)) {
    return {};
  }
  // The request is the only message beside the header. Our other fields are left out.
  const Bytes request = kv::build_message([&](auto& out) {
    for (kv::WireReader reader(data); reader.next();) {
      const std::uint32_t field = reader.tag() >> 3;
      if (reader.tag() == kv::bytes_tag(field) && field != proto::InternalRaftRequest::header)
        out.part(field, reader.bytes());
    }
  });
  // The user root exists whenever authentication is enabled.
  const bool is_member = command->caller.kind == auth::Caller::Kind::member;
  const auth::Caller caller = is_member ? auth::Caller::user(auth::root) : command->caller;
  return kv::build_message([&](auto& out) {
    out.raw(request.view());
    out.message(proto::InternalRaftRequest::header, [&] {
      out.varint(proto::RequestHeader::ID, command->id);
      out.text(proto::RequestHeader::username, caller.name.view());
      out.varint(proto::RequestHeader::auth_revision, caller.proven_at);
    });
  });
}

port::StorageResult<std::optional<std::string>> apply_undisputed(OfflineState& state, BytesView data) {
  using Dispute = std::optional<std::string>;
  if (data.empty()) return Dispute();
  const std::optional<kv::Command> command = kv::decode_command(data);
  ASSERT(command.has_value());
  const bool is_disputed = is_permission_disputed(*state.applier, *command);
  const kv::Applied applied = TRY(state.apply(data));
  if (applied.is_raise) return Dispute("it raises the revision");
  if (is_disputed) return Dispute("releases of etcd disagree about whether its caller has the permission");
  return applied.reply ? std::nullopt : dispute_of_failure(*command, applied.reply.error());
}

}  // namespace metastore::backup
