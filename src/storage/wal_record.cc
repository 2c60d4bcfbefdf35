#include "storage/wal_record.h"

#include <algorithm>

#include "core/base/crc32c.h"
#include "core/base/encoder.h"
#include "core/base/endian.h"
#include "core/proto/field_numbers.h"

namespace metastore::storage {

namespace {

constexpr std::size_t length_word_size = sizeof(LengthWord);
/// Protobuf messages, and so entries, are smaller than 2 GiB.
constexpr std::uint64_t record_size_max = std::uint64_t{2} << 30;
/// Payloads of at least this size are viewed, not copied. For smaller ones, a copy is cheaper than another part to
/// write.
constexpr std::size_t viewed_size_min = 4096;

// Protobuf's wire types. The records of the log use two of them.
constexpr std::uint64_t wire_varint = 0;
constexpr std::uint64_t wire_bytes = 2;

void append_field(std::string& out, std::uint64_t number, std::uint64_t value) {
  append_varint(out, number << 3 | wire_varint);
  append_varint(out, value);
}

void append_bytes_header(std::string& out, std::uint64_t number, std::size_t size) {
  append_varint(out, number << 3 | wire_bytes);
  append_varint(out, size);
}

void append_conf_state(std::string& out, const raft::ConfState& state) {
  for (const MemberId id : state.voters) append_field(out, proto::ConfState::voters, id.value());
  for (const MemberId id : state.learners) append_field(out, proto::ConfState::learners, id.value());
  // Fields 3 to 5 are those of a joint configuration. The lists are empty, and the flag is written though it is zero.
  append_field(out, proto::ConfState::auto_leave, 0);
}

std::size_t padding_of(std::size_t record_size) { return (8 - record_size % 8) % 8; }

/// Reads the fields of a record. Returns why they are not valid, or nothing.
std::optional<Damage> decode_record(Decoder& record, Frame& frame) {
  const bool has_type = record.u64() == (proto::WalRecord::type << 3 | wire_varint);
  const std::uint64_t type = record.u64();
  const bool has_crc = record.u64() == (proto::WalRecord::crc << 3 | wire_varint);
  const std::uint64_t crc = record.u64();
  if (!record.ok() || !has_type || !has_crc || crc > 0xffff'ffff) return Damage{"a record's head is malformed"};
  if (type < 1 || type > 5) return Damage{"a record has an unknown type"};
  frame.type = static_cast<RecordType>(type);
  frame.crc = static_cast<std::uint32_t>(crc);
  if (frame.type == RecordType::crc) return std::nullopt;
  const bool has_data = record.u64() == (proto::WalRecord::data << 3 | wire_bytes);
  frame.data = record.bytes();
  if (!record.ok() || !has_data) return Damage{"a record's data is malformed"};
  return std::nullopt;
}

/// Reads the fields of a message in ascending order. An absent number is 0, because newer versions of etcd omit zeros.
/// An unknown field or a wrong order is damage.
class Fields {
 public:
  explicit Fields(BytesView data) : decoder_(data) { advance(); }

  bool has(std::uint64_t number, std::uint64_t wire_type) const { return tag_ == (number << 3 | wire_type); }
  std::uint64_t number(std::uint64_t number) {
    if (!has(number, wire_varint)) return 0;
    const std::uint64_t value = decoder_.u64();
    advance();
    return value;
  }
  BytesView bytes(std::uint64_t number) {
    if (!has(number, wire_bytes)) return {};
    const BytesView value = decoder_.bytes();
    advance();
    return value;
  }
  /// Everything was read and valid.
  bool finished() const { return decoder_.ok() && tag_ == 0; }

 private:
  void advance() {
    const bool more = decoder_.ok() && !decoder_.at_end();
    tag_ = more ? decoder_.u64() : 0;
    if (more && tag_ == 0) tag_ = ~std::uint64_t{0};  // No field has the number 0.
  }
  Decoder decoder_;
  std::uint64_t tag_ = 0;
};

std::optional<raft::ConfState> decode_conf_state(BytesView data) {
  Fields fields(data);
  raft::ConfState state;
  while (fields.has(proto::ConfState::voters, wire_varint))
    state.voters.emplace_back(fields.number(proto::ConfState::voters));
  while (fields.has(proto::ConfState::learners, wire_varint))
    state.learners.emplace_back(fields.number(proto::ConfState::learners));
  const bool is_joint = fields.number(proto::ConfState::auto_leave) != 0;
  if (is_joint || !fields.finished()) return std::nullopt;
  return state;
}

}  // namespace

void FrameBuffer::add_crc() { add_frame(RecordType::crc, {}); }

void FrameBuffer::add(const Metadata& metadata) {
  append_field(body_, proto::WalMetadata::NodeID, metadata.member_id.value());
  append_field(body_, proto::WalMetadata::ClusterID, metadata.cluster_id.value());
  add_frame(RecordType::metadata, {});
}

void FrameBuffer::add(const raft::Entry& entry) {
  append_field(body_, proto::Entry::Type, static_cast<std::uint64_t>(entry.type));
  append_field(body_, proto::Entry::Term, entry.term.value());
  append_field(body_, proto::Entry::Index, entry.index.value());
  if (!entry.data.empty()) append_bytes_header(body_, proto::Entry::Data, entry.data.size());
  add_frame(RecordType::entry, entry.data.view());
}

void FrameBuffer::add(const raft::HardState& hard_state) {
  append_field(body_, proto::HardState::term, hard_state.term.value());
  append_field(body_, proto::HardState::vote, hard_state.vote.value());
  append_field(body_, proto::HardState::commit, hard_state.commit.value());
  add_frame(RecordType::hard_state, {});
}

void FrameBuffer::add(const raft::Mark& mark) {
  append_field(body_, proto::WalSnapshot::index, mark.index.value());
  append_field(body_, proto::WalSnapshot::term, mark.term.value());
  if (mark.conf_state != raft::ConfState()) {
    std::string conf_state;
    append_conf_state(conf_state, mark.conf_state);
    append_bytes_header(body_, proto::WalSnapshot::conf_state, conf_state.size());
    body_ += conf_state;
  }
  add_frame(RecordType::snapshot, {});
}

void FrameBuffer::add_frame(RecordType type, BytesView payload) {
  const std::size_t frame_begin = buffer_.size();
  buffer_.append(length_word_size, '\0');
  append_field(buffer_, proto::WalRecord::type, static_cast<std::uint64_t>(type));
  crc_ = crc32c_extend(crc32c_extend(crc_, body_), payload);
  append_field(buffer_, proto::WalRecord::crc, crc_);
  if (!body_.empty()) {
    append_bytes_header(buffer_, proto::WalRecord::data, body_.size() + payload.size());
    buffer_ += body_;
    body_.clear();
  }
  const std::size_t record_size = buffer_.size() - frame_begin - length_word_size + payload.size();
  const std::size_t padding = padding_of(record_size);
  const LengthWord length_word = encode_length_word(record_size);
  std::copy(length_word.begin(), length_word.end(), buffer_.begin() + static_cast<std::ptrdiff_t>(frame_begin));
  if (payload.size() >= viewed_size_min) {
    viewed_.push_back({buffer_.size(), payload});
  } else {
    buffer_ += payload;
  }
  buffer_.append(padding, '\0');
  size_ += length_word_size + record_size + padding;
}

std::span<const BytesView> FrameBuffer::parts() {
  parts_.clear();
  std::size_t taken = 0;
  for (const Viewed& viewed : viewed_) {
    parts_.push_back(BytesView(buffer_).substr(taken, viewed.buffer_before - taken));
    parts_.push_back(viewed.bytes);
    taken = viewed.buffer_before;
  }
  if (taken < buffer_.size()) parts_.push_back(BytesView(buffer_).substr(taken));
  return parts_;
}

void FrameBuffer::clear() {
  size_ = 0;
  buffer_.clear();
  viewed_.clear();
}

LengthWord encode_length_word(std::size_t record_size) {
  const std::size_t padding = padding_of(record_size);
  std::uint64_t length_word = record_size;
  if (padding != 0) length_word |= std::uint64_t{0x80 | padding} << 56;
  LengthWord bytes;
  store_little(bytes.data(), length_word, bytes.size());
  return bytes;
}

std::optional<std::size_t> decode_length_word(BytesView bytes) {
  if (bytes.size() < length_word_size) return std::nullopt;
  const std::uint64_t length_word = load_little(bytes.substr(0, length_word_size));
  const std::uint64_t record_size = length_word & 0x00ff'ffff'ffff'ffff;
  const std::size_t padding = padding_of(record_size);
  // An impossible length is damage, not the beginning of a record whose rest was lost.
  if (record_size == 0 || record_size > record_size_max || length_word >> 56 != (padding == 0 ? 0 : 0x80 | padding))
    return std::nullopt;
  return record_size;
}

Result<Frame, Damage> decode_frame(BytesView bytes) {
  const std::optional<std::size_t> announced = decode_length_word(bytes);
  if (!announced) return Damage{"a length word is malformed"};
  const std::size_t record_size = *announced;
  const std::size_t padding = padding_of(record_size);
  if (record_size + padding > bytes.size() - length_word_size) return Damage{"a record reaches beyond the file's end"};
  for (const char c : bytes.substr(length_word_size + record_size, padding)) {
    if (c != '\0') return Damage{"a record's padding is not zero"};
  }

  Decoder record(bytes.substr(length_word_size, record_size));
  Frame frame;
  frame.size = length_word_size + record_size + padding;
  if (const std::optional<Damage> damage = decode_record(record, frame)) return *damage;
  if (!record.at_end()) return Damage{"a record contains extra bytes"};
  return frame;
}

std::optional<std::size_t> stated_record_size(BytesView bytes, std::uint32_t crc_before) {
  if (bytes.size() < length_word_size) return std::nullopt;
  const BytesView behind = bytes.substr(length_word_size);
  Decoder record(behind);
  Frame frame;
  if (decode_record(record, frame) || !follows(frame, crc_before)) return std::nullopt;
  return behind.size() - record.rest().size();
}

std::uint64_t record_size_in_head(BytesView head) {
  if (head.size() < length_word_size) return 0;
  Decoder record(head.substr(length_word_size));
  // The type and the checksum with their tags, and the tag of the data.
  for (int skipped = 0; skipped < 5; ++skipped) record.u64();
  const std::uint64_t data_size = record.u64();
  return record.ok() ? head.size() - length_word_size - record.rest().size() + data_size : 0;
}

bool follows(const Frame& frame, std::uint32_t crc_before) {
  return frame.crc == crc32c_extend(crc_before, frame.data);
}

std::optional<Metadata> decode_metadata(BytesView data) {
  Fields fields(data);
  const MemberId member_id(fields.number(proto::WalMetadata::NodeID));
  const ClusterId cluster_id(fields.number(proto::WalMetadata::ClusterID));
  if (!fields.finished()) return std::nullopt;
  return Metadata{member_id, cluster_id};
}

std::optional<raft::Entry> decode_entry(BytesView data) {
  Fields fields(data);
  raft::Entry entry;
  const std::uint64_t type = fields.number(proto::Entry::Type);
  entry.term = Term(fields.number(proto::Entry::Term));
  entry.index = LogIndex(fields.number(proto::Entry::Index));
  const BytesView payload = fields.bytes(proto::Entry::Data);
  if (!fields.finished() || type > 1) return std::nullopt;
  entry.type = static_cast<raft::EntryType>(type);
  entry.data = Bytes::copy_of(payload);
  return entry;
}

std::optional<raft::HardState> decode_hard_state(BytesView data) {
  Fields fields(data);
  raft::HardState state;
  state.term = Term(fields.number(proto::HardState::term));
  state.vote = MemberId(fields.number(proto::HardState::vote));
  state.commit = LogIndex(fields.number(proto::HardState::commit));
  if (!fields.finished()) return std::nullopt;
  return state;
}

std::optional<raft::Mark> decode_mark(BytesView data) {
  Fields fields(data);
  raft::Mark mark;
  mark.index = LogIndex(fields.number(proto::WalSnapshot::index));
  mark.term = Term(fields.number(proto::WalSnapshot::term));
  const std::optional<raft::ConfState> conf_state = decode_conf_state(fields.bytes(proto::WalSnapshot::conf_state));
  if (!fields.finished() || !conf_state) return std::nullopt;
  mark.conf_state = *conf_state;
  return mark;
}

}  // namespace metastore::storage
