// The response to a range, a delete or a txn, which may hold any number of records. It refers to them by listings, and
// is measured and encoded in slices. A txn's ranges and a delete's previous values are listings like any other: each
// reads the store at the moment of its operation.
#ifndef METASTORE_CORE_KV_ANSWER_H_
#define METASTORE_CORE_KV_ANSWER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/kv/listing.h"
#include "core/kv/response.h"
#include "core/kv/spliced.h"

namespace metastore::kv {

/// The response to one operation.
struct AnswerItem {
  /// Numbered like the fields of ResponseOp.
  enum class Of : std::uint8_t { nothing, range, put, delete_range, txn };

  Of of = Of::nothing;
  std::uint32_t depth = 0;              ///< How many txns are around it.
  Revision revision = {};               ///< For its header; 0 in a nested txn.
  std::uint64_t number = 0;             ///< The keys that a delete has deleted. 1 if a txn has succeeded.
  std::optional<Listing> listing = {};  ///< The records of a range, or the previous ones of a change.
  std::uint64_t size_bytes = 0;         ///< Of its message, once the answer is measured.
  METASTORE_FIELDS(of, depth, revision, number, listing, size_bytes);
};

class Answer {
 public:
  Answer() = default;
  /// `items`: the request's own first; each txn is followed by the operations of its branch. A stream gets a range in
  /// several messages.
  Answer(const Header& header, std::vector<AnswerItem> items, bool is_stream = false);

  /// The oldest revision that it reads. It must stay pinned in the store until the answer has ended.
  Revision pinned() const { return pinned_; }
  bool is_of_range() const { return items_.front().of == AnswerItem::Of::range; }
  bool is_of_failed_txn() const { return items_.front().of == AnswerItem::Of::txn && items_.front().number == 0; }
  bool is_stream() const { return is_stream_; }
  bool is_of_one_current_key() const { return is_of_range() && items_.front().listing->is_of_one_current_key(); }

  /// Whether it names each of its keys, and has no range of them.
  bool is_by_key() const;

  /// Continues the first pass and subtracts the keys that it looks at from `keys`. Returns true once the pass is over.
  bool measure(const mvcc::Store& store, std::uint64_t& keys);
  bool is_measured() const { return measured_ == items_.size(); }
  /// The records that measure() has begun to sort by value since the last call.
  SortedValues take_sorted() { return std::exchange(sorted_, {}); }
  /// The size of the whole response, if it is one message.   Requires: measured.
  std::uint64_t message_bytes() const { return items_.front().size_bytes; }

  /// It is empty if `keys` was used up before the next record.
  struct Part : Spliced {
    /// The size of the message that begins here; 0 if this part continues the last one.
    std::uint64_t message_bytes = 0;
  };
  /// The next part, with at most `bytes_max` bytes of records; a larger record is a part of its own. A unary answer
  /// of one part shares nothing, if it has at most `copied_bytes_max`.
  /// Requires: measured, and not finished. None of ahead() is missing.
  Part read(const mvcc::Store& store, std::uint64_t& keys, std::uint64_t bytes_max,
            std::uint64_t copied_bytes_max = UINT64_MAX);
  /// The records whose values that part would have.   Requires: measured.
  std::vector<mvcc::Record> ahead(const mvcc::Store& store, std::uint64_t keys = any_keys,
                                  std::uint64_t bytes_max = UINT64_MAX) const;
  bool is_finished() const { return read_ == items_.size(); }
  /// Both passes at once.   Requires: nothing was read, and no value that it needs is missing.
  Bytes whole(const mvcc::Store& store);

  /// Called when the answer continues in a later step. Frees what can be found again.
  void pause();
  /// The approximate memory that it needs between steps.
  std::uint64_t held_bytes() const { return held_bytes_; }

 private:
  static constexpr std::uint64_t any_keys = UINT64_MAX / 2;

  void add_up_sizes();
  template <typename Out>
  void write_start(Out& out, const AnswerItem& item) const;

  Header header_;
  std::vector<AnswerItem> items_;
  bool is_stream_ = false;
  Revision pinned_ = mvcc::unpinned;
  // Counted in items.
  std::size_t measured_ = 0;
  std::size_t read_ = 0;
  std::size_t paused_ = 0;
  bool is_within_ = false;  ///< The next item to read has begun.
  std::uint64_t held_bytes_ = 0;
  SortedValues sorted_;
  // Of no use between steps: sorted_.
  METASTORE_FIELDS(header_, items_, is_stream_, pinned_, measured_, read_, paused_, is_within_, held_bytes_);
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_ANSWER_H_
