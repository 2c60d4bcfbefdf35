// An Encoder for the request path: it writes through a pointer, and keeps its memory.
#ifndef METASTORE_RECORDER_BUFFER_H_
#define METASTORE_RECORDER_BUFFER_H_

#include <string>

#include "core/base/bytes.h"

namespace metastore::recorder {

class Buffer {
 public:
  [[gnu::always_inline]] void u64(std::uint64_t value) {
    char* const begin = room(10);
    const std::size_t before = size_;
    char* at = begin;
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at = static_cast<char>(value);
    size_ = before + static_cast<std::size_t>(at + 1 - begin);
  }
  void i64(std::int64_t value) {
    u64((static_cast<std::uint64_t>(value) << 1) ^ static_cast<std::uint64_t>(value >> 63));
  }
  void bytes(BytesView value) {
    u64(value.size());
    size_ += value.copy(room(value.size()), value.size());
  }
  std::size_t size() const { return size_; }
  std::string take() {
    std::string taken = bytes_.substr(0, std::exchange(size_, 0));
    if (bytes_.size() > kept_bytes_max) std::string().swap(bytes_);
    return taken;
  }

 private:
  static constexpr std::size_t kept_bytes_max = 1 << 20;
  static constexpr std::size_t prefetched_bytes = 256;

  char* room(std::size_t size) {
    if (size_ + size + prefetched_bytes > bytes_.size()) [[unlikely]]
      bytes_.resize(2 * size_ + size + prefetched_bytes);
    // The buffer has left the cache since the last block.
    __builtin_prefetch(bytes_.data() + size_ + size + prefetched_bytes, 1);
    return bytes_.data() + size_;
  }

  std::string bytes_;
  std::size_t size_ = 0;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BUFFER_H_
