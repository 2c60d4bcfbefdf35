#include "core/mvcc/record.h"

#include <bit>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/encoder.h"
#include "core/mvcc/hash.h"
#include "core/proto/field_numbers.h"

namespace metastore::mvcc {
namespace {

enum Flag : char { tombstone_flag = 1, chained_flag = 2, far_flag = 4, large_flag = 8 };
constexpr std::size_t far_bytes = sizeof(char*) + sizeof(std::int64_t);

/// The counted bytes of a key's earlier records. Each figure is stored modulo 1 TiB, in five bytes: the records of one
/// key cannot take that much memory.
struct Older {
  static constexpr std::size_t at = 1 + sizeof(char*);
  static constexpr std::size_t size = 10;
  static constexpr std::uint64_t mask = (std::uint64_t{1} << 40) - 1;

  explicit Older(const char* record) {
    if (!(*record & chained_flag)) return;
    std::uint16_t rest;
    std::memcpy(&written, record + at, sizeof written);
    std::memcpy(&rest, record + at + sizeof written, sizeof rest);
    held = written >> 40 | std::uint64_t{rest} << 24;
    written &= mask;
  }
  void store(char* record) const {
    const std::uint64_t first = (written & mask) | held << 40;
    const auto rest = static_cast<std::uint16_t>(held >> 24);
    std::memcpy(record + at, &first, sizeof first);
    std::memcpy(record + at + sizeof first, &rest, sizeof rest);
  }

  std::uint64_t written = 0;  ///< Of all. The difference between two records is the size of the chain between them.
  std::uint64_t held = 0;
};
constexpr std::size_t far_at = Older::at + Older::size;

/// The fields of mvccpb.KeyValue with their wire tags.
enum Tag : char {
  key_tag = proto::KeyValue::key << 3 | 2,
  create_revision_tag = proto::KeyValue::create_revision << 3,
  mod_revision_tag = proto::KeyValue::mod_revision << 3,
  version_tag = proto::KeyValue::version << 3,
  value_tag = proto::KeyValue::value << 3 | 2,
  lease_tag = proto::KeyValue::lease << 3,
};

[[gnu::always_inline]] inline std::uint64_t read_varint(const char*& in) {
  std::uint64_t value = static_cast<unsigned char>(*in++);
  if (value < 0x80) return value;
  value &= 0x7f;
  for (int shift = 7;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*in++);
    value |= static_cast<std::uint64_t>(byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
}

std::uint64_t unsigned_of(std::int64_t value) { return static_cast<std::uint64_t>(value); }

std::size_t field_size(std::int64_t value) { return value == 0 ? 0 : 1 + varint_size(unsigned_of(value)); }
std::size_t field_size(BytesView value) { return value.empty() ? 0 : 1 + varint_size(value.size()) + value.size(); }

char* write_field(char* out, Tag tag, std::int64_t value) {
  if (value == 0) return out;
  *out++ = tag;
  return write_varint(out, unsigned_of(value));
}

char* write_field(char* out, Tag tag, BytesView value) {
  if (value.empty()) return out;
  *out++ = tag;
  return copy_bytes(write_varint(out, value.size()), value);
}

std::size_t message_size(const RecordFields& fields) {
  return field_size(fields.key) + field_size(fields.create_revision.value()) + field_size(fields.mod.main.value()) +
         field_size(fields.version) + field_size(fields.value) + field_size(fields.lease.value());
}

char* write_message(char* out, const RecordFields& fields) {
  out = write_field(out, key_tag, fields.key);
  out = write_field(out, create_revision_tag, fields.create_revision.value());
  out = write_field(out, mod_revision_tag, fields.mod.main.value());
  out = write_field(out, version_tag, fields.version);
  out = write_field(out, value_tag, fields.value);
  return write_field(out, lease_tag, fields.lease.value());
}

/// Fields are in the order of their numbers, and so of their tags.
[[gnu::always_inline]] inline void skip_fields(const char*& in, const char* end, Tag until) {
  while (in != end && *in < until) {
    const bool has_length = (*in++ & 7) == 2;
    const std::uint64_t value = read_varint(in);
    if (has_length) in += value;
  }
}

/// If the field is found, `in` points behind its tag.
[[gnu::always_inline]] inline bool find_field(const char*& in, const char* end, Tag wanted) {
  skip_fields(in, end, wanted);
  return in != end && *in++ == wanted;
}

std::uint64_t far_distance(std::uint64_t ordinal) { return std::uint64_t{1} << (std::countr_zero(ordinal) / 4 * 4); }
bool has_far_link(std::uint64_t ordinal) { return ordinal != 0 && ordinal % 16 == 0; }

/// The header's varints, and where the message begins.
struct Header {
  std::uint64_t ordinal = 0;
  std::uint64_t sub = 0;
  std::uint64_t size = 0;
  const char* message;

  [[gnu::always_inline]] explicit Header(const char* in) {
    const char flags = *in++;
    if (flags & chained_flag) {
      in += sizeof(char*) + Older::size;
      if (flags & far_flag) in += far_bytes;
      ordinal = read_varint(in);
    }
    sub = read_varint(in);
    size = read_varint(in);
    message = in;
  }
};

/// What follows the message of an outline.
struct [[gnu::packed]] Whole {
  const char* message = nullptr;
  std::uint64_t hash = 0;
  std::uint32_t size = 0;
  std::int32_t holders = 0;
};

Whole whole_of(const Header& header) {
  Whole whole;
  std::memcpy(&whole, header.message + header.size, sizeof whole);
  return whole;
}

void store(const Whole& whole, const Header& header) {
  std::memcpy(const_cast<char*>(header.message) + header.size, &whole, sizeof whole);
}

/// The record `far_distance` before the one that will follow `previous`, or none if it may have been freed.
Record::Far find_far(Record previous, Revision compacted) {
  const std::uint64_t ordinal = previous.ordinal() + 1;
  const std::uint64_t target = ordinal - far_distance(ordinal);
  Record record = previous;
  while (record && record.ordinal() > target) {
    const Record::Far far = record.far();
    const bool usable =
        far.target != nullptr && far.main > compacted && record.ordinal() - far_distance(record.ordinal()) >= target;
    record = usable ? Record(far.target) : record.previous();
  }
  return record ? Record::Far{record.data(), record.mod_revision()} : Record::Far{};
}

}  // namespace

std::uint64_t Record::counted_bytes(const RecordFields& fields) { return place_bytes + message_size(fields); }

bool parse(BytesView message, RecordFields& out) {
  Decoder in(message);
  out = RecordFields();
  for (std::uint64_t tag = 0; in.ok() && !in.at_end();) {
    const std::uint64_t former = std::exchange(tag, in.u64());
    if (tag <= former) return false;
    switch (tag) {
      case key_tag:
        out.key = in.bytes();
        break;
      case create_revision_tag:
        out.create_revision = Revision(static_cast<std::int64_t>(in.u64()));
        break;
      case mod_revision_tag:
        out.mod.main = Revision(static_cast<std::int64_t>(in.u64()));
        break;
      case version_tag:
        out.version = static_cast<std::int64_t>(in.u64());
        break;
      case value_tag:
        out.value = in.bytes();
        break;
      case lease_tag:
        out.lease = LeaseId(static_cast<std::int64_t>(in.u64()));
        break;
      default:
        return false;
    }
  }
  return in.ok() && !out.key.empty() && message_size(out) == message.size();
}

Bytes encode(const RecordFields& fields) {
  return Bytes::build(message_size(fields), [&](char* out) { write_message(out, fields); });
}

RecordFields outline_of(RecordFields fields, BytesView message) {
  fields.value = {};
  fields.digest = {hash_of(message, fields.mod, fields.tombstone), static_cast<std::uint32_t>(message.size())};
  return fields;
}

std::uint64_t Record::ordinal() const { return Header(data_).ordinal; }

bool Record::tombstone() const { return *data_ & tombstone_flag; }

BytesView Record::encoded() const {
  const Header header(data_);
  if (!is_large()) return BytesView(header.message, header.size);
  const Whole whole = whole_of(header);
  ASSERT(whole.message != nullptr);
  return BytesView(whole.message, whole.size);
}

std::pair<BytesView, BytesView> Record::around_value() const {
  const Header header(data_);
  const char* in = header.message;
  const char* const end = in + header.size;
  skip_fields(in, end, value_tag);
  const BytesView before(header.message, in);
  skip_fields(in, end, lease_tag);
  return {before, BytesView(in, end)};
}

std::size_t Record::size() const {
  const Header header(data_);
  return is_large() ? whole_of(header).size : header.size;
}

bool Record::is_large() const { return *data_ & large_flag; }
bool Record::is_missing() const { return is_large() && whole_of(Header(data_)).message == nullptr; }

Digest Record::digest() const {
  const Whole whole = whole_of(Header(data_));
  return {whole.hash, whole.size};
}

Bytes Record::share() const {
  const BytesView message = encoded();
  Bytes own = Bytes::attach(message.data(), message.size());
  Bytes shared = own;
  std::move(own).detach();
  return shared;
}

Bytes Record::replace_message(Bytes message) {
  ASSERT(is_large());
  const Header header(data_);
  Whole whole = whole_of(header);
  ASSERT(message.empty() || message.size() == whole.size);
  Bytes former = Bytes::attach(whole.message, whole.size);
  whole.message = std::move(message).detach();
  store(whole, header);
  return former;
}

bool Record::is_held() const { return whole_of(Header(data_)).holders > 0; }

void Record::add_holders(std::int32_t change) {
  ASSERT(is_large());
  const Header header(data_);
  Whole whole = whole_of(header);
  whole.holders += change;
  ASSERT(whole.holders >= 0);
  store(whole, header);
}

BytesView Record::key() const {
  const char* in = Header(data_).message + 1;
  const std::uint64_t size = read_varint(in);
  return BytesView(in, size);
}

BytesView Record::value() const {
  const BytesView message = encoded();
  const char* in = message.data();
  if (!find_field(in, in + message.size(), value_tag)) return {};
  const std::uint64_t size = read_varint(in);
  return BytesView(in, size);
}

std::int64_t Record::integer(int field) const {
  const Header header(data_);
  const char* in = header.message;
  if (!find_field(in, in + header.size, static_cast<Tag>(field << 3))) return 0;
  return static_cast<std::int64_t>(read_varint(in));
}

std::int64_t Record::sub() const { return static_cast<std::int64_t>(Header(data_).sub); }

Record Record::previous() const {
  if (!(*data_ & chained_flag)) return Record();
  char* previous;
  std::memcpy(&previous, data_ + 1, sizeof previous);
  return Record(previous);
}

void Record::forget_previous() {
  ASSERT(*data_ & chained_flag);
  const char* none = nullptr;
  std::memcpy(data_ + 1, &none, sizeof none);
}

std::uint64_t Record::older_bytes() const { return Older(data_).held; }

std::uint64_t Record::recount(Record oldest) {
  Older older(data_);
  const std::uint64_t former = older.held;
  older.held = (older.written - Older(oldest.data_).written) & Older::mask;
  older.store(data_);
  return former - older.held;
}

Record::Far Record::far() const {
  if (!(*data_ & far_flag)) return {};
  Far far;
  std::int64_t main;
  std::memcpy(&far.target, data_ + far_at, sizeof far.target);
  std::memcpy(&main, data_ + far_at + sizeof(char*), sizeof main);
  far.main = Revision(main);
  return far;
}

std::size_t Record::allocation_size() const {
  const Header header(data_);
  return static_cast<std::size_t>(header.message - data_) + header.size + (is_large() ? sizeof(Whole) : 0);
}

std::size_t Record::allocation_size(const RecordFields& fields, Record previous) {
  const std::size_t message = message_size(fields);
  std::size_t header = 1 + varint_size(unsigned_of(fields.mod.sub)) + varint_size(message);
  if (previous) {
    const std::uint64_t ordinal = previous.ordinal() + 1;
    header += sizeof(char*) + Older::size + (has_far_link(ordinal) ? far_bytes : 0) + varint_size(ordinal);
  }
  return header + message + (fields.digest.size > 0 ? sizeof(Whole) : 0);
}

Record Record::write(char* memory, const RecordFields& fields, Record previous, Revision compacted) {
  ASSERT(!fields.key.empty());
  char* out = memory + 1;
  char flags = fields.tombstone ? tombstone_flag : 0;
  if (fields.digest.size > 0) flags |= large_flag;
  if (previous) {
    flags |= chained_flag;
    std::memcpy(out, &previous.data_, sizeof previous.data_);
    const std::uint64_t former_bytes = previous.counted_bytes();
    Older older(previous.data_);
    older.written += former_bytes;
    older.held += former_bytes;
    older.store(memory);
    out = memory + far_at;
    const std::uint64_t ordinal = previous.ordinal() + 1;
    if (has_far_link(ordinal)) {
      flags |= far_flag;
      const Far far = find_far(previous, compacted);
      const std::int64_t main = far.main.value();
      std::memcpy(out, &far.target, sizeof far.target);
      std::memcpy(out + sizeof far.target, &main, sizeof main);
      out += far_bytes;
    }
    out = write_varint(out, ordinal);
  }
  *memory = flags;
  out = write_varint(out, unsigned_of(fields.mod.sub));
  out = write_varint(out, message_size(fields));
  out = write_message(out, fields);
  if (flags & large_flag) {
    const Whole whole{nullptr, fields.digest.hash, fields.digest.size};
    std::memcpy(out, &whole, sizeof whole);
  }
  return Record(memory);
}

}  // namespace metastore::mvcc
