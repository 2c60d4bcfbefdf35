// An Encoder for the request path: it writes through a pointer, and hands over its bytes without a copy.
#ifndef METASTORE_RECORDER_BUFFER_H_
#define METASTORE_RECORDER_BUFFER_H_

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/bytes.h"

namespace metastore::recorder {

class Buffer {
 public:
  Buffer() = default;
  Buffer(const Buffer&) = delete;
  Buffer& operator=(const Buffer&) = delete;

  [[gnu::always_inline]] void u64(std::uint64_t value) {
    char* at = room(10);
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at = static_cast<char>(value);
    at_ = at + 1;
  }
  [[gnu::always_inline]] void i64(std::int64_t value) {
    u64((static_cast<std::uint64_t>(value) << 1) ^ static_cast<std::uint64_t>(value >> 63));
  }
  void bytes(BytesView value) {
    u64(value.size());
    at_ = std::copy(value.begin(), value.end(), room(value.size()));
  }
  std::size_t size() const { return static_cast<std::size_t>(at_ - bytes_.data()); }
  std::string take() {
    bytes_.resize(size());
    std::string taken = std::exchange(bytes_, {});
    // The next block is probably as large.
    bytes_.reserve(std::min(taken.size() + taken.size() / 2, reserved_bytes_max));
    at_ = end_ = bytes_.data();
    return taken;
  }

 private:
  static constexpr std::size_t reserved_bytes_max = 2 << 20;
  /// Clearing so many bytes brings them into the cache just before they are used.
  static constexpr std::size_t step_bytes = 2'048;

  [[gnu::always_inline]] char* room(std::size_t more) {
    if (static_cast<std::size_t>(end_ - at_) < more) [[unlikely]]
      grow(more);
    return at_;
  }
  [[gnu::noinline]] void grow(std::size_t more) {
    const std::size_t used = size();
    bytes_.resize(used + more + step_bytes);
    at_ = bytes_.data() + used;
    end_ = bytes_.data() + bytes_.size();
  }

  std::string bytes_;
  char* at_ = bytes_.data();
  char* end_ = at_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BUFFER_H_
