#include "backup/bolt_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/each_row.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// A branch has at least two children, so no file is large enough for a deeper tree.
constexpr std::size_t depth_max = 64;
constexpr std::uint64_t read_ahead_bytes = 65'536;

StorageResult<bolt::Meta> read_meta(port::File& file, const std::string& name, std::uint64_t offset) {
  std::string page(bolt::meta_bytes, '\0');
  const std::size_t got = TRY(file.read_at(offset, page));
  if (offset == 0 && !bolt::has_magic(page)) {
    return StorageError{name + " is not a snapshot: it does not begin like a database of etcd"};
  }
  if (got < page.size()) return StorageError{name + " is cut short: it ends within its meta pages"};
  // bbolt would use the other meta page, which may silently lack the last transaction.
  const std::optional<bolt::Meta> meta = bolt::decode_meta(page);
  if (!meta) return StorageError{name + " is damaged: a meta page is not valid"};
  return *meta;
}

}  // namespace

BoltReader::BoltReader(port::File& file, std::string name, const bolt::Meta& meta, port::Logger* progress)
    : file_(&file),
      name_(std::move(name)),
      meta_(meta),
      progress_(progress, "reading the database", meta.pages),
      was_read_(meta.pages) {}

StorageResult<BoltReader> BoltReader::open(port::File& file, std::string name, port::Logger* progress) {
  const StorageResult<bolt::Meta> first = read_meta(file, name, 0);
  if (!first) return first.error();
  const StorageResult<bolt::Meta> second = read_meta(file, name, first.value().page_bytes);
  if (!second) return second.error();
  const bolt::Meta& meta = (second.value().transaction > first.value().transaction ? second : first).value();
  const std::uint64_t size = TRY(file.size());
  if (const std::uint64_t pages = size / meta.page_bytes; pages < meta.pages) {
    return StorageError{name + " is cut short: it has " + std::to_string(pages) + " of its " +
                        std::to_string(meta.pages) + " pages"};
  }

  BoltReader reader(file, std::move(name), meta, progress);
  storage::EachRow add_bucket([&](BytesView bucket, BytesView value) -> StorageStatus {
    if (value.size() < bolt::bucket_bytes) return reader.damaged("a bucket has no root");
    reader.buckets_.emplace(bucket, std::pair(value, reader.value_offset_));
    return Done{};
  });
  Walk walk{add_bucket, bolt::bucket_flag};
  TRY(reader.read_page(meta.root, 0, walk));
  return reader;
}

std::vector<std::string> BoltReader::buckets() const {
  std::vector<std::string> names;
  for (const auto& [name, value] : buckets_) names.push_back(name);
  return names;
}

StorageError BoltReader::damaged(std::string_view what) const {
  return StorageError{name_ + " is damaged: " + std::string(what)};
}

void BoltReader::expect_hash(std::uint64_t bytes, port::Logger* progress) {
  hash_ = std::make_unique<FileHash>(*file_, bytes, progress);
}

StorageStatus BoltReader::conclude(StorageStatus status) {
  if (hash_ == nullptr) return status;
  const bool matches = TRY(std::exchange(hash_, nullptr)->matches());
  return matches ? status : damaged("its SHA-256 hash does not match its contents");
}

StorageStatus BoltReader::read(std::string_view bucket, port::RowVisitor& visitor) {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return Done{};
  const BytesView value = found->second.first;
  // etcd has no buckets within buckets.
  Walk walk{visitor, 0};
  if (const std::uint64_t root = bolt::number_at(value, 0, 8); root != 0) return read_page(root, 0, walk);
  if (value.size() < bolt::bucket_bytes + bolt::header_bytes) return damaged("a bucket has no root");
  return read_node(value.substr(bolt::bucket_bytes), found->second.second + bolt::bucket_bytes, 0, walk);
}

StorageStatus BoltReader::claim(std::uint64_t first, std::uint64_t count) {
  for (std::uint64_t page = first; page - first < count; ++page) {
    if (page < bolt::meta_pages || page >= meta_.pages) return damaged("it has no page " + std::to_string(page));
    if (was_read_[page]) return damaged("page " + std::to_string(page) + " is used twice");
    was_read_[page] = true;
  }
  progress_.advance(count);
  return Done{};
}

StorageResult<BytesView> BoltReader::pages_at(std::uint64_t first, std::uint64_t count) {
  if (first < window_begin_ || first + count > window_end_) {
    // Where leaves follow each other, one system call reads many.
    const std::uint64_t ahead = first == leaf_end_ ? read_ahead_bytes / meta_.page_bytes : 0;
    const std::uint64_t end = std::min(first + count + ahead, meta_.pages);
    const std::size_t size = (end - first) * meta_.page_bytes;
    window_.resize(std::max(window_.size(), size));
    window_begin_ = window_end_ = first;
    const std::size_t got = TRY(file_->read_at(first * meta_.page_bytes, {window_.data(), size}));
    if (got < size) return damaged("it became shorter while it was read");
    window_end_ = end;
  }
  return BytesView(window_).substr((first - window_begin_) * meta_.page_bytes, count * meta_.page_bytes);
}

StorageStatus BoltReader::read_page(std::uint64_t page, std::size_t depth, Walk& walk) {
  if (depth > depth_max) return damaged("a tree is too deep");
  TRY(claim(page, 1));
  const BytesView first = TRY(pages_at(page, 1));
  const bolt::Header header = bolt::decode_header(first);
  if (header.id != page) return damaged("page " + std::to_string(page) + " is missing");
  TRY(claim(page + 1, header.overflow));
  const BytesView node = TRY(pages_at(page, 1 + header.overflow));
  const std::uint64_t offset = page * meta_.page_bytes;
  // A branch is copied, because reading its children overwrites the window. Only leaves are given to the hash: a branch
  // may lie far ahead in the file, and the hash would then read all the leaves before it a second time.
  if (bolt::decode_header(node).kind != bolt::Kind::leaf) return read_node(std::string(node), offset, depth, walk);
  leaf_end_ = page + 1 + header.overflow;
  TRY(hash_ != nullptr ? hash_->follow(offset, node) : Done{});
  return read_node(node, offset, depth, walk);
}

StorageStatus BoltReader::read_node(BytesView node, std::uint64_t offset, std::size_t depth, Walk& walk) {
  const bolt::Header header = bolt::decode_header(node);
  const auto refusal = [&](const char* what) { return damaged("page " + std::to_string(header.id) + " " + what); };
  const bool is_leaf = header.kind == bolt::Kind::leaf;
  if (!is_leaf && header.kind != bolt::Kind::branch) return refusal("is not part of a tree");
  const std::size_t elements_end = bolt::header_bytes + header.count * bolt::element_bytes;
  if (elements_end > node.size() || (header.count == 0 && (!is_leaf || depth > 0))) {
    return refusal("has a wrong number of rows");
  }
  // Keys and values follow the elements without gaps.
  BytesView rest = node.substr(elements_end);
  for (std::size_t at = bolt::header_bytes; at < elements_end && walk.visitor.wants_more(); at += bolt::element_bytes) {
    const std::uint64_t position = bolt::number_at(node, at + (is_leaf ? 4 : 0), 4);
    const std::uint64_t key_size = bolt::number_at(node, at + (is_leaf ? 8 : 4), 4);
    const std::uint64_t value_size = is_leaf ? bolt::number_at(node, at + 12, 4) : 0;
    if (at + position != node.size() - rest.size() || key_size + value_size > rest.size()) {
      return refusal("has a row in the wrong place");
    }
    const BytesView key = rest.substr(0, key_size);
    const BytesView value = rest.substr(key_size, value_size);
    rest.remove_prefix(key_size + value_size);
    if (key <= walk.last_key) return refusal("has keys in the wrong order");
    if (is_leaf && bolt::number_at(node, at, 4) != walk.flags) return refusal("has a row of the wrong kind");
    if (is_leaf) walk.last_key = key;
    if (const BytesView first = walk.visitor.first_key(); key < first) {
      // The rows of a child lie before the key of the next child.
      const std::size_t next = at + bolt::element_bytes;
      if (is_leaf || (next < elements_end && rest.substr(0, bolt::number_at(node, next + 4, 4)) <= first)) continue;
    }
    value_offset_ = offset + at + position + key_size;
    TRY(is_leaf ? walk.visitor.row(key, value) : read_page(bolt::number_at(node, at + 8, 8), depth + 1, walk));
  }
  return Done{};
}

}  // namespace metastore::backup
