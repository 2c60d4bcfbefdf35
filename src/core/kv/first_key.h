// The first key of a request, without decoding the rest. The request need not be valid, and no result may depend on
// this key: it serves the accounting and the processor's cache.
#ifndef METASTORE_CORE_KV_FIRST_KEY_H_
#define METASTORE_CORE_KV_FIRST_KEY_H_

#include "core/base/bytes.h"
#include "core/kv/method.h"
#include "core/kv/wire.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {

inline BytesView first_field(BytesView message, std::uint32_t number) {
  // Nearly always it comes first, and is short.
  const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(message[at]); };
  if (message.size() >= 2 && byte(0) == bytes_tag(number) && byte(1) < 0x80) return message.substr(2, byte(1));
  for (WireReader reader(message); reader.next();) {
    if (reader.tag() == bytes_tag(number)) return reader.bytes();
  }
  return {};
}

/// Whether the requests of the method have keys.
constexpr bool has_keys(Method method) { return method <= Method::txn; }
/// Empty if it has none.   Requires: has_keys(method).
inline BytesView first_key(Method method, BytesView request) {
  if (method != Method::txn) return first_field(request, proto::RangeRequest::key);
  WireReader txn(request);
  if (!txn.next()) return {};
  if (txn.tag() == bytes_tag(proto::TxnRequest::compare)) return first_field(txn.bytes(), proto::Compare::key);
  // An operation has one field: a range, a put, a delete, or a txn, which is not searched.
  WireReader operation(txn.bytes());
  return operation.next() && operation.tag() != bytes_tag(proto::RequestOp::request_txn)
             ? first_field(operation.bytes(), proto::RangeRequest::key)
             : BytesView();
}

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_FIRST_KEY_H_
