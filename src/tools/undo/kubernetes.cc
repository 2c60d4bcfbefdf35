#include "tools/undo/kubernetes.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>

#include "core/kv/wire.h"

namespace metastore::tools::undo {
namespace {

using kv::bytes_tag;
using kv::varint_tag;

/// Before a runtime.Unknown, whose field 2 is the object.
constexpr BytesView protobuf_magic("k8s\0", 4);
constexpr std::uint32_t object_tag = bytes_tag(2);
constexpr std::uint32_t metadata_tag = bytes_tag(1);
constexpr std::uint32_t deletion_timestamp_tag = bytes_tag(9);
constexpr std::uint32_t spec_tag = bytes_tag(2);
constexpr std::uint32_t lease_duration_tag = varint_tag(2);
constexpr std::uint32_t renew_time_tag = bytes_tag(4);
constexpr std::uint32_t seconds_tag = varint_tag(1);

/// Follows the tags through nested messages. The result is at the last field.
std::optional<kv::WireReader> field_at(BytesView value, std::initializer_list<std::uint32_t> path) {
  if (!value.starts_with(protobuf_magic)) return std::nullopt;
  std::optional<kv::WireReader> reader;
  for (const std::uint32_t tag : path) {
    reader = kv::WireReader(reader ? reader->bytes() : value.substr(protobuf_magic.size()));
    do {
      if (!reader->next()) return std::nullopt;
    } while (reader->tag() != tag);
  }
  return reader;
}

/// Custom resources are stored as JSON.
DeletionMark mark_of_json(BytesView value) {
  if (!value.contains("\"apiVersion\"")) return DeletionMark::unreadable;
  if (!value.contains("\"deletionTimestamp\"")) return DeletionMark::absent;
  const nlohmann::json object = nlohmann::json::parse(value, nullptr, false);
  const auto metadata = object.find("metadata");
  if (metadata == object.end()) return DeletionMark::unreadable;
  const auto timestamp = metadata->find("deletionTimestamp");
  return timestamp == metadata->end() || timestamp->is_null() ? DeletionMark::absent : DeletionMark::present;
}

}  // namespace

std::optional<ObjectKey> object_key(BytesView root, BytesView key) {
  if (!key.starts_with(root)) return std::nullopt;
  std::size_t slash = key.find('/', root.size());
  if (slash == BytesView::npos) return std::nullopt;
  // Only a group has a dot. Services and endpoints are in services/specs and services/endpoints.
  const BytesView first = key.substr(root.size(), slash - root.size());
  if (first == "services" || first.contains('.')) slash = key.find('/', slash + 1);
  if (slash == BytesView::npos) return std::nullopt;
  const BytesView rest = key.substr(slash + 1);
  const bool has_namespace = first != "namespaces" && std::ranges::count(rest, '/') == 1;
  return ObjectKey{key.substr(0, slash + 1), has_namespace ? rest.substr(0, rest.find('/')) : BytesView()};
}

DeletionMark mark_of(BytesView value) {
  if (value.starts_with('{')) return mark_of_json(value);
  if (!field_at(value, {object_tag, metadata_tag})) return DeletionMark::unreadable;
  return field_at(value, {object_tag, metadata_tag, deletion_timestamp_tag}) ? DeletionMark::present
                                                                             : DeletionMark::absent;
}

BytesView encryption_key_of(BytesView value) {
  constexpr BytesView start = "k8s:enc:";
  if (!value.starts_with(start)) return {};
  std::size_t end = start.size() - 1;
  // The provider, its version, and the name.
  for (int part = 0; part < 3 && end != BytesView::npos; ++part) end = value.find(':', end + 1);
  return end == BytesView::npos ? BytesView() : value.substr(0, end);
}

bool is_held_lease(BytesView value, WallTime now) {
  const auto duration = field_at(value, {object_tag, spec_tag, lease_duration_tag});
  const auto renewed = field_at(value, {object_tag, spec_tag, renew_time_tag, seconds_tag});
  const std::int64_t seconds = now.unix_nanoseconds / 1'000'000'000;
  return duration && renewed && renewed->i64() > seconds - duration->i32() &&
         renewed->i64() < seconds + duration->i32();
}

}  // namespace metastore::tools::undo
