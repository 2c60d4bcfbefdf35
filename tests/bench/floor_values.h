// The least work of a store whose values are on disk, for the floor of the sweep. It reads each value from the page
// cache with one system call, and checks its hash. It has no threads, limits, deletes or leases.
#ifndef METASTORE_TESTS_BENCH_FLOOR_VALUES_H_
#define METASTORE_TESTS_BENCH_FLOOR_VALUES_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <vector>

#include "core/mvcc/hash.h"
#include "core/proto/field_numbers.h"
#include "storage/posix/file_posix.h"
#include "tools/bench/wire.h"

namespace metastore::bench {

class FloorValues {
 public:
  /// Where one revision of a key is in the file. It is stored as a field of a RangeResponse.
  struct Place {
    std::uint64_t revision;
    std::uint64_t offset;
    std::size_t size;
    std::uint64_t hash;
  };

  explicit FloorValues(storage::PosixFile& file) : file_(file) {}

  /// Appends the record to the file, and returns its size. The caller syncs it.
  std::size_t put(BytesView request, std::uint64_t revision) {
    const BytesView key = bytes_in(request, proto::PutRequest::key);
    std::vector<Place>& places = keys_[std::string(key)];
    BytesView value = bytes_in(request, proto::PutRequest::value);
    if (number_in(request, proto::PutRequest::ignore_value) != 0) value = value_at(places.back());
    const std::string fields = bytes_field(proto::KeyValue::key, key) +
                               number_field(proto::KeyValue::mod_revision, revision) +
                               field_head(proto::KeyValue::value, value.size());
    record_.assign(field_head(proto::RangeResponse::kvs, fields.size() + value.size())).append(fields);
    append_bytes(record_, value);
    const BytesView record = record_;
    ASSERT(file_.write_at(end_, {&record, 1}).ok());
    places.push_back({revision, std::exchange(end_, end_ + record.size()), record.size(), mvcc::hash_of(record)});
    return record.size();
  }

  /// The records of the keys from `key` to `end`. The revision 0 is the newest one, and the limit 0 is none.
  std::vector<Place> find(BytesView key, BytesView end, std::uint64_t revision = 0, std::uint64_t limit = 0) const {
    std::vector<Place> found;
    for (const auto& [name, places] : std::ranges::subrange(keys_.lower_bound(key), keys_.end())) {
      if ((end.empty() ? name != key : name >= end) || (limit != 0 && found.size() == limit)) break;
      const auto after =
          revision == 0 ? places.end() : std::ranges::upper_bound(places, revision, {}, &Place::revision);
      if (after != places.begin()) found.push_back(after[-1]);
    }
    return found;
  }

  static std::size_t size_of(std::span<const Place> places) {
    return std::ranges::fold_left(places | std::views::transform(&Place::size), 0UZ, std::plus());
  }

  Bytes read(std::span<const Place> places) {
    return Bytes::build(size_of(places), [&](char* out) {
      for (const Place& place : places) read(place, std::exchange(out, out + place.size));
    });
  }

  /// It is valid until the next call.
  BytesView value_at(const Place& place) {
    buffer_.resize(std::max(buffer_.size(), place.size));
    read(place, buffer_.data());
    return value_of({buffer_.data(), place.size});
  }

  static BytesView value_of(BytesView record) {
    return bytes_in(bytes_in(record, proto::RangeResponse::kvs), proto::KeyValue::value);
  }

 private:
  void read(const Place& place, char* out) {
    ASSERT(file_.read_at(place.offset, {out, place.size}).ok());
    ASSERT(mvcc::hash_of(BytesView(out, place.size)) == place.hash);
  }

  storage::PosixFile& file_;
  std::map<std::string, std::vector<Place>, std::less<>> keys_;
  std::uint64_t end_ = 0;
  std::string record_;
  std::string buffer_;
};

}  // namespace metastore::bench

#endif  // METASTORE_TESTS_BENCH_FLOOR_VALUES_H_
