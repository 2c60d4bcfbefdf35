// Converts a response from protobuf to JSON, by the tables of schema.h and with the spelling of etcd's gateway: names
// as in the .proto files, 64-bit numbers in quotes, bytes in base64, enumerations by name, and no zeros. It can pause
// between any two fields and within a long value, so a large response never exists as one text.
#ifndef METASTORE_API_JSON_JSON_WRITER_H_
#define METASTORE_API_JSON_JSON_WRITER_H_

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "api/grpc/schema.h"
#include "core/base/bytes.h"
#include "core/kv/wire.h"

namespace metastore::api {

/// Writes one message. Requires: the message is valid, and the elements of a repeated field follow each other. Only the
/// header may occur twice (kv::with_member).
class JsonWriter {
 public:
  explicit JsonWriter(const MessageType& type) { levels_.push_back({.type = &type}); }

  /// Takes the next bytes of the message. They must stay valid until they are written.
  /// Requires: !has_input(). The bytes end between two fields, which may be those of an embedded message.
  void add(BytesView fields);
  bool has_input() const { return has_input_; }
  /// Appends to `out` until the input is used up, or `out` has reached `bytes_max`.
  void write(std::string& out, std::size_t bytes_max);
  /// Uses up the input, and returns how much write() would have appended. It encodes no long value.
  std::uint64_t skip();
  /// Ends the message. Requires: !has_input().
  void end(std::string& out) { close_level(out); }

 private:
  struct Level {
    const MessageType* type = nullptr;
    std::uint64_t end = 0;            ///< The position at which an embedded message ends.
    const FieldType* last = nullptr;  ///< The field that was written last.
  };

  void write_field(std::string& out);
  void write_value(std::string& out, std::size_t bytes_max);
  void close_level(std::string& out);

  absl::InlinedVector<Level, 4> levels_;  ///< The message, and the open ones within it.
  Bytes merged_;                          ///< The input, if its headers had to be merged.
  BytesView input_;
  BytesView value_;             ///< The rest of a field of bytes, whose text has begun.
  std::uint64_t position_ = 0;  ///< Of the input, in the message.
  bool has_input_ = false;
};

void append_json(std::string& out, const MessageType& type, BytesView message);

}  // namespace metastore::api

#endif  // METASTORE_API_JSON_JSON_WRITER_H_
