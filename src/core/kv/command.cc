#include "core/kv/command.h"

#include "core/base/assert.h"
#include "core/kv/fields.h"
#include "core/kv/first_key.h"
#include "core/kv/message.h"
#include "core/kv/wire.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// The fields of InternalRaftRequest.
enum Field : std::uint32_t {
  plain_id = proto::InternalRaftRequest::ID,
  put = proto::InternalRaftRequest::put,
  delete_range = proto::InternalRaftRequest::delete_range,
  txn = proto::InternalRaftRequest::txn,
  compaction = proto::InternalRaftRequest::compaction,
  lease_grant = proto::InternalRaftRequest::lease_grant,
  lease_revoke = proto::InternalRaftRequest::lease_revoke,
  alarm = proto::InternalRaftRequest::alarm,
  lease_checkpoint = proto::InternalRaftRequest::lease_checkpoint,
  header = proto::InternalRaftRequest::header,
  cluster_version_set = proto::InternalRaftRequest::cluster_version_set,
  cluster_member_attr_set = proto::InternalRaftRequest::cluster_member_attr_set,
  downgrade_info_set = proto::InternalRaftRequest::downgrade_info_set,
  // Only ours:
  state_hash_point = 2000,
  revision_raise = 2001,
};

/// A stored command of our own may begin with this byte. It is only read, because etcd's tools fail on it.
constexpr char own_mark = '\0';

constexpr std::uint32_t baseline_field = 101;
constexpr std::uint32_t raise_by_field = 1;
constexpr std::uint32_t raise_to_field = 2;
constexpr std::size_t header_bytes = 1 + 10;
constexpr std::uint64_t id_mark = std::uint64_t{1} << 63;

Field field_of(Method method) {
  switch (method) {
    case Method::put:
      return Field::put;
    case Method::delete_range:
      return Field::delete_range;
    case Method::txn:
      return Field::txn;
    case Method::compact:
      return Field::compaction;
    case Method::lease_grant:
      return Field::lease_grant;
    case Method::lease_revoke:
      return Field::lease_revoke;
    case Method::alarm:
      return Field::alarm;
    default:
      return static_cast<Field>(auth_command_field(method));
  }
}

std::size_t size_around(Field field, std::size_t size) {
  return message_field_size(field, size) + message_field_size(Field::header, header_bytes);
}

template <typename Out>
void write_request_header(Out& out, std::uint64_t id, const auth::Caller& caller) {
  out.message(Field::header, [&] {
    out.varint(proto::RequestHeader::ID, id);
    out.varint(proto::RequestHeader::is_member, caller.kind == auth::Caller::Kind::member);
    if (caller.kind != auth::Caller::Kind::user) return;
    out.text(proto::RequestHeader::username, caller.name.view());
    out.varint(proto::RequestHeader::auth_revision, caller.proven_at);
  });
}

/// The body and the header, in the order of their field numbers.
template <typename Out, typename WriteBody>
void write(Out& out, std::uint64_t id, Field field, const auth::Caller& caller, const WriteBody& write_body) {
  ASSERT((id & id_mark) != 0);
  if (field > Field::header) write_request_header(out, id, caller);
  out.message(field, [&] { write_body(out); });
  if (field < Field::header) write_request_header(out, id, caller);
}

template <typename WriteBody>
Bytes encode(std::uint64_t id, Field field, const auth::Caller& caller, const WriteBody& write_body) {
  return build_message([&](auto& out) { write(out, id, field, caller, write_body); });
}

/// A command of our own, beside an empty DowngradeInfoSet. etcd's tools and its applier see only that, and it changes
/// nothing: no downgrade is under way.
template <typename WriteBody>
Bytes encode_own(std::uint64_t id, Field field, const WriteBody& write_body) {
  return build_message([&](auto& out) {
    write(out, id, field, {}, write_body);
    out.message(Field::downgrade_info_set, [] {});
  });
}

bool read(BytesView, StateHashPoint&) { return true; }

bool read(BytesView message, RevisionRaise& out) {
  return read_fields(message, field(raise_by_field, out.by), field(raise_to_field, out.to));
}

bool read(BytesView message, lease::Remaining& out) {
  return read_fields(message, field(proto::LeaseCheckpoint::ID, out.id),
                     field(proto::LeaseCheckpoint::remaining_TTL, out.seconds));
}

bool read(BytesView message, LeaseCheckpoint& out) {
  return read_fields(message, part(proto::LeaseCheckpointRequest::checkpoints,
                                   [&](BytesView bytes) { return read(bytes, out.leases.emplace_back()); }));
}

bool read_header(BytesView message, Command& out) {
  BytesView user;
  std::uint64_t revision = 0;
  bool is_member = false;
  if (!read_fields(message, field(proto::RequestHeader::ID, out.id), field(proto::RequestHeader::username, user),
                   field(proto::RequestHeader::auth_revision, revision),
                   field(proto::RequestHeader::is_member, is_member))) {
    return false;
  }
  out.caller = is_member ? auth::Caller::member() : user.empty() ? auth::Caller() : auth::Caller::user(user, revision);
  return true;
}

bool read(BytesView message, ClusterVersion& out) {
  return read_fields(message, field(proto::ClusterVersionSetRequest::ver, out.version),
                     field(baseline_field, out.baseline));
}

bool read_attributes(BytesView message, MemberAttributes& out) {
  const auto add_url = [&](BytesView url) {
    out.client_urls.emplace_back(url);
    return true;
  };
  return read_fields(message, field(proto::MemberAttributes::name, out.name),
                     part(proto::MemberAttributes::client_urls, add_url));
}

bool read(BytesView message, MemberAttributes& out) {
  return read_fields(message, field(proto::ClusterMemberAttrSetRequest::member_ID, out.member),
                     part(proto::ClusterMemberAttrSetRequest::member_attributes,
                          [&](BytesView attributes) { return read_attributes(attributes, out); }),
                     field(proto::ClusterMemberAttrSetRequest::data_id, out.data_id),
                     field(proto::ClusterMemberAttrSetRequest::version, out.version));
}

}  // namespace

std::size_t command_size(Method method, std::size_t message_size) {
  return size_around(field_of(method), message_size);
}

Bytes encode_command(std::uint64_t id, Method method, BytesView message, const auth::Caller& caller, TxnRule rule) {
  if (rule == TxnRule::bounded) return encode(id, field_of(method), caller, [&](auto& out) { out.raw(message); });
  ASSERT(method == Method::txn);
  return build_message([&](auto& out) {
    out.part(Field::txn, message);
    write_request_header(out, 0, caller);
    out.varint(Field::plain_id, id);
  });
}

Bytes encode_lease_revoke(std::uint64_t id, LeaseId lease) {
  return encode(id, Field::lease_revoke, auth::Caller::member(),
                [&](auto& out) { out.varint(proto::LeaseRevokeRequest::ID, lease); });
}

Bytes encode_compaction(std::uint64_t id, Revision revision) {
  return encode(id, Field::compaction, auth::Caller::member(),
                [&](auto& out) { out.varint(proto::CompactionRequest::revision, revision); });
}

Bytes encode_alarm(std::uint64_t id, const Alarm& alarm, AlarmAction action, bool is_for_memory) {
  return encode(id, Field::alarm, auth::Caller::member(), [&](auto& out) {
    out.varint(proto::AlarmRequest::action, action);
    out.varint(proto::AlarmRequest::memberID, alarm.member);
    out.varint(proto::AlarmRequest::alarm, alarm.type);
    if (is_for_memory) out.varint(AlarmRequest::memory_field, std::uint64_t{1});
  });
}

Bytes with_lease(BytesView message, LeaseId lease, std::int64_t ttl_seconds) {
  // If a field occurs twice, the last one counts. So the received bytes can stay as they are.
  return build_message([&](auto& out) {
    out.raw(message);
    out.varint(proto::LeaseGrantRequest::TTL, ttl_seconds);
    out.varint(proto::LeaseGrantRequest::ID, lease);
  });
}

Bytes encode_cluster_version(std::uint64_t id, std::string_view version, BytesView baseline) {
  return encode(id, Field::cluster_version_set, {}, [&](auto& out) {
    out.text(proto::ClusterVersionSetRequest::ver, version);
    out.text(baseline_field, baseline);
  });
}

Bytes encode_member_attributes(std::uint64_t id, const MemberAttributes& attributes) {
  return encode(id, Field::cluster_member_attr_set, {}, [&](auto& out) {
    out.varint(proto::ClusterMemberAttrSetRequest::member_ID, attributes.member);
    out.message(proto::ClusterMemberAttrSetRequest::member_attributes, [&] {
      out.text(proto::MemberAttributes::name, attributes.name);
      for (const std::string& url : attributes.client_urls) out.part(proto::MemberAttributes::client_urls, url);
    });
    out.varint(proto::ClusterMemberAttrSetRequest::data_id, attributes.data_id.value());
    out.text(proto::ClusterMemberAttrSetRequest::version, attributes.version);
  });
}

Bytes encode_state_hash_point(std::uint64_t id) {
  return encode_own(id, Field::state_hash_point, [](auto&) {});
}

Bytes encode_lease_checkpoint(std::uint64_t id, const std::vector<lease::Remaining>& leases) {
  return encode_own(id, Field::lease_checkpoint, [&](auto& out) {
    for (const lease::Remaining& remaining : leases) {
      out.message(proto::LeaseCheckpointRequest::checkpoints, [&] {
        out.varint(proto::LeaseCheckpoint::ID, remaining.id);
        out.varint(proto::LeaseCheckpoint::remaining_TTL, remaining.seconds);
      });
    }
  });
}

Bytes encode_revision_raise(std::uint64_t id, const RevisionRaise& raise) {
  return encode_own(id, Field::revision_raise, [&](auto& out) {
    out.varint(raise_by_field, raise.by);
    out.varint(raise_to_field, raise.to);
  });
}

Bytes with_caller(BytesView message, const auth::Caller& caller) {
  return build_message([&](auto& out) {
    out.raw(message);
    write_request_header(out, 0, caller);
  });
}

auth::Caller caller_of(BytesView message) {
  BytesView last;
  Command command;
  if (!read_fields(message, field(Field::header, last)) || !read_header(last, command)) return {};
  return command.caller;
}

BytesView first_key_of_command(BytesView data) {
  for (WireReader reader(data); reader.next();) {
    for (const Method method : {Method::put, Method::txn, Method::delete_range}) {
      if (reader.tag() == bytes_tag(field_of(method))) return first_key(method, reader.bytes());
    }
  }
  return {};
}

std::optional<Command> decode_command(BytesView data) {
  Command command;
  bool has_body = false;
  if (data.starts_with(own_mark)) data.remove_prefix(1);
  WireReader reader(data);
  const auto read_body = [&](auto body) {
    has_body = true;
    if (!read(reader.bytes(), body)) return false;
    command.body = std::move(body);
    return true;
  };
  bool ok = true;
  while (ok && reader.next()) {
    switch (reader.tag()) {
      case varint_tag(Field::plain_id):
        command.id = reader.u64();
        command.rule = TxnRule::unbounded;
        break;
      case bytes_tag(Field::header):
        ok = read_header(reader.bytes(), command);
        break;
      case bytes_tag(Field::put):
        ok = read_body(PutRequest{});
        break;
      case bytes_tag(Field::delete_range):
        ok = read_body(DeleteRangeRequest{});
        break;
      case bytes_tag(Field::txn):
        ok = read_body(TxnRequest{});
        break;
      case bytes_tag(Field::compaction):
        ok = read_body(CompactionRequest{});
        break;
      case bytes_tag(Field::lease_grant):
        ok = read_body(LeaseGrantRequest{});
        break;
      case bytes_tag(Field::lease_revoke):
        ok = read_body(LeaseRevokeRequest{});
        break;
      case bytes_tag(Field::alarm):
        ok = read_body(AlarmRequest{});
        break;
      case bytes_tag(Field::cluster_version_set):
        ok = read_body(ClusterVersion{});
        break;
      case bytes_tag(Field::cluster_member_attr_set):
        ok = read_body(MemberAttributes{});
        break;
      case bytes_tag(Field::state_hash_point):
        ok = read_body(StateHashPoint{});
        break;
      case bytes_tag(Field::lease_checkpoint):
        ok = read_body(LeaseCheckpoint{});
        break;
      case bytes_tag(Field::revision_raise):
        ok = read_body(RevisionRaise{});
        break;
      default:
        if (const auto method = auth_method_of(reader.tag())) ok = read_body(AuthRequest{*method});
    }
  }
  if (!ok || !reader.ok() || !has_body || command.id == 0) return std::nullopt;
  return command;
}

}  // namespace metastore::kv
