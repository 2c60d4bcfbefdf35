// The bytes of the log: frames, records and their bodies, in the format of etcd's WAL (docs/internals/disk_format.md).
// Encoding collects frames for one write. Decoding accepts exactly what encoding writes, so that it also finds a bit
// flip outside the checksummed data. Pure: it uses no files.
#ifndef METASTORE_STORAGE_WAL_RECORD_H_
#define METASTORE_STORAGE_WAL_RECORD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/base/tagged.h"
#include "core/raft/types.h"

namespace metastore::storage {

enum class RecordType : std::uint8_t { metadata = 1, entry = 2, hard_state = 3, crc = 4, snapshot = 5 };

/// Stands before each record: its size, and how many bytes of padding follow.
using LengthWord = std::array<char, 8>;

/// The member to which a log belongs. Every segment contains it.
struct Metadata {
  MemberId member_id;
  ClusterId cluster_id;
  bool operator==(const Metadata&) const = default;
};

/// Collects frames, each with the chain's checksum after it. Small payloads are copied into one buffer. Large ones are
/// only viewed, so they must outlive the use of parts(). Memory is kept between batches.
class FrameBuffer {
 public:
  explicit FrameBuffer(std::uint32_t crc) : crc_(crc) {}

  void add_crc();
  void add(const Metadata& metadata);
  void add(const raft::Entry& entry);
  void add(const raft::HardState& hard_state);
  void add(const raft::Mark& mark);

  /// The frames since the last clear(), to be written one after another. Valid until the next call.
  std::span<const BytesView> parts();
  std::size_t size() const { return size_; }
  /// The chain's checksum after the last frame.
  std::uint32_t crc() const { return crc_; }
  void clear();

  /// An upper bound of the frame size of an entry with `data_size` bytes of data.
  static constexpr std::size_t frame_size_bound(std::size_t data_size) { return data_size + 80; }

 private:
  /// A large payload, and how much of buffer_ comes before it.
  struct Viewed {
    std::size_t buffer_before;
    BytesView bytes;
  };
  void add_frame(RecordType type, BytesView payload);

  std::uint32_t crc_;
  std::size_t size_ = 0;
  std::string body_;    ///< The record's data up to its payload, while the record is being added.
  std::string buffer_;  ///< Everything except large payloads.
  std::vector<Viewed> viewed_;
  std::vector<BytesView> parts_;
};

LengthWord encode_length_word(std::size_t record_size);
/// The size of the record after this length word. Returns none if the word is cut off, zero, larger than any record or
/// has the wrong padding.
std::optional<std::size_t> decode_length_word(BytesView bytes);

/// One frame in a segment. `data` views the segment.
struct Frame {
  RecordType type = RecordType::metadata;
  std::uint32_t crc = 0;
  BytesView data;
  std::size_t size = 0;  ///< Including length word and padding: the next frame begins after it.
};

/// Why bytes are not a frame, as part of a sentence.
struct Damage {
  std::string_view reason;
};

/// Decodes the frame at the front of `bytes`. Does not check the checksum, which depends on the previous frames.
Result<Frame, Damage> decode_frame(BytesView bytes);
/// The size of the record in the frame at the front of `bytes`, computed from the record itself, not from the length
/// word. Returns none unless the record is complete and its checksum follows from that of the previous frame.
std::optional<std::size_t> stated_record_size(BytesView bytes, std::uint32_t crc_before);
/// A frame up to its data: the length word, and three numbers with their tags.
inline constexpr std::size_t frame_head_bytes_max = 48;
/// The size of a record with data, as the head of its frame states it. Nothing is checked, so it may be any number.
std::uint64_t record_size_in_head(BytesView head);
/// Whether the frame's checksum follows from that of the previous frame. A Crc record must repeat it.
bool follows(const Frame& frame, std::uint32_t crc_before);

std::optional<Metadata> decode_metadata(BytesView data);
std::optional<raft::Entry> decode_entry(BytesView data);
std::optional<raft::HardState> decode_hard_state(BytesView data);
std::optional<raft::Mark> decode_mark(BytesView data);

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WAL_RECORD_H_
