#include "backup/bolt_format.h"

#include <bit>

namespace metastore::backup::bolt {
namespace {

constexpr std::uint64_t magic = 0xED0C'DAED;
constexpr std::uint64_t version = 2;
constexpr std::size_t checksum_offset = meta_bytes - 8;
/// The page sizes that bbolt looks for.
constexpr std::uint64_t page_bytes_min = 1 << 10;
constexpr std::uint64_t page_bytes_max = 16 << 20;

/// FNV-1a of the fields before the checksum.
std::uint64_t checksum_of(BytesView page) {
  std::uint64_t hash = 14'695'981'039'346'656'037U;
  for (const char c : page.substr(header_bytes, checksum_offset - header_bytes)) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 1'099'511'628'211U;
  }
  return hash;
}

}  // namespace

void append_number(std::string& out, std::uint64_t number, std::size_t size) { out += little_endian(number, size); }

void append_header(std::string& out, const Header& header) {
  append_number(out, header.id, 8);
  append_number(out, static_cast<std::uint64_t>(header.kind), 2);
  append_number(out, header.count, 2);
  append_number(out, header.overflow, 4);
}

Header decode_header(BytesView node) {
  return {number_at(node, 0, 8), static_cast<Kind>(number_at(node, 8, 2)), number_at(node, 10, 2),
          number_at(node, 12, 4)};
}

std::string encode_meta(const Meta& meta) {
  constexpr std::uint64_t flags = 0;
  constexpr std::uint64_t sequence = 0;
  std::string page;
  append_header(page, {.id = meta.transaction % meta_pages, .kind = Kind::meta});
  for (const std::uint64_t number : {magic, version, meta.page_bytes, flags}) append_number(page, number, 4);
  for (const std::uint64_t number : {meta.root, sequence, meta.freelist, meta.pages, meta.transaction}) {
    append_number(page, number, 8);
  }
  append_number(page, checksum_of(page), 8);
  page.resize(meta.page_bytes);
  return page;
}

bool has_magic(BytesView page) { return page.size() >= meta_bytes && number_at(page, 16, 4) == magic; }

std::optional<Meta> decode_meta(BytesView page) {
  if (!has_magic(page) || number_at(page, 20, 4) != version) return std::nullopt;
  if (number_at(page, checksum_offset, 8) != checksum_of(page)) return std::nullopt;
  const std::uint64_t size = number_at(page, 24, 4);
  if (!std::has_single_bit(size) || size < page_bytes_min || size > page_bytes_max) return std::nullopt;
  return Meta{.page_bytes = size,
              .root = number_at(page, 32, 8),
              .freelist = number_at(page, 48, 8),
              .pages = number_at(page, 56, 8),
              .transaction = number_at(page, 64, 8)};
}

}  // namespace metastore::backup::bolt
