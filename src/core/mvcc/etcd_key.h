// The key under which etcd stores a change: main and sub revision, big-endian, and a letter for a tombstone. HashKV and
// snapshot files contain these keys.
#ifndef METASTORE_CORE_MVCC_ETCD_KEY_H_
#define METASTORE_CORE_MVCC_ETCD_KEY_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/endian.h"
#include "core/mvcc/revision.h"

namespace metastore::mvcc {

class EtcdKey {
 public:
  EtcdKey(RevisionPair revision, bool is_tombstone) : size_(is_tombstone ? 18 : 17) {
    store_big(bytes_.data(), static_cast<std::uint64_t>(revision.main.value()), 8);
    bytes_[8] = '_';
    store_big(bytes_.data() + 9, static_cast<std::uint64_t>(revision.sub), 8);
    bytes_[17] = 't';
  }
  BytesView view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 18> bytes_;
  std::size_t size_;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_ETCD_KEY_H_
