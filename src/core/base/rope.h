// Bytes on their way to a socket. Short pieces are copied into one string. Long ones are shared, so that the system
// takes them from where they lie.
#ifndef METASTORE_CORE_BASE_ROPE_H_
#define METASTORE_CORE_BASE_ROPE_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "core/base/bytes.h"

namespace metastore {

class Rope {
 public:
  /// Shorter pieces are copied, because each part adds work to the system call.
  static constexpr std::size_t shared_bytes_min = 2'048;

  Rope() = default;
  Rope(std::string bytes) : copied_(std::move(bytes)) {}
  Rope(const char* text) : copied_(text) {}

  std::size_t size() const { return copied_.size() + shared_bytes_; }
  bool empty() const { return size() == 0; }
  bool has_shared_parts() const { return !shared_.empty(); }
  /// What is appended to this string is appended to the rope.
  std::string& tail() { return copied_; }
  /// Appends `size` bytes of `bytes`, from `offset` on.
  void append(const Bytes& bytes, std::size_t offset, std::size_t size) {
    if (size < shared_bytes_min) return static_cast<void>(copied_.append(bytes.view().substr(offset, size)));
    shared_.push_back({copied_.size(), bytes.slice(offset, size)});
    shared_bytes_ += size;
  }

  /// Calls `visit(BytesView)` for the parts in their order. None is empty.
  template <typename Visit>
  void each_part(Visit&& visit) const {
    std::size_t at = 0;
    for (const auto& [copied_before, bytes] : shared_) {
      if (copied_before > at) visit(BytesView(copied_).substr(at, copied_before - at));
      visit(bytes.view());
      at = copied_before;
    }
    if (at < copied_.size()) visit(BytesView(copied_).substr(at));
  }
  /// All bytes from `offset` on, in one string.
  std::string join(std::size_t offset = 0) &&;

 private:
  struct Shared {
    std::size_t copied_before;
    Bytes bytes;
  };

  std::string copied_;
  std::vector<Shared> shared_;
  std::size_t shared_bytes_ = 0;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_ROPE_H_
