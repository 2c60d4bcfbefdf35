#include "recorder/format.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/base/field_codec.h"
#include "core/base/text.h"

namespace metastore::recorder {
namespace {

constexpr std::string_view signature = "metastore-trace 3\n";
/// Its callers have no addresses. All else is the same.
constexpr std::string_view former_signature = "metastore-trace 2\n";
constexpr std::size_t name_digits = 16;
constexpr std::size_t frame_bytes = 13;
/// A file is synced after each such piece. Otherwise the kernel would write hundreds at once, and the log would wait.
constexpr std::uint64_t synced_bytes = 2 << 20;

/// The kind, both sizes, and a checksum of these and the block.
std::string frame_of(const Block& block) {
  std::string frame(1, static_cast<char>(block.kind));
  frame += little_endian(block.fields.size(), 4) + little_endian(block.payloads.size(), 4);
  frame += little_endian(crc32c_extend(crc32c_extend(crc32c_extend(0, frame), block.fields), block.payloads), 4);
  return frame;
}

}  // namespace

std::string numbered_name(std::uint64_t number, std::string_view suffix) {
  return hexadecimal(number, name_digits).append(suffix);
}

std::optional<std::uint64_t> number_in(std::string_view name, std::string_view suffix) {
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number, 16);
  return name == numbered_name(number, suffix) ? std::optional(number) : std::nullopt;
}

std::string base_name(FileRange files) { return numbered_name(files.first, "-") + numbered_name(files.last, ".base"); }

std::optional<FileRange> files_of_base(std::string_view name) {
  const auto first = number_in(name.substr(0, name_digits + 1), "-");
  const auto last = first ? number_in(name.substr(name_digits + 1), ".base") : std::nullopt;
  return last ? std::optional(FileRange{*first, *last}) : std::nullopt;
}

std::string build_text(std::string_view id) {
  constexpr std::pair<std::string_view, std::string_view> releases[] = {
      {"0092fb013fb518ad", "7a16fd9"}, {"2d61de7b51822c85", "f565f3b"}, {"1f5a13a873c39020", "5bf2ccc"},
      {"e95393f5538cb2ba", "1067928"}, {"9bddacfe42feb6fc", "cc935b4"}, {"80b6c854d054cb8e", "98d261a"},
      {"56426488b7089bbe", "f73b91f"}, {"a9b59d8367ccebd0", "a88646c"}, {"647b587c631d49e7", "208c840"}};
  std::string text = "the build ";
  for (const char letter : id.substr(0, 64)) text += letter >= ' ' && letter <= '~' ? letter : '?';
  for (const auto& [build, release] : releases) {
    if (build == id) text.append(" (release ").append(release) += ")";
  }
  return text;
}

Block head_block(const TraceHead& head) {
  Block block{BlockKind::head};
  Encoder out(block.fields);
  write_value(out, head);
  return block;
}

void add_row(Block& rows, BytesView key, BytesView value) {
  Encoder out(rows.fields);
  out.bytes(key);
  out.bytes(value);
}

port::StorageResult<FileWriter> FileWriter::create(port::Files& files, std::string_view name) {
  auto file = TRY(files.open(name, port::OpenMode::create));
  FileWriter writer;
  writer.file_ = std::move(file);
  return writer;
}

port::StorageStatus FileWriter::append(const Block& block) {
  const std::string frame = std::string(size_ == 0 ? signature : "") + frame_of(block);
  const BytesView parts[] = {frame, block.fields, block.payloads};
  if (const auto written = file_->write_at(size_, parts); !written) {
    const auto cut = file_->truncate(size_);
    return cut ? written : cut;
  }
  const std::uint64_t before = std::exchange(size_, size_ + frame.size() + block.size());
  return before / synced_bytes == size_ / synced_bytes ? Done{} : file_->sync();
}

port::StorageResult<FileReader> FileReader::open(port::Files& files, std::string name) {
  auto file = TRY(files.open(name, port::OpenMode::read));
  const auto size = TRY(file->size());
  FileReader reader;
  reader.file_ = std::move(file);
  reader.name_ = std::move(name);
  reader.size_ = size;
  std::string first_line;
  TRY(reader.read(first_line, signature.size()));
  if (first_line == signature || first_line == former_signature) return reader;
  // Every format begins with a head, whose first field is the build.
  const bool is_trace = first_line.starts_with(signature.substr(0, signature.size() - 2));
  const port::StorageResult<std::optional<Block>> head = is_trace ? reader.next() : std::optional<Block>();
  if (!head || !head.value()) return reader.damage("it is not of the format 'metastore-trace 3' or 2");
  return reader.damage("this build cannot read its format; replay it with " +
                       build_text(Decoder(head.value()->fields).bytes()));
}

port::StorageResult<bool> FileReader::has_grown() {
  const auto size = TRY(file_->size());
  offset_ = block_offset_;
  const std::uint64_t before = std::exchange(size_, std::max(size, offset_));
  return size_ != before;
}

port::StorageStatus FileReader::read(std::string& bytes, std::uint64_t size) {
  if (size > size_ - offset_)
    return damage("the file is truncated, or a size is wrong", port::StorageError::Kind::too_early);
  bytes.resize(size);
  TRY(file_->read_at(offset_, bytes));
  offset_ += size;
  return Done{};
}

port::StorageResult<std::optional<Block>> FileReader::next() {
  block_offset_ = offset_;
  if (offset_ == size_) return std::optional<Block>();
  std::string frame;
  TRY(read(frame, frame_bytes));
  if (frame == std::string(frame_bytes, '\0')) return damage("a write is torn: zeros stand in place of a block");
  Block block{static_cast<BlockKind>(frame[0])};
  TRY(read(block.fields, load_little(BytesView(frame).substr(1, 4))));
  TRY(read(block.payloads, load_little(BytesView(frame).substr(5, 4))));
  if (frame != frame_of(block)) return damage("the checksum of a block does not match");
  return std::optional(std::move(block));
}

port::StorageResult<TraceHead> FileReader::next_head() {
  const auto block = TRY(next());
  if (!block || block->kind != BlockKind::head) return damage("the head is missing");
  TraceHead head;
  Decoder in(block->fields);
  read_value(in, head);
  if (!in.ok()) return damage("the head cannot be read");
  return head;
}

port::StorageError FileReader::damage(std::string_view what, port::StorageError::Kind kind) const {
  return {name_ + " at offset " + std::to_string(block_offset_) + ": " + std::string(what), {}, kind};
}

port::StorageResult<TraceHead> read_head(port::Files& files, std::uint64_t number) {
  auto file = FileReader::open(files, numbered_name(number, turns_suffix));
  return file ? file.value().next_head() : file.error();
}

port::StorageStatus read_rows(port::Files& files, const std::string& name, port::RowVisitor& visitor) {
  auto file = TRY(FileReader::open(files, name));
  while (visitor.wants_more()) {
    const auto block = TRY(file.next());
    if (!block) return file.damage("the file is truncated");
    if (block->kind == BlockKind::note) break;
    for (Decoder in(block->fields); !in.at_end();) {
      const BytesView key = in.bytes();
      TRY(visitor.row(key, in.bytes()));
    }
  }
  return Done{};
}

}  // namespace metastore::recorder
