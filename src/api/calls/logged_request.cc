#include "api/calls/logged_request.h"

#include <algorithm>
#include <map>

#include "api/grpc/rpc.h"
#include "core/base/text.h"
#include "core/kv/message.h"

namespace metastore::api {
namespace {

constexpr std::size_t logged_key_bytes_max = 256;
/// A slice costs no allocation, but keeps the whole request in memory.
constexpr std::size_t sliced_bytes_max = 2'048;

bool has_range(kv::Method method) {
  return method == kv::Method::range || method == kv::Method::range_stream || method == kv::Method::delete_range;
}

/// One byte more than is logged, which shows that the key is longer.
BytesView shortened(BytesView key) { return key.substr(0, logged_key_bytes_max + 1); }

std::string quoted_key(BytesView key) {
  std::string text = "\"";
  for (const char byte : to_notation(key.substr(0, logged_key_bytes_max)))
    text += byte == '"' ? backslash_escape(byte) : std::string{byte};
  return text + (key.size() > logged_key_bytes_max ? "\"..." : "\"");
}

struct Given {
  const FieldType* field;
  kv::WireReader value;
};

/// By their numbers. The last value of a field counts, as in protobuf.
std::map<std::uint32_t, Given> fields_of(kv::Method method, BytesView request) {
  const std::span<const FieldType> known = rpc_type(method).request.fields;
  std::map<std::uint32_t, Given> fields;
  for (kv::WireReader reader(request); reader.next();) {
    const auto field = std::ranges::find(known, reader.tag(), [](const FieldType& one) {
      return one.has_length() ? kv::bytes_tag(one.number) : kv::varint_tag(one.number);
    });
    if (field != known.end()) fields.insert_or_assign(field->number, Given{&*field, reader});
  }
  return fields;
}

std::string value_text(const Given& given) {
  const FieldType& field = *given.field;
  if (field.has_length()) return quoted_key(given.value.bytes());
  if (field.kind == FieldKind::boolean) return given.value.boolean() ? "true" : "false";
  const auto named = std::ranges::find(field.values, given.value.i32(), &EnumValue::number);
  return named != field.values.end() ? std::string(named->name) : std::to_string(given.value.i64());
}

}  // namespace

Bytes part_to_log(kv::Method method, const Bytes& request, BytesView first_key) {
  const bool is_short = request.size() <= sliced_bytes_max;
  if (has_range(method)) {
    if (is_short) return request;
    const std::map<std::uint32_t, Given> fields = fields_of(method, request.view());
    return kv::build_message([&](auto& out) {
      for (const auto& [number, given] : fields) {
        given.field->has_length() ? out.text(number, shortened(given.value.bytes()))
                                  : out.varint(number, given.value.u64());
      }
    });
  }
  const BytesView key = shortened(first_key);
  if (key.empty() || !is_short) return Bytes::copy_of(key);
  return request.slice(static_cast<std::size_t>(key.data() - request.data()), key.size());
}

std::string request_content(kv::Method method, BytesView part) {
  if (!has_range(method)) return part.empty() ? "" : "key:" + quoted_key(part);
  std::string text;
  for (const auto& [number, given] : fields_of(method, part))
    text += (text.empty() ? "" : " ") + std::string(given.field->name) + ":" + value_text(given);
  return text;
}

}  // namespace metastore::api
