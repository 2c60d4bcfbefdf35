// The records of one range, read in slices, so that no step of the replica takes long (law 9). A first pass selects
// them and adds up their sizes, because gRPC sends the length of a message first. A second pass hands them out. A
// listing stores only its position in the store, unless the records must be sorted (etcd: Ranges).
#ifndef METASTORE_CORE_KV_LISTING_H_
#define METASTORE_CORE_KV_LISTING_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/kv/request.h"
#include "core/kv/response.h"
#include "core/kv/selection.h"
#include "core/mvcc/store.h"

namespace metastore::kv {

/// The large records that a sort by value needs in memory until its first pass is over.
struct SortedValues {
  std::vector<mvcc::Record> records;
  bool are_all = false;  ///< They replace the records that the sort has asked for so far, instead of adding to them.
};

/// 1. All slices show the store at one moment, whatever was written or compacted since.
/// 2. So pinned() must stay pinned in the store until the listing has ended.
/// Deviates: records that a sort treats as equal stay in key order; etcd leaves their order undefined.
class Listing {
 public:
  Listing() = default;
  /// `moment` takes the place of the request's revision.
  Listing(const RangeRequest& request, mvcc::Moment moment);

  Revision pinned() const { return moment_.revision(); }
  Shown shown() const { return shown_; }
  bool is_by_key() const { return end_.empty(); }
  bool is_of_one_current_key() const { return is_by_key() && request_.revision <= 0; }

  /// Continues the first pass and subtracts the keys that it looks at from `keys`. Returns true once the pass is over.
  /// A sort by value adds the large records that it takes to `sorted`, and stops if one is missing.
  bool measure(const mvcc::Store& store, std::uint64_t& keys, SortedValues& sorted);
  /// These three require that the first pass is over. The size is that of all records as fields of a response.
  std::uint64_t size_bytes() const { return selected_bytes_; }
  std::uint64_t count() const { return count_; }
  bool has_more() const { return passed_ > selected_; }

  /// Records that are sent together.
  struct Slice {
    std::uint64_t bytes_max = 0;  ///< Only a first record may exceed it.
    std::uint64_t bytes = 0;
    std::vector<mvcc::Record> records = {};
  };
  /// Adds the next records, as far as `keys` and the slice allow. Returns true once all were read.
  /// Requires: the first pass is over.
  bool read(const mvcc::Store& store, std::uint64_t& keys, Slice& slice) {
    return read(store, keys, slice, read_, next_key_);
  }
  /// The same, but the records count as not read.
  bool peek(const mvcc::Store& store, std::uint64_t& keys, Slice& slice) const;

  /// Called when the listing continues in a later step. Frees what can be found again.
  void pause();
  /// The memory that it needs between steps: its keys, and the records of a sorted answer.
  std::uint64_t held_bytes() const;

 private:
  enum class Phase : std::uint8_t { selecting, sorting, counting, reading };
  /// Records that were found and sorted together.
  struct Run {
    std::vector<mvcc::Record> records;
    std::size_t next = 0;
    std::uint64_t place = 0;  ///< Among the runs, which follow each other in the order of their keys.
    SortKey front = {};       ///< Of the next record, while the runs are merged.
    // Rebuilt: front.
    METASTORE_FIELDS(records, next, place);
  };

  mvcc::KeyRange from(const std::string& next_key) const { return {next_key.empty() ? key_ : next_key, end_}; }
  mvcc::KeyRange rest() const { return from(next_key_); }
  bool read(const mvcc::Store& store, std::uint64_t& keys, Slice& slice, std::uint64_t& done,
            std::string& next_key) const;
  void select(const mvcc::Store& store, std::uint64_t& keys, SortedValues& sorted);
  /// Adds the large records among the next `keys` keys to `sorted`. Returns how many keys they cover.
  std::uint64_t add_large(const mvcc::Store& store, std::uint64_t keys, SortedValues& sorted) const;
  std::vector<mvcc::Record> records_of_runs() const;
  /// Makes a run of the first ones of `records`, as far as the limit lets them through.
  void add_run(std::vector<mvcc::Record> records);
  void end_selection(bool counts_on);
  void sort(std::uint64_t& keys);
  void count(const mvcc::Store& store, std::uint64_t& keys);
  /// Adds a record to the answer.
  void add(mvcc::Record record);
  /// How many of `records` the request's limit lets through.
  std::uint64_t limited(std::uint64_t records) const;
  bool has_reached_limit() const { return limited(selected_ + 1) == selected_; }

  RangeRequest request_;  ///< Without its range.
  std::string key_;
  std::string end_;
  mvcc::Moment moment_;
  Shown shown_ = Shown::all;

  Phase phase_ = Phase::selecting;
  std::string next_key_;  ///< Where to continue. Empty: at the beginning.
  std::uint64_t fetched_ = 0;
  std::uint64_t passed_ = 0;
  std::uint64_t sorted_ = 0;
  std::uint64_t selected_ = 0;
  std::uint64_t selected_bytes_ = 0;
  std::uint64_t count_ = 0;
  bool counts_on_ = false;  ///< Everything was fetched; only the keys after `next_key_` are still counted.

  bool is_kept_ = false;            ///< `kept_` contains all selected records.
  std::vector<mvcc::Record> kept_;  ///< In the order of the answer.
  /// A heap ordered by each run's first record, while the runs are merged into `kept_`.
  std::vector<Run> runs_;
  std::uint64_t read_ = 0;  ///< The number of selected records that were read.
  METASTORE_FIELDS(request_, key_, end_, moment_, shown_, phase_, next_key_, fetched_, passed_, sorted_, selected_,
                   selected_bytes_, count_, counts_on_, is_kept_, kept_, runs_, read_);
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_LISTING_H_
