// The messages and RPCs of src/core/proto as constant tables, for the conversion to and from JSON. The build generates
// them from protoc's descriptors (schema_tables.py), so no message is described a second time.
#ifndef METASTORE_API_GRPC_SCHEMA_H_
#define METASTORE_API_GRPC_SCHEMA_H_

#include <cstdint>
#include <span>
#include <string_view>

namespace metastore::api {

enum class FieldKind : std::uint8_t { int64, uint64, uint32, boolean, string, bytes, enumeration, message };

struct EnumValue {
  std::string_view name;
  std::int32_t number = 0;
};

struct MessageType;

struct FieldType {
  std::uint32_t number = 0;
  std::string_view name;       ///< As in the .proto file.
  std::string_view json_name;  ///< In lowerCamelCase.
  FieldKind kind = FieldKind::int64;
  bool is_repeated = false;
  std::uint8_t oneof = 0;                  ///< Which oneof of its message it belongs to, counted from 1. 0: none.
  const MessageType* message = nullptr;    ///< Of a message field.
  std::span<const EnumValue> values = {};  ///< Of an enumeration.

  /// Other fields are left out if they are zero or empty.
  bool keeps_zero() const { return is_repeated || oneof != 0 || kind == FieldKind::message; }
  bool has_length() const {
    return kind == FieldKind::string || kind == FieldKind::bytes || kind == FieldKind::message;
  }
};

struct MessageType {
  std::span<const FieldType> fields;
};

struct RpcType {
  std::string_view path;  ///< "/etcdserverpb.KV/Put".
  const MessageType& request;
  const MessageType& response;
  bool streams_requests = false;
  bool streams_responses = false;
};

/// Every RPC that etcd serves on its client port.
std::span<const RpcType> rpc_types();

/// A key with its value and revisions. Each message has such a table.
extern const MessageType mvccpb_KeyValue;

}  // namespace metastore::api

#endif  // METASTORE_API_GRPC_SCHEMA_H_
