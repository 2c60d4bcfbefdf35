// Reads protobuf messages with one call each: read_fields(message, field(proto::PutRequest::key, key), ...). A field is
// recognized by its number and by the wire type of its target; others are skipped. If a field occurs twice, the last
// one counts, as in protobuf. Reading allocates nothing.
#ifndef METASTORE_CORE_KV_FIELDS_H_
#define METASTORE_CORE_KV_FIELDS_H_

#include <concepts>
#include <cstdint>
#include <type_traits>

#include "core/base/bytes.h"
#include "core/kv/wire.h"

namespace metastore::kv {

/// Reads a varint as `Value`: a number, a boolean, an enumeration or an id.
template <typename Value>
struct VarintField {
  std::uint32_t number;
  Value& out;

  bool take(const WireReader& reader) const {
    if (reader.tag() != varint_tag(number)) return true;
    if constexpr (std::is_same_v<Value, bool>) {
      out = reader.boolean();
    } else if constexpr (std::is_enum_v<Value>) {
      out = static_cast<Value>(reader.i32());
    } else {
      out = Value(reader.u64());
    }
    return true;
  }
};

/// Reads bytes, as a view into the message or as a copy.
template <typename Value>
struct BytesField {
  std::uint32_t number;
  Value& out;

  bool take(const WireReader& reader) const {
    if (reader.tag() == bytes_tag(number)) out = reader.bytes();
    return true;
  }
};

/// Passes the bytes of an embedded message, repeated or not, to `read`, which returns whether they are valid.
template <typename Read>
struct PartField {
  std::uint32_t number;
  Read read;

  bool take(const WireReader& reader) const { return reader.tag() != bytes_tag(number) || read(reader.bytes()); }
};

template <typename Value>
auto field(std::uint32_t number, Value& out) {
  if constexpr (std::is_assignable_v<Value&, BytesView>) {
    return BytesField<Value>{number, out};
  } else {
    return VarintField<Value>{number, out};
  }
}
template <std::predicate<BytesView> Read>
PartField<Read> part(std::uint32_t number, Read read) {
  return {number, read};
}

/// Returns false if the message is damaged or a field is not valid.
template <typename... Fields>
bool read_fields(BytesView message, const Fields&... fields) {
  WireReader reader(message);
  while (reader.next()) {
    if (!(fields.take(reader) && ...)) return false;
  }
  return reader.ok();
}

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_FIELDS_H_
