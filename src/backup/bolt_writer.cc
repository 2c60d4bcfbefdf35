#include "backup/bolt_writer.h"

#include <span>

namespace metastore::backup {
namespace {

/// A node takes another page if it would leave more than this fraction unused, because etcd's quota counts the file.
constexpr std::size_t unused_part_max = 8;

std::size_t pages_for(std::size_t bytes) { return (bytes + BoltWriter::page_bytes - 1) / BoltWriter::page_bytes; }

}  // namespace

void BoltWriter::add(std::size_t level, BytesView key, BytesView value, const Element& element) {
  if (level == levels_.size()) levels_.emplace_back();
  const std::size_t count = levels_[level].elements.size();
  const std::size_t used = bolt::header_bytes + count * bolt::element_bytes + levels_[level].data_bytes;
  const std::size_t unused = pages_for(used) * page_bytes - used;
  if (bolt::element_bytes + element.key_size + element.value_size > unused && unused <= used / unused_part_max) {
    // bbolt requires two children in each branch, so a full one leaves its last child to the next.
    if (level == 0) write_child(level, count);
    if (level > 0 && count > 2) write_child(level, count - 1);
  }
  levels_[level].elements.push_back(element);
  levels_[level].data_bytes += element.key_size + element.value_size;
  if (!is_counting_) levels_[level].data.append(key).append(value);
}

std::uint64_t BoltWriter::write(std::size_t level, std::size_t count) {
  Node& node = levels_[level];
  const std::span<const Element> elements(node.elements.data(), count);
  std::size_t data_bytes = 0;
  for (const Element& element : elements) data_bytes += element.key_size + element.value_size;
  const std::size_t used = bolt::header_bytes + count * bolt::element_bytes + data_bytes;
  const std::size_t pages = pages_for(used);
  if (!is_counting_) {
    const bool is_leaf = level == 0;
    bolt::append_header(pages_, {next_page_, is_leaf ? bolt::Kind::leaf : bolt::Kind::branch, count, pages - 1});
    const std::size_t data_at = pages_.size() + count * bolt::element_bytes;
    std::size_t position = count * bolt::element_bytes;
    std::size_t present_bytes = 0;
    for (const Element& element : elements) {
      const auto pair = [](std::uint64_t low, std::uint64_t high) { return low | high << 32; };
      bolt::append_number(pages_, is_leaf ? pair(element.word, position) : pair(position, element.key_size), 8);
      bolt::append_number(pages_, is_leaf ? pair(element.key_size, element.value_size) : element.word, 8);
      position = position + element.key_size + element.value_size - bolt::element_bytes;
      present_bytes += element.key_size + (element.gap ? 0 : element.value_size);
      if (element.gap) gaps_.push_back({data_at + present_bytes, *element.gap});
    }
    pages_.append(node.data, 0, present_bytes).append(pages * page_bytes - used, '\0');
    node.data.erase(0, present_bytes);
  }
  node.elements.erase(node.elements.begin(), node.elements.begin() + static_cast<std::ptrdiff_t>(count));
  node.data_bytes -= data_bytes;
  return std::exchange(next_page_, next_page_ + pages);
}

BoltWriter::Pages BoltWriter::take_pages() {
  std::size_t size = pages_.size();
  for (const Gap& gap : gaps_) size += gap.value.digest.size;
  Pages pages;
  pages.bytes = Bytes::build(size, [&](char* out) {
    std::size_t copied = 0;
    for (const Gap& gap : gaps_) {
      out = copy_bytes(out, BytesView(pages_).substr(copied, gap.at - copied));
      pages.gaps.push_back({gap.value, std::exchange(out, out + gap.value.digest.size)});
      copied = gap.at;
    }
    copy_bytes(out, BytesView(pages_).substr(copied));
  });
  pages_.clear();
  gaps_.clear();
  return pages;
}

void BoltWriter::write_child(std::size_t level, std::size_t count) {
  const std::size_t key_size = levels_[level].elements.front().key_size;
  const std::string first_key = levels_[level].data.substr(0, key_size);
  add(level + 1, first_key, {}, {key_size, 0, write(level, count)});
}

std::uint64_t BoltWriter::end_tree() {
  for (std::size_t level = 0; level + 1 < levels_.size(); ++level) write_child(level, levels_[level].elements.size());
  const std::uint64_t root = write(levels_.size() - 1, levels_.back().elements.size());
  levels_.resize(1);
  return root;
}

std::string BoltWriter::finish() {
  for (const auto& [name, root] : roots_) {
    std::string bucket;
    bolt::append_number(bucket, root, 8);
    bucket.resize(bolt::bucket_bytes);
    add(0, name, bucket, {name.size(), bucket.size(), bolt::bucket_flag});
  }
  const std::uint64_t root = end_tree();
  std::string first;
  for (std::uint64_t transaction = 0; transaction < bolt::meta_pages; ++transaction) {
    first += bolt::encode_meta({page_bytes, root, freelist_page, next_page_, transaction});
  }
  bolt::append_header(first, {.id = freelist_page, .kind = bolt::Kind::freelist});
  first.resize((freelist_page + 1) * page_bytes);
  return first;
}

}  // namespace metastore::backup
