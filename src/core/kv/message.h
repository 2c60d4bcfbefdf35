// Encodes protobuf messages with one allocation and one copy. A function names the fields once. It runs twice: first to
// add up the sizes, then to write.
//
//   build_message([&](auto& out) {
//     out.varint(proto::Event::type, type);
//     out.message(proto::Event::kv, [&] { out.text(proto::KeyValue::key, key); });
//   });
#ifndef METASTORE_CORE_KV_MESSAGE_H_
#define METASTORE_CORE_KV_MESSAGE_H_

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <utility>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/kv/wire.h"

namespace metastore::kv {

/// The sizes of the messages within a message, each before those that it contains.
using InnerSizes = absl::InlinedVector<std::size_t, 8>;

/// A number, boolean, enumeration or id as a varint. Negative numbers have ten bytes, as in protobuf.
template <typename Value>
std::uint64_t to_varint(Value value) {
  if constexpr (requires { value.value(); }) {
    return static_cast<std::uint64_t>(value.value());
  } else {
    return static_cast<std::uint64_t>(value);
  }
}

// g++ believes that InlinedVector's destructor reads a capacity that was never set.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
class MessageSizer {
 public:
  /// A zero is not written.
  template <typename Value>
  void varint(std::uint32_t field, Value value) {
    size_ += varint_field_size(field, to_varint(value));
  }
  /// An empty string is not written.
  void text(std::uint32_t field, BytesView value) { size_ += bytes_field_size(field, value.size()); }
  /// An encoded message or one string of several, in two parts. It is written even if it is empty.
  void part(std::uint32_t field, BytesView head, BytesView tail = {}) {
    size_ += message_field_size(field, head.size() + tail.size());
  }
  void raw(BytesView bytes) { size_ += bytes.size(); }
  /// The tag and the length of an embedded message, whose `size` bytes follow later.
  void open(std::uint32_t field, std::size_t size) { size_ += message_field_size(field, size) - size; }
  /// An embedded message. `fields` writes its fields.
  template <typename Fields>
  void message(std::uint32_t field, const Fields& fields) {
    const std::size_t place = inner_.size();
    inner_.push_back(0);
    const std::size_t before = std::exchange(size_, 0);
    fields();
    inner_[place] = size_;
    size_ = before + message_field_size(field, size_);
  }
  /// Fields that take `size` bytes in all.
  template <typename Fields>
  void sized(std::size_t size, const Fields&) {
    size_ += size;
  }

  std::size_t size() const { return size_; }
  const InnerSizes& inner() const { return inner_; }

 private:
  std::size_t size_ = 0;
  InnerSizes inner_;
};
#pragma GCC diagnostic pop

/// Has the functions of MessageSizer.
class MessageWriter {
 public:
  MessageWriter(char* out, const InnerSizes& inner) : out_(out), inner_(inner.begin()) {}

  template <typename Value>
  void varint(std::uint32_t field, Value value) {
    out_.varint_field(field, to_varint(value));
  }
  void text(std::uint32_t field, BytesView value) { out_.bytes_field(field, value); }
  void part(std::uint32_t field, BytesView head, BytesView tail = {}) {
    out_.message_field(field, head.size() + tail.size());
    out_.raw(head);
    out_.raw(tail);
  }
  void raw(BytesView bytes) { out_.raw(bytes); }
  void open(std::uint32_t field, std::size_t size) { out_.message_field(field, size); }
  template <typename Fields>
  void message(std::uint32_t field, const Fields& fields) {
    out_.message_field(field, *inner_++);
    fields();
  }
  template <typename Fields>
  void sized(std::size_t, const Fields& fields) {
    fields();
  }

  const char* end() const { return out_.end(); }

 private:
  WireWriter out_;
  InnerSizes::const_iterator inner_;
};

template <typename Describe>
Bytes build_message(const Describe& describe) {
  MessageSizer sizer;
  describe(sizer);
  return Bytes::build(sizer.size(), [&](char* begin) {
    MessageWriter writer(begin, sizer.inner());
    describe(writer);
    ASSERT(writer.end() == begin + sizer.size());
  });
}

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_MESSAGE_H_
