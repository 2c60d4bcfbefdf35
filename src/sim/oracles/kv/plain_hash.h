// What HashKV must answer, computed at once and in the plainest way. Members that agree with each other may still
// differ from etcd. Source: etcd's server/storage/mvcc/hash.go.
#ifndef METASTORE_SIM_ORACLES_KV_PLAIN_HASH_H_
#define METASTORE_SIM_ORACLES_KV_PLAIN_HASH_H_

#include <cstdint>
#include <map>
#include <string>

#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/kv/message.h"
#include "core/mvcc/store.h"
#include "core/proto/field_numbers.h"

namespace metastore::sim {

/// Requires: the revision can be read.
inline std::uint32_t plain_hash(const mvcc::Store& store, Revision revision) {
  const Revision compacted = store.compact_revision();
  std::map<mvcc::RevisionPair, mvcc::Record> rows;
  const auto add = [&](mvcc::Record record) {
    if (record.mod_revision() > revision) return false;
    rows.emplace(record.revision(), record);
    return true;
  };
  store.range(mvcc::KeyRange::all(), revision, add);
  if (rows.empty() && compacted > Revision()) store.range(mvcc::KeyRange::all(), compacted, add);
  store.history(compacted.next(), add);
  std::uint32_t hash = crc32c_extend(0, "key");
  for (const auto& [pair, row] : rows) {
    const mvcc::Record record = row;
    std::string key = big_endian(static_cast<std::uint64_t>(pair.main.value()), 8) + "_" +
                      big_endian(static_cast<std::uint64_t>(pair.sub), 8);
    if (record.tombstone())
      key.append("t").append(
          kv::build_message([&](auto& out) { out.text(proto::KeyValue::key, record.key()); }).view());
    hash = crc32c_extend(crc32c_extend(hash, key), record.tombstone() ? "" : store.values().recall(record));
  }
  return hash;
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_PLAIN_HASH_H_
