#include "archive/archive_file.h"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/base/integer.h"
#include "core/base/text.h"

namespace metastore::archive {

using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::string_view format_name = "metastore-archive ";
constexpr std::string_view first_line = "metastore-archive 1\n";
constexpr std::string_view endings[] = {".base", ".entries", ".mark", ".late", ".step"};
/// The stored size, the size without compression, and the checksum.
constexpr std::size_t frame_bytes = 12;
/// The negative levels save little time on Kubernetes' objects, and need a third more room.
constexpr int zstd_level = 1;

port::StorageError unreadable(port::StorageError error) {
  error.kind = port::StorageError::Kind::damage;
  return error;
}

/// A head has 0 for entries and 1 for a base, so these two swap their numbers.
std::uint64_t code_of(FileKind kind) { return static_cast<std::uint64_t>(kind) ^ (is_note(kind) ? 0 : 1); }

/// Differences wrap around, so that no file can cause an overflow.
std::int64_t wrapped_sum(std::int64_t a, std::int64_t b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) + static_cast<std::uint64_t>(b));
}

}  // namespace

void encode_stamp(Encoder& out, const Stamp& stamp, const Stamp& former) {
  out.u64(stamp.index.value() - former.index.value());
  out.u64(stamp.term.value() - former.term.value());
  out.i64(stamp.revision.value() - former.revision.value());
  out.i64(stamp.time.unix_nanoseconds - former.time.unix_nanoseconds);
  out.u64(stamp.state_hash ^ former.state_hash);
  out.u64(stamp.members_hash ^ former.members_hash);
}

Stamp decode_stamp(Decoder& in, const Stamp& former) {
  Stamp stamp;
  stamp.index = LogIndex(former.index.value() + in.u64());
  stamp.term = Term(former.term.value() + in.u64());
  stamp.revision = Revision(wrapped_sum(former.revision.value(), in.i64()));
  stamp.time = {wrapped_sum(former.time.unix_nanoseconds, in.i64())};
  stamp.state_hash = former.state_hash ^ in.u64();
  stamp.members_hash = former.members_hash ^ in.u64();
  if (stamp.index < former.index || stamp.revision < former.revision || stamp.time < WallTime()) in.fail();
  return stamp;
}

std::optional<FileName> FileName::parse(std::string_view text) {
  const auto* const ending = std::ranges::find_if(endings, [&](std::string_view one) { return text.ends_with(one); });
  if (ending == std::end(endings)) return std::nullopt;
  const auto kind = static_cast<FileKind>(ending - std::begin(endings));
  text = text.substr(0, text.rfind('.'));
  std::array<std::uint64_t, 6> numbers{};
  for (std::size_t i = numbers.size(); i-- > 0;) {
    const std::size_t dash = text.rfind('-');
    if (dash == std::string_view::npos) return std::nullopt;
    const auto number = to_integer<std::uint64_t>(text.substr(dash + 1));
    if (!number) return std::nullopt;
    numbers[i] = *number;
    text = text.substr(0, dash);
  }
  const auto [series, data_id, first, last, seconds, bytes] = numbers;
  return FileName{std::string(text), series, DataId(data_id), LogIndex(first), LogIndex(last), seconds, bytes, kind};
}

std::string FileName::text() const {
  return member + "-" + decimal(series, 3) + "-" + std::to_string(data_id.value()) + "-" + decimal(first.value(), 12) +
         "-" + decimal(last.value(), 12) + "-" + std::to_string(unix_seconds) + "-" + std::to_string(bytes) +
         std::string(endings[static_cast<std::size_t>(kind)]);
}

StorageResult<FileWriter> FileWriter::create(port::Files& files, const std::string& name, const FileHead& head,
                                             bool compresses) {
  TRY(files.exists(name) ? files.remove(name) : Done{});
  auto file = TRY(files.open(name, port::OpenMode::create));
  FileWriter writer;
  writer.file_ = std::move(file);
  writer.head_ = head;
  writer.compresses_ = compresses;
  std::string block;
  Encoder out(block);
  out.u64(code_of(head.kind));
  encode_stamp(out, head.first, {});
  encode_stamp(out, head.last, head.first);
  out.bytes(head.gap);
  TRY(writer.write(block));
  return writer;
}

StorageStatus FileWriter::write(BytesView block) {
  ASSERT(block.size() <= UINT32_MAX);
  BytesView stored = block;
  std::unique_ptr<char[]> packed;
  if (compresses_ && !block.empty()) {
    // zstd gives up if the block does not shrink. It is then stored as it is.
    packed = std::make_unique_for_overwrite<char[]>(block.size());
    const std::size_t size = ZSTD_compress(packed.get(), block.size() - 1, block.data(), block.size(), zstd_level);
    if (ZSTD_isError(size) == 0) stored = BytesView(packed.get(), size);
  }
  std::string frame;
  frame += little_endian(stored.size(), 4);
  frame += little_endian(block.size(), 4);
  checksum_ = crc32c_extend(crc32c_extend(checksum_, frame), stored);
  frame += little_endian(checksum_, 4);
  if (bytes_ == 0) frame.insert(0, first_line);
  const std::array<BytesView, 2> parts = {frame, stored};
  return file_->write_at(std::exchange(bytes_, bytes_ + frame.size() + stored.size()), parts);
}

StorageStatus FileWriter::finish() {
  StorageStatus status = write({});
  if (status) status = file_->sync();
  file_.reset();
  return status;
}

StorageResult<FileReader> FileReader::open(port::Files& files, const std::string& name, std::string path) {
  auto file = files.open(name, port::OpenMode::read);
  const auto bytes = file ? file.value()->size() : file.error();
  if (!bytes) return unreadable(bytes.error());
  FileReader reader;
  reader.file_ = std::move(file).value();
  reader.path_ = std::move(path);
  reader.bytes_ = bytes.value();
  std::string line;
  TRY(reader.read(first_line.size(), line));
  if (line != first_line) {
    return reader.damaged(line.starts_with(format_name) ? "its format is unknown; a newer version may have written it"
                                                        : "it is no file of an archive");
  }
  const BytesView block = TRY(reader.next());
  Decoder in(block);
  FileHead& head = reader.head_;
  const std::uint64_t code = in.u64();
  if (code >= std::size(endings)) in.fail();
  head.kind = static_cast<FileKind>(code_of(static_cast<FileKind>(code % std::size(endings))));
  head.first = decode_stamp(in, {});
  head.last = decode_stamp(in, head.first);
  head.gap = in.bytes();
  if (!in.ok() || !in.at_end()) return reader.damaged("its head cannot be read");
  return reader;
}

StorageStatus FileReader::read(std::uint64_t bytes, std::string& out) {
  if (bytes > bytes_ - offset_) return damaged("it ends too early");
  out.resize(bytes);
  const StorageResult<std::size_t> got = file_->read_at(offset_, out);
  if (!got) return unreadable(got.error());
  if (got.value() < bytes) return damaged("it ends too early");
  offset_ += bytes;
  return Done{};
}

StorageResult<BytesView> FileReader::next() {
  const std::string block_at = "the block at offset " + std::to_string(offset_);
  std::string frame;
  TRY(read(frame_bytes, frame));
  TRY(read(load_little(BytesView(frame).substr(0, 4)), stored_));
  checksum_ = crc32c_extend(crc32c_extend(checksum_, BytesView(frame).substr(0, 8)), stored_);
  if (checksum_ != load_little(BytesView(frame).substr(8, 4))) return damaged(block_at + " has a wrong checksum");
  const std::size_t size = load_little(BytesView(frame).substr(4, 4));
  if (size == 0 && offset_ != bytes_) return damaged("bytes follow its end");
  if (size == stored_.size()) return BytesView(stored_);
  if (ZSTD_getFrameContentSize(stored_.data(), stored_.size()) == size) {
    block_.resize(size);
    if (ZSTD_decompress(block_.data(), size, stored_.data(), stored_.size()) == size) return BytesView(block_);
  }
  return damaged(block_at + " cannot be decompressed");
}

port::StorageError FileReader::damaged(const std::string& what) const {
  return unreadable({path_ + " is damaged: " + what});
}

StorageResult<const Entry*> EntryReader::next() {
  if (in_.at_end()) {
    const BytesView block = TRY(file_.next());
    in_ = Decoder(block);
    if (in_.at_end() && entry_.stamp == file_.head().last) return nullptr;
  }
  const LogIndex index = entry_.stamp.index.next();
  entry_.stamp = decode_stamp(in_, entry_.stamp);
  entry_.command = in_.bytes();
  if (in_.ok() && entry_.stamp.index == index) return &entry_;
  return file_.damaged("entry " + std::to_string(index.value()) + " cannot be read");
}

}  // namespace metastore::archive
