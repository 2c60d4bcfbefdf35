// The layout of a bbolt file, in which etcd keeps its database: two meta pages, then one B+ tree for each bucket and
// one that names the buckets. bbolt writes numbers in the machine's byte order; this code knows little-endian only.
// Source: bbolt 1.5.0, internal/common (page.go, meta.go, bucket.go).
//
//   node           = id:8 kind:2 count:2 overflow:4 element* (key value)*     1 + overflow pages
//   branch element = position:4 key_size:4 child:8                            position counts from the element
//   leaf element   = flags:4 position:4 key_size:4 value_size:4
//   bucket         = root:8 sequence:8 [node]                                 root 0: its only leaf follows inline
//   meta           = magic:4 version:4 page_size:4 flags:4 bucket freelist:8 pages:8 transaction:8 checksum:8
#ifndef METASTORE_BACKUP_BOLT_FORMAT_H_
#define METASTORE_BACKUP_BOLT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/base/endian.h"

namespace metastore::backup::bolt {

inline constexpr std::size_t header_bytes = 16;
inline constexpr std::size_t element_bytes = 16;
inline constexpr std::size_t bucket_bytes = 16;
/// The used part of a meta page, with its header.
inline constexpr std::size_t meta_bytes = 80;
inline constexpr std::uint64_t meta_pages = 2;
/// Marks a leaf element whose value is a bucket.
inline constexpr std::uint32_t bucket_flag = 1;

enum class Kind : std::uint16_t { branch = 1, leaf = 2, meta = 4, freelist = 16 };

struct Header {
  std::uint64_t id = 0;
  Kind kind = Kind::leaf;
  std::uint64_t count = 0;
  std::uint64_t overflow = 0;
};

struct Meta {
  std::uint64_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t freelist = 0;
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;  ///< The meta page with the larger one counts.
};

void append_number(std::string& out, std::uint64_t number, std::size_t size);
/// Requires: `bytes` has `size` bytes at `offset`.
inline std::uint64_t number_at(BytesView bytes, std::size_t offset, std::size_t size) {
  ASSERT(offset + size <= bytes.size());
  return load_little({bytes.data() + offset, size});
}

void append_header(std::string& out, const Header& header);
/// Requires: at least header_bytes.
Header decode_header(BytesView node);

/// A whole page.
std::string encode_meta(const Meta& meta);
bool has_magic(BytesView page);
/// None if the magic number, the version, the checksum or the page size is wrong.
std::optional<Meta> decode_meta(BytesView page);

}  // namespace metastore::backup::bolt

#endif  // METASTORE_BACKUP_BOLT_FORMAT_H_
