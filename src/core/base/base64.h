// Base64 (RFC 4648), for bytes in JSON, password hashes and tokens. It is written in one form, and read in all usual
// ones.
#ifndef METASTORE_CORE_BASE_BASE64_H_
#define METASTORE_CORE_BASE_BASE64_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"

namespace metastore {

/// With the standard alphabet and padding.
std::string encode_base64(BytesView bytes);
/// The length of that text, for so many bytes.
constexpr std::uint64_t base64_size(std::uint64_t bytes) { return (bytes + 2) / 3 * 4; }
/// With the alphabet for URLs, and without padding.
std::string encode_base64_url(BytesView bytes);
/// Takes both alphabets, with or without padding. None if `text` is anything else.
std::optional<std::string> decode_base64(std::string_view text);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_BASE64_H_
