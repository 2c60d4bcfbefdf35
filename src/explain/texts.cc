#include "explain/texts.h"

#include <algorithm>
#include <map>

#include "api/grpc/rpc.h"
#include "core/base/overloaded.h"
#include "core/base/text.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"

namespace metastore::explain {
namespace {

std::string value_text(const api::FieldType& field, const kv::WireReader& reader, Extent extent) {
  if (field.name == "hashedPassword") return "(hidden)";
  if (field.name == "value") return shown(reader.bytes(), extent.value_bytes);
  if (field.has_length()) return shown(reader.bytes());
  for (const api::EnumValue& value : field.values) {
    if (value.number == reader.i32()) return std::string(value.name);
  }
  if (field.kind == api::FieldKind::boolean) return reader.boolean() ? "true" : "false";
  if (field.name == "lease" || field.name.ends_with("ID")) return hexadecimal(reader.u64());
  return field.kind == api::FieldKind::uint64 ? std::to_string(reader.u64()) : std::to_string(reader.i64());
}

std::string fields_text(const api::MessageType& type, BytesView message, Extent extent, int depth) {
  constexpr int depth_max = 16;
  if (depth == depth_max) return "...";
  std::string text;
  const auto add = [&text](const std::string& word) { text += (text.empty() ? "" : " ") + word; };
  std::map<std::string_view, std::size_t> counts;
  kv::WireReader reader(message);
  while (reader.next()) {
    const auto field = std::ranges::find(type.fields, reader.tag() >> 3, &api::FieldType::number);
    const bool has_length = reader.tag() == kv::bytes_tag(reader.tag() >> 3);
    if (field == type.fields.end() || (field->has_length() && !has_length)) continue;
    if (++counts[field->name] > extent.items) continue;
    const std::string name(field->name);
    std::int64_t revision = 0;
    if (name == "header") {
      // Its other fields are the same in each response.
      if (depth == 0 && kv::read_fields(reader.bytes(), kv::field(proto::ResponseHeader::revision, revision)) &&
          revision != 0)
        add("revision=" + std::to_string(revision));
    } else if (field->kind == api::FieldKind::message) {
      add(name + "={" + fields_text(*field->message, reader.bytes(), extent, depth + 1) + "}");
    } else {
      // A packed list of numbers shows as its bytes.
      add(name + "=" +
          (has_length && !field->has_length() ? shown(reader.bytes()) : value_text(*field, reader, extent)));
    }
  }
  for (const auto& [name, count] : counts) {
    if (count > extent.items) add("(" + std::to_string(count - extent.items) + " more " + std::string(name) + ")");
  }
  if (!reader.ok()) add("(damaged)");
  return text;
}

}  // namespace

std::string visible(BytesView bytes) {
  std::string text;
  while (!bytes.empty()) {
    const Character character = first_character(bytes);
    for (const char byte : bytes.substr(0, character.size))
      text += character.is_visible() ? std::string(1, byte) : backslash_escape(byte);
    bytes.remove_prefix(character.size);
  }
  return text;
}

std::string shown(BytesView bytes, std::size_t bytes_max) {
  std::string text;
  for (const char byte : bytes.substr(0, bytes_max)) {
    if (byte == '"' || byte == '\\') text += '\\';
    text += byte;
  }
  text = visible(text);
  if (bytes.size() > bytes_max) return '"' + text + "\"...(" + count_text(bytes.size(), "byte") + ")";
  return text.empty() || text.find_first_of(" \\{}") != std::string::npos ? '"' + text + '"' : text;
}

std::string wall_text(WallTime time) {
  std::string text;
  append_time(text, time);
  return text;
}

std::string span_text(Duration duration) {
  if (duration < Duration()) return "-" + span_text(Duration() - duration);
  const auto us = static_cast<std::uint64_t>(duration.microseconds());
  if (us < 1'000) return std::to_string(us) + "us";
  if (us < 1'000'000) return std::to_string(us / 1'000) + "." + decimal(us / 100 % 10, 1) + "ms";
  return std::to_string(us / 1'000'000) + "." + decimal(us / 10'000 % 100, 2) + "s";
}

std::string count_text(std::uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

std::string lease_text(std::int64_t id) { return hexadecimal(static_cast<std::uint64_t>(id), 16); }

std::string range_text(BytesView key, BytesView end) {
  const mvcc::KeyRange range{key, end};
  if (range.is_single()) return "key " + shown(key);
  if (range.is_open()) return key <= mvcc::KeyRange::all().key ? "all keys" : "keys from " + shown(key);
  const bool is_prefix = key.size() == end.size() && key.starts_with(end.substr(0, end.size() - 1)) &&
                         static_cast<char>(key.back() + 1) == end.back();
  return is_prefix ? "prefix " + shown(key) : "keys from " + shown(key) + " to " + shown(end);
}

std::string client_text(std::string_view user, const auth::Caller& caller) {
  if (caller.kind == auth::Caller::Kind::member) return "the member itself";
  const BytesView known = caller.address.view();
  const std::string address = known.empty() ? "an unknown address" : visible(known);
  return user.empty() ? address : shown(user) + " at " + address;
}

std::string watch_text(const Dialogue::Call& call, const Dialogue::Watch& watch) {
  const std::string name = call.is_lock_step() ? "the Lock or Election service's watcher"
                           : !watch.is_created
                               ? "a watcher"
                               : "watcher " + std::to_string(call.id.value()) + "." + std::to_string(watch.id);
  return name + " (" + range_text(watch.request.range().key, watch.request.range_end) + ") of " + client_text(call);
}

std::string request_text(kv::Method method, BytesView message, Extent extent) {
  const std::string fields = fields_text(api::rpc_type(method).request, message, extent, 0);
  return std::string(kv::name(method)) + (fields.empty() ? "" : " ") + fields;
}

std::string response_text(const Dialogue::Line& line, Extent extent) {
  if (line.error) return "error: " + std::string(text(*line.error));
  // The bytes of a backup mean nothing to a reader.
  if (line.call->method == kv::Method::snapshot) return count_text(line.message.size(), "byte");
  const std::string fields = fields_text(api::rpc_type(line.call->method).response, line.message.view(), extent, 0);
  return fields.empty() ? "ok" : fields;
}

std::string line_text(const LogLine& line) {
  const Overloaded value_text{[](const std::string& text) { return text; },
                              [](auto number) { return std::to_string(number); }};
  std::string text(line.message);
  for (const LogField& field : line.fields) text += " " + std::string(field.key) + "=" + visit(value_text, field.value);
  return visible(text);
}

}  // namespace metastore::explain
