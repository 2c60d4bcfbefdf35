// What a backup must preserve, as a few numbers. They are taken from the store in memory, so they share nothing with
// the path through checkpoints and bbolt's pages that they check.
#ifndef METASTORE_SIM_ORACLES_STORAGE_FINGERPRINT_H_
#define METASTORE_SIM_ORACLES_STORAGE_FINGERPRINT_H_

#include <cstdint>

#include "core/base/crc32c.h"
#include "core/replica/replica.h"

namespace metastore::sim {

struct Fingerprint {
  Fingerprint(const mvcc::Store& store, std::uint64_t state_) : state(state_), bytes(store.encoded_bytes()) {
    const auto add = [&](mvcc::Record record) {
      records =
          crc32c_extend(records ^ static_cast<std::uint32_t>(record.revision().sub), store.values().recall(record));
      return true;
    };
    store.range(mvcc::KeyRange::all(), store.compact_revision(), add);
    store.history(store.compact_revision(), add);
  }
  /// Without the member table, which a restore replaces.
  explicit Fingerprint(const Replica& replica)
      : Fingerprint(replica.store(), replica.hash() - replica.members().hash()) {}
  /// What a backup of the replica must hold: each lease has its whole time.
  static Fingerprint of_backup(const Replica& replica) {
    const lease::Lessor& noted = replica.applier().lessor();
    lease::Lessor whole;
    noted.all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t) { ASSERT(whole.restore(id, ttl_seconds, 0)); });
    Fingerprint expected(replica);
    expected.state += whole.hash() - noted.hash();
    return expected;
  }
  bool operator==(const Fingerprint&) const = default;

  std::uint64_t state;  ///< Revisions, current keys, leases, alarms, users and roles.
  std::uint64_t bytes;
  std::uint32_t records = 0;  ///< Everything that a read or a watch can still see.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_FINGERPRINT_H_
