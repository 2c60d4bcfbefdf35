#include "api/json/json_writer.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "core/base/assert.h"
#include "core/base/base64.h"
#include "core/base/encoder.h"
#include "core/base/text.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::api {
namespace {

/// `response` with its headers merged into one. Empty if it has at most one.
Bytes merge_headers(BytesView response) {
  constexpr std::uint32_t header_tag = kv::bytes_tag(proto::RangeResponse::header);
  int headers = 0;
  for (kv::WireReader field(response); field.next();) headers += field.tag() == header_tag ? 1 : 0;
  if (headers < 2) return {};
  std::map<std::uint32_t, std::uint64_t> numbers;
  for (kv::WireReader field(response); field.next();) {
    if (field.tag() != header_tag) continue;
    for (kv::WireReader inner(field.bytes()); inner.next();) numbers[inner.tag() >> 3] = inner.u64();
  }
  return kv::build_message([&](auto& out) {
    out.message(proto::RangeResponse::header, [&] {
      for (const auto& [number, value] : numbers) out.varint(number, value);
    });
    for (kv::WireReader field(response); field.next();) {
      const std::uint32_t number = field.tag() >> 3;
      if (field.tag() == kv::varint_tag(number)) out.varint(number, field.u64());
      if (field.tag() == kv::bytes_tag(number) && number != proto::RangeResponse::header)
        out.part(number, field.bytes());
    }
  });
}

void append_in_quotes(std::string& out, std::string_view text) { ((out += '"') += text) += '"'; }

void append_scalar(std::string& out, const FieldType& field, const kv::WireReader& value) {
  switch (field.kind) {
    case FieldKind::int64:
      return append_in_quotes(out, std::to_string(value.i64()));
    case FieldKind::uint64:
      return append_in_quotes(out, std::to_string(value.u64()));
    case FieldKind::uint32:
      out += std::to_string(value.u64());
      return;
    case FieldKind::boolean:
      out += value.boolean() ? "true" : "false";
      return;
    case FieldKind::string:
      return append_json_string(out, value.bytes());
    case FieldKind::bytes:
      return append_in_quotes(out, encode_base64(value.bytes()));
    case FieldKind::enumeration:
      for (const EnumValue& known : field.values) {
        if (known.number == value.i32()) return append_in_quotes(out, known.name);
      }
      out += std::to_string(value.i32());
      return;
    case FieldKind::message:
      break;
  }
  UNREACHABLE();
}

}  // namespace

void JsonWriter::add(BytesView fields) {
  ASSERT(!has_input_);
  const MessageType& type = *levels_.front().type;
  const bool has_header = position_ == 0 && !type.fields.empty() && type.fields.front().name == "header";
  merged_ = has_header ? merge_headers(fields) : Bytes();
  input_ = merged_.empty() ? fields : merged_.view();
  has_input_ = true;
}

void JsonWriter::write(std::string& out, std::size_t bytes_max) {
  while (has_input_ && out.size() < bytes_max) {
    if (!value_.empty()) {
      write_value(out, bytes_max);
    } else if (levels_.size() > 1 && levels_.back().end == position_) {
      close_level(out);
    } else if (input_.empty()) {
      has_input_ = false;
    } else {
      write_field(out);
    }
  }
}

void JsonWriter::write_value(std::string& out, std::size_t bytes_max) {
  // Base64 pads only after a multiple of three bytes.
  const BytesView piece = value_.substr(0, ((bytes_max - out.size()) / 4 + 1) * 3);
  value_.remove_prefix(piece.size());
  out += encode_base64(piece);
  if (value_.empty()) out += '"';
}

std::uint64_t JsonWriter::skip() {
  std::uint64_t bytes = 0;
  for (std::string text; has_input_; text.clear()) {
    write(text, 1);
    bytes += text.size() + (value_.empty() ? 0 : base64_size(value_.size()) + 1);
    value_ = {};
  }
  return bytes;
}

void JsonWriter::write_field(std::string& out) {
  Level& level = levels_.back();
  Decoder head(input_);
  const std::uint64_t tag = head.u64();
  const std::uint64_t value_or_length = head.u64();
  const auto found = std::find_if(level.type->fields.begin(), level.type->fields.end(),
                                  [&](const FieldType& one) { return one.number == tag >> 3; });
  // The contents of a message are the next fields, and may come with later input.
  std::size_t size = varint_size(tag) + varint_size(value_or_length);
  kv::WireReader value(input_);
  if (found == level.type->fields.end() || found->kind != FieldKind::message) {
    ASSERT(value.next());
    if (tag % 8 != 0) size = static_cast<std::size_t>(value.bytes().end() - input_.begin());
  }
  input_.remove_prefix(size);
  position_ += size;
  // A leader of a later version may have added a field.
  if (found == level.type->fields.end()) return;
  const FieldType& field = *found;
  if (!field.keeps_zero() && value_or_length == 0) return;
  if (level.last == &field && field.is_repeated) {
    out += ',';
  } else {
    out += level.last == nullptr ? "{" : level.last->is_repeated ? "]," : ",";
    append_in_quotes(out, field.name);
    out += field.is_repeated ? ":[" : ":";
  }
  level.last = &field;
  if (field.kind == FieldKind::bytes && !value.bytes().empty()) {
    out += '"';
    value_ = value.bytes();
    return;
  }
  if (field.kind != FieldKind::message) return append_scalar(out, field, value);
  levels_.push_back({.type = field.message, .end = position_ + value_or_length});
}

void JsonWriter::close_level(std::string& out) {
  const FieldType* last = levels_.back().last;
  out += last == nullptr ? "{}" : last->is_repeated ? "]}" : "}";
  levels_.pop_back();
}

void append_json(std::string& out, const MessageType& type, BytesView message) {
  JsonWriter writer(type);
  writer.add(message);
  writer.write(out, std::string::npos);
  writer.end(out);
}

}  // namespace metastore::api
