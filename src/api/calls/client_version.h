// The API version that a client reports (metadata "client-api-version"). It has a fixed size, so that a call carries it
// without an allocation. It is only counted.
#ifndef METASTORE_API_CALLS_CLIENT_VERSION_H_
#define METASTORE_API_CALLS_CLIENT_VERSION_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace metastore::api {

class ClientVersion {
 public:
  /// etcd's label for a client that reports none.
  ClientVersion() : text_{"unknown"}, size_(sizeof "unknown" - 1) {}
  /// Text that does not fit is not a version, and counts as "other".
  explicit ClientVersion(std::string_view text) {
    if (text.size() > text_.size()) text = "other";
    std::copy(text.begin(), text.end(), text_.begin());
    size_ = static_cast<std::uint8_t>(text.size());
  }
  std::string_view text() const { return {text_.data(), size_}; }
  bool operator==(const ClientVersion&) const = default;

 private:
  std::array<char, 23> text_{};
  std::uint8_t size_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_CLIENT_VERSION_H_
