// One change of one key, as a view of one packed allocation: a small header, then the bytes of an encoded
// mvccpb.KeyValue, which range replies and watch events copy unchanged. A tombstone contains only its key and
// mod_revision, which is what a DELETE event shows. A Record owns nothing. It is valid until the next compact_some(),
// or until the transaction that wrote it is dropped.
//
//   flags | previous, older | far, far_main | ordinal | sub | size | KeyValue message, `size` bytes
//         | chained         | far           | chained |
//
// A record with a large value is an outline: its message lacks the value. A reference to the whole message follows,
// with its hash, its size and the number of its holders. It is null while the value is only on disk (values.h).
//
// The records of one key form a chain from the newest to the oldest, through all its generations. `ordinal` counts the
// links to the key's first record. Every 16th record also has a far link that skips 16, 256, 4,096 ... records, so that
// an old revision of a busy key is found in logarithmic time. The store checks the revision of a far link before it
// follows the link, because the target may have been compacted. `older` has the bytes of the records before it.
#ifndef METASTORE_CORE_MVCC_RECORD_H_
#define METASTORE_CORE_MVCC_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/mvcc/revision.h"
#include "core/proto/field_numbers.h"

namespace metastore::mvcc {

/// What an outline knows of its whole message.
struct Digest {
  std::uint64_t hash = 0;  ///< See hash.h.
  std::uint32_t size = 0;

  bool operator==(const Digest&) const = default;
  METASTORE_FIELDS(hash, size);
};

/// The contents of a record.
struct RecordFields {
  BytesView key;
  Revision create_revision;
  RevisionPair mod;
  std::int64_t version = 0;
  BytesView value;
  LeaseId lease;
  bool tombstone = false;
  Digest digest = {};  ///< If it has a size, these are the fields of an outline, and `value` is empty.
};

/// The mvccpb.KeyValue message with these fields.
Bytes encode(const RecordFields& fields);
/// The outline of `message`, which has these fields.
RecordFields outline_of(RecordFields fields, BytesView message);

/// Reads the fields of a record's message, as views into it. The revision within the request and the tombstone flag are
/// stored elsewhere. Returns false if `message` is not what a record would contain.
bool parse(BytesView message, RecordFields& out);

class Record {
 public:
  static constexpr std::uint64_t place_bytes = 16;  ///< See counted_bytes().

  Record() = default;
  explicit Record(char* data) : data_(data) {}

  explicit operator bool() const { return data_ != nullptr; }
  /// Compares identity, not contents.
  bool operator==(const Record&) const = default;

  BytesView key() const;
  Revision create_revision() const { return Revision(integer(proto::KeyValue::create_revision)); }
  Revision mod_revision() const { return Revision(integer(proto::KeyValue::mod_revision)); }
  std::int64_t version() const { return integer(proto::KeyValue::version); }
  /// Requires: !is_missing().
  BytesView value() const;
  LeaseId lease() const { return LeaseId(integer(proto::KeyValue::lease)); }
  bool tombstone() const;
  /// Its place among the changes of its revision.
  std::int64_t sub() const;
  RevisionPair revision() const { return {mod_revision(), sub()}; }
  /// The mvccpb.KeyValue message.   Requires: !is_missing().
  BytesView encoded() const;
  /// The part of that message before the value, and the part after it.
  std::pair<BytesView, BytesView> around_value() const;
  /// The size of the message.
  std::size_t size() const;
  /// Its size for the quota: the message, and a fixed estimate of the rest, so that it is equal on all members.
  std::uint64_t counted_bytes() const { return place_bytes + size(); }
  static std::uint64_t counted_bytes(const RecordFields& fields);

  /// Asks the processor to load its beginning, which usually has all fields before the value.
  /// g++ would drop the call of a function that only prefetches.
  [[gnu::always_inline]] void prefetch() const {
    __builtin_prefetch(data_);
    __builtin_prefetch(data_ + 63);
  }

  /// Whether its value can leave memory.
  bool is_large() const;
  /// Whether its value is only on disk.
  bool is_missing() const;
  /// Requires, here and below: is_large().
  Digest digest() const;
  /// The same bytes as encoded(), which stay valid without the record.
  Bytes share() const;
  /// Whether a reader keeps its value in memory (holds.h).
  bool is_held() const;

  /// The following functions are for the store only.
  struct Far {
    char* target = nullptr;
    Revision main;
  };
  static std::size_t allocation_size(const RecordFields& fields, Record previous);
  /// Writes a record into `memory`. Requires: allocation_size(fields, previous) bytes there.
  static Record write(char* memory, const RecordFields& fields, Record previous, Revision compacted);
  std::size_t allocation_size() const;
  std::uint64_t ordinal() const;
  Record previous() const;
  Far far() const;
  void forget_previous();
  /// Returns the former message. Either may be empty.   Requires, for both: is_large().
  Bytes replace_message(Bytes message);
  void add_holders(std::int32_t change);
  /// The counted bytes of the key's earlier records. Those that were freed count until recount().
  std::uint64_t older_bytes() const;
  /// Returns by how much they fall.   Requires: older_bytes() > 0, and `oldest` is the end of this record's chain.
  std::uint64_t recount(Record oldest);
  char* data() const { return data_; }

 private:
  std::int64_t integer(int field) const;

  char* data_ = nullptr;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_RECORD_H_
