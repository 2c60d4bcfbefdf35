// The key under which etcd stores a change: main and sub revision, big-endian, and a letter for a tombstone. HashKV and
// snapshot files contain these keys.
#ifndef METASTORE_CORE_MVCC_ETCD_KEY_H_
#define METASTORE_CORE_MVCC_ETCD_KEY_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/mvcc/revision.h"

namespace metastore::mvcc {

class EtcdKey {
 public:
  EtcdKey(RevisionPair revision, bool is_tombstone) : size_(is_tombstone ? 18 : 17) {
    write(0, revision.main.value());
    bytes_[8] = '_';
    write(9, revision.sub);
    bytes_[17] = 't';
  }
  BytesView view() const { return {bytes_.data(), size_}; }

 private:
  void write(std::size_t at, std::int64_t number) {
    for (int shift = 56; shift >= 0; shift -= 8) {
      bytes_[at++] = static_cast<char>(static_cast<std::uint64_t>(number) >> shift);
    }
  }

  std::array<char, 18> bytes_;
  std::size_t size_;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_ETCD_KEY_H_
