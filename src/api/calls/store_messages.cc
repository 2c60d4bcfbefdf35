#include "api/calls/store_messages.h"

#include <string_view>

#include "core/base/assert.h"
#include "core/base/integer.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/mvcc/prefixes.h"
#include "core/proto/field_numbers.h"

namespace metastore::api {
namespace {

template <typename Value>
Value field_of(BytesView message, std::uint32_t number) {
  Value value{};
  const bool is_valid = kv::read_fields(message, kv::field(number, value));
  ASSERT(is_valid);
  return value;
}

std::vector<BytesView> parts_of(BytesView message, std::uint32_t number) {
  std::vector<BytesView> parts;
  for (kv::WireReader field(message); field.next();) {
    if (field.tag() == kv::bytes_tag(number)) parts.push_back(field.bytes());
  }
  return parts;
}

/// Its field in RequestOp.
std::uint32_t operation_field(kv::Method method) {
  if (method == kv::Method::range) return proto::RequestOp::request_range;
  if (method == kv::Method::put) return proto::RequestOp::request_put;
  if (method == kv::Method::delete_range) return proto::RequestOp::request_delete_range;
  ASSERT(method == kv::Method::txn);
  return proto::RequestOp::request_txn;
}

/// A watch reports its error only as text.
ErrorCode cancellation(std::string_view reason) {
  if (reason.empty()) return ErrorCode::compacted;
  for (const ErrorCode error : {ErrorCode::compacted, ErrorCode::permission_denied, ErrorCode::user_empty,
                                ErrorCode::invalid_auth_token, ErrorCode::auth_old_revision}) {
    if (reason.ends_with(text(error))) return error;
  }
  // The only other reason for a well-formed watch is the limit of watchers.
  return ErrorCode::too_many_requests;
}

}  // namespace

Keys with_prefix(BytesView prefix) {
  const std::string unbounded(1, '\0');
  const std::string end = mvcc::key_behind(prefix);
  if (end.empty()) return {prefix.empty() ? unbounded : std::string(prefix), unbounded};
  return {std::string(prefix), end};
}

StoreRequest range_request(const Keys& keys, const RangeOptions& options) {
  constexpr int by_create_revision = 2;
  const auto fields = [&](auto& out) {
    out.text(proto::RangeRequest::key, keys.key);
    out.text(proto::RangeRequest::range_end, keys.end);
    out.varint(proto::RangeRequest::limit, options.limit);
    out.varint(proto::RangeRequest::revision, options.revision);
    out.varint(proto::RangeRequest::sort_order, options.order);
    if (options.order != KeyOrder::by_key) out.varint(proto::RangeRequest::sort_target, by_create_revision);
    out.varint(proto::RangeRequest::serializable, options.is_serializable);
    out.varint(proto::RangeRequest::keys_only, options.is_keys_only);
    out.varint(proto::RangeRequest::max_create_revision, options.create_revision_max);
  };
  return {kv::Method::range, kv::build_message(fields)};
}

StoreRequest put_request(BytesView key, std::optional<BytesView> value, std::optional<std::int64_t> lease,
                         bool wants_previous) {
  const auto fields = [&](auto& out) {
    out.text(proto::PutRequest::key, key);
    out.text(proto::PutRequest::value, value.value_or(""));
    out.varint(proto::PutRequest::lease, lease.value_or(0));
    out.varint(proto::PutRequest::prev_kv, wants_previous);
    out.varint(proto::PutRequest::ignore_value, !value.has_value());
    out.varint(proto::PutRequest::ignore_lease, !lease.has_value());
  };
  return {kv::Method::put, kv::build_message(fields)};
}

StoreRequest delete_request(const Keys& keys) {
  const auto fields = [&](auto& out) {
    out.text(proto::DeleteRangeRequest::key, keys.key);
    out.text(proto::DeleteRangeRequest::range_end, keys.end);
  };
  return {kv::Method::delete_range, kv::build_message(fields)};
}

StoreRequest txn_request(const std::vector<Condition>& conditions, const std::vector<StoreRequest>& success,
                         const std::vector<StoreRequest>& failure) {
  const auto fields = [&](auto& out) {
    for (const Condition& condition : conditions) {
      out.message(proto::TxnRequest::compare, [&] {
        out.varint(proto::Compare::result, condition.is);
        out.varint(proto::Compare::target, condition.of);
        out.text(proto::Compare::key, condition.keys.key);
        out.varint(condition.of == Condition::Of::create_revision ? proto::Compare::create_revision
                                                                  : proto::Compare::mod_revision,
                   condition.revision);
        out.text(proto::Compare::range_end, condition.keys.end);
      });
    }
    for (const std::uint32_t branch : {proto::TxnRequest::success, proto::TxnRequest::failure}) {
      for (const StoreRequest& operation : branch == proto::TxnRequest::success ? success : failure) {
        out.message(branch, [&] { out.part(operation_field(operation.method), operation.message.view()); });
      }
    }
  };
  return {kv::Method::txn, kv::build_message(fields)};
}

StoreRequest watch_request(const Keys& keys, std::int64_t start_revision, bool wants_progress) {
  const auto fields = [&](auto& out) {
    out.message(proto::WatchRequest::create_request, [&] {
      out.text(proto::WatchCreateRequest::key, keys.key);
      out.text(proto::WatchCreateRequest::range_end, keys.end);
      out.varint(proto::WatchCreateRequest::start_revision, start_revision);
      out.varint(proto::WatchCreateRequest::progress_notify, wants_progress);
    });
  };
  return {kv::Method::watch, kv::build_message(fields)};
}

StoreRequest grant_request(std::int64_t ttl_seconds) {
  return {kv::Method::lease_grant,
          kv::build_message([&](auto& out) { out.varint(proto::LeaseGrantRequest::TTL, ttl_seconds); })};
}

StoreRequest revoke_request(std::int64_t lease) {
  return {kv::Method::lease_revoke,
          kv::build_message([&](auto& out) { out.varint(proto::LeaseRevokeRequest::ID, lease); })};
}

StoreRequest authenticate_request(BytesView user, BytesView password) {
  const auto fields = [&](auto& out) {
    out.text(proto::AuthenticateRequest::name, user);
    out.text(proto::AuthenticateRequest::password, password);
  };
  return {kv::Method::authenticate, kv::build_message(fields)};
}

HeaderView header_of(BytesView response) {
  const auto header = field_of<BytesView>(response, proto::RangeResponse::header);
  return {header, field_of<std::int64_t>(header, proto::ResponseHeader::revision)};
}

KeyValueView view_key_value(BytesView message) {
  using F = proto::KeyValue;
  KeyValueView view{.encoded = message};
  const bool is_valid =
      kv::read_fields(message, kv::field(F::key, view.key), kv::field(F::create_revision, view.create_revision),
                      kv::field(F::mod_revision, view.mod_revision), kv::field(F::value, view.value));
  ASSERT(is_valid);
  return view;
}

std::vector<KeyValueView> kvs_of(BytesView response) {
  std::vector<KeyValueView> kvs;
  for (const BytesView kv : parts_of(response, proto::RangeResponse::kvs)) kvs.push_back(view_key_value(kv));
  return kvs;
}

std::int64_t deleted_of(BytesView delete_response) {
  return field_of<std::int64_t>(delete_response, proto::DeleteRangeResponse::deleted);
}

std::int64_t lease_of(BytesView grant_response) {
  return field_of<std::int64_t>(grant_response, proto::LeaseGrantResponse::ID);
}

std::uint64_t auth_revision_of(BytesView authenticate_response) {
  return to_integer<std::uint64_t>(field_of<BytesView>(authenticate_response, proto::AuthenticateResponse::token))
      .value_or(0);
}

TxnView view_txn(BytesView response) {
  TxnView txn{.has_succeeded = field_of<bool>(response, proto::TxnResponse::succeeded)};
  for (const BytesView operation : parts_of(response, proto::TxnResponse::responses)) {
    kv::WireReader only_field(operation);
    if (only_field.next()) txn.responses.push_back(only_field.bytes());
  }
  return txn;
}

WatchView view_watch(BytesView response) {
  using F = proto::WatchResponse;
  WatchView watch{.is_created = field_of<bool>(response, F::created)};
  if (field_of<bool>(response, F::canceled))
    watch.error = cancellation(field_of<BytesView>(response, F::cancel_reason));
  for (const BytesView event : parts_of(response, F::events)) {
    watch.events.push_back(
        {field_of<bool>(event, proto::Event::type), view_key_value(field_of<BytesView>(event, proto::Event::kv))});
  }
  return watch;
}

}  // namespace metastore::api
