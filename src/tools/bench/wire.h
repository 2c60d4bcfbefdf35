// Just enough protobuf for a load generator: it writes and reads fields, and knows no message types.
#ifndef METASTORE_TOOLS_BENCH_WIRE_H_
#define METASTORE_TOOLS_BENCH_WIRE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/encoder.h"

namespace metastore::bench {

inline void append_bytes(std::string& out, std::string_view bytes) {
  out.resize(out.size() + bytes.size());
  copy_bytes(out.data() + out.size() - bytes.size(), bytes);
}

/// `bytes` are big-endian.
inline std::size_t number_of(std::string_view bytes) {
  std::size_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

/// Visits the gRPC messages that `bytes` complete. Only a message that arrives in parts is copied, into `unfinished`.
template <typename Visit>
void each_message(std::string& unfinished, std::string_view bytes, const Visit& visit) {
  constexpr std::size_t prefix_bytes = 5;
  const auto size_of = [](std::string_view start) {
    return prefix_bytes + (start.size() < prefix_bytes ? 0 : number_of(start.substr(1, 4)));
  };
  while (!bytes.empty()) {
    std::string_view message = bytes.substr(0, size_of(unfinished.empty() ? bytes : unfinished) - unfinished.size());
    bytes.remove_prefix(message.size());
    if (!unfinished.empty() || message.size() < size_of(message)) message = unfinished.append(message);
    if (message.size() < size_of(message)) continue;
    visit(message.substr(prefix_bytes));
    unfinished.clear();
  }
}

inline std::string number_field(int number, std::uint64_t value) {
  std::string bytes;
  append_varint(bytes, static_cast<std::uint64_t>(number) << 3);
  append_varint(bytes, value);
  return bytes;
}

/// What precedes the bytes of a field.
inline std::string field_head(int number, std::size_t size) {
  std::string bytes;
  append_varint(bytes, static_cast<std::uint64_t>(number) << 3 | 2);
  append_varint(bytes, size);
  return bytes;
}

inline std::string bytes_field(int number, std::string_view value) {
  std::string bytes = field_head(number, value.size());
  append_bytes(bytes, value);
  return bytes;
}

/// Reads a varint from the front of `in`. A simple loop, because the client counts a million events a second.
inline std::uint64_t take_varint(std::string_view& in) {
  std::uint64_t value = 0;
  for (int shift = 0; !in.empty() && shift < 64; shift += 7) {
    const auto byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  return value;
}

struct Field {
  int number;
  std::uint64_t value;     ///< 0 for bytes.
  std::string_view bytes;  ///< Empty for a varint.
};

inline Field take_field(std::string_view& message) {
  const std::uint64_t tag = take_varint(message);
  const std::uint64_t value = take_varint(message);
  const bool is_bytes = (tag & 7) == 2;
  const std::string_view bytes = message.substr(0, is_bytes ? value : 0);
  message.remove_prefix(bytes.size());
  return {static_cast<int>(tag >> 3), is_bytes ? 0 : value, bytes};
}

/// Calls visit(number, value, bytes) for each field.
template <typename Visit>
void each_field(std::string_view message, Visit visit) {
  while (!message.empty()) {
    const Field field = take_field(message);
    visit(field.number, field.value, field.bytes);
  }
}

inline std::uint64_t number_in(std::string_view message, int wanted) {
  std::uint64_t found = 0;
  each_field(message, [&](int number, std::uint64_t value, std::string_view) {
    if (number == wanted) found = value;
  });
  return found;
}

inline std::string_view bytes_in(std::string_view message, int wanted) {
  std::string_view found;
  each_field(message, [&](int number, std::uint64_t, std::string_view bytes) {
    if (number == wanted) found = bytes;
  });
  return found;
}

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_WIRE_H_
