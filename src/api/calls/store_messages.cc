#include "api/calls/store_messages.h"

#include <charconv>
#include <string_view>

#include "core/base/assert.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/mvcc/prefixes.h"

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

KeyValueView view_key_value(BytesView message) {
  KeyValueView view{.encoded = message};
  const bool is_valid = kv::read_fields(message, kv::field(1, view.key), kv::field(2, view.create_revision),
                                        kv::field(3, view.mod_revision), kv::field(5, view.value));
  ASSERT(is_valid);
  return view;
}

/// Its field in RequestOp.
std::uint32_t operation_field(kv::Method method) {
  if (method == kv::Method::range) return 1;
  if (method == kv::Method::put) return 2;
  if (method == kv::Method::delete_range) return 3;
  ASSERT(method == kv::Method::txn);
  return 4;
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
    out.text(1, keys.key);
    out.text(2, keys.end);
    out.varint(3, options.limit);
    out.varint(4, options.revision);
    out.varint(5, options.order);
    if (options.order != KeyOrder::by_key) out.varint(6, by_create_revision);
    out.varint(7, options.is_serializable);
    out.varint(8, options.is_keys_only);
    out.varint(13, options.create_revision_max);
  };
  return {kv::Method::range, kv::build_message(fields)};
}

StoreRequest put_request(BytesView key, BytesView value, std::optional<std::int64_t> lease, bool wants_previous) {
  const auto fields = [&](auto& out) {
    out.text(1, key);
    out.text(2, value);
    out.varint(3, lease.value_or(0));
    out.varint(4, wants_previous);
    out.varint(6, !lease.has_value());
  };
  return {kv::Method::put, kv::build_message(fields)};
}

StoreRequest delete_request(const Keys& keys) {
  const auto fields = [&](auto& out) {
    out.text(1, keys.key);
    out.text(2, keys.end);
  };
  return {kv::Method::delete_range, kv::build_message(fields)};
}

StoreRequest txn_request(const std::vector<Condition>& conditions, const std::vector<StoreRequest>& success,
                         const std::vector<StoreRequest>& failure) {
  const auto fields = [&](auto& out) {
    for (const Condition& condition : conditions) {
      out.message(1, [&] {
        out.varint(1, condition.is);
        out.varint(2, condition.of);
        out.text(3, condition.keys.key);
        out.varint(condition.of == Condition::Of::create_revision ? 5 : 6, condition.revision);
        out.text(64, condition.keys.end);
      });
    }
    for (const std::uint32_t branch : {2U, 3U}) {
      for (const StoreRequest& operation : branch == 2 ? success : failure) {
        out.message(branch, [&] { out.part(operation_field(operation.method), operation.message.view()); });
      }
    }
  };
  return {kv::Method::txn, kv::build_message(fields)};
}

StoreRequest watch_request(const Keys& keys, std::int64_t start_revision, bool wants_progress) {
  const auto fields = [&](auto& out) {
    out.message(1, [&] {
      out.text(1, keys.key);
      out.text(2, keys.end);
      out.varint(3, start_revision);
      out.varint(4, wants_progress);
    });
  };
  return {kv::Method::watch, kv::build_message(fields)};
}

StoreRequest grant_request(std::int64_t ttl_seconds) {
  return {kv::Method::lease_grant, kv::build_message([&](auto& out) { out.varint(1, ttl_seconds); })};
}

StoreRequest revoke_request(std::int64_t lease) {
  return {kv::Method::lease_revoke, kv::build_message([&](auto& out) { out.varint(1, lease); })};
}

StoreRequest authenticate_request(BytesView user, BytesView password) {
  const auto fields = [&](auto& out) {
    out.text(1, user);
    out.text(2, password);
  };
  return {kv::Method::authenticate, kv::build_message(fields)};
}

HeaderView header_of(BytesView response) {
  const auto header = field_of<BytesView>(response, 1);
  return {header, field_of<std::int64_t>(header, 3)};
}

std::vector<KeyValueView> kvs_of(BytesView response) {
  std::vector<KeyValueView> kvs;
  for (const BytesView kv : parts_of(response, 2)) kvs.push_back(view_key_value(kv));
  return kvs;
}

std::int64_t deleted_of(BytesView delete_response) { return field_of<std::int64_t>(delete_response, 2); }

std::int64_t lease_of(BytesView grant_response) { return field_of<std::int64_t>(grant_response, 2); }

std::uint64_t auth_revision_of(BytesView authenticate_response) {
  const auto digits = field_of<BytesView>(authenticate_response, 2);
  std::uint64_t revision = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), revision);
  return revision;
}

TxnView view_txn(BytesView response) {
  TxnView txn{.has_succeeded = field_of<bool>(response, 2)};
  for (const BytesView operation : parts_of(response, 3)) {
    kv::WireReader only_field(operation);
    if (only_field.next()) txn.responses.push_back(only_field.bytes());
  }
  return txn;
}

WatchView view_watch(BytesView response) {
  WatchView watch{.is_created = field_of<bool>(response, 3)};
  if (field_of<bool>(response, 4)) watch.error = cancellation(field_of<BytesView>(response, 6));
  for (const BytesView event : parts_of(response, 11)) {
    watch.events.push_back({field_of<bool>(event, 1), view_key_value(field_of<BytesView>(event, 2))});
  }
  return watch;
}

}  // namespace metastore::api
