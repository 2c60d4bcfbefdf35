#include "storage/compacted_records.h"

#include <doctest/doctest.h>

#include "core/base/prng.h"
#include "core/replica/stored/state_rows.h"
#include "storage/engine_memory.h"

namespace metastore::storage::compacted_records_test {

void save(mvcc::Store& store, port::Engine& engine) {
  RowWriter rows;
  store.take_changes([&](mvcc::Record record) { put_record(rows, record); },
                     [&](mvcc::RevisionPair revision) { rows.erase(Table::records, NumberKey(revision).view()); });
  REQUIRE(engine.write({{}, rows.take()}).ok());
}

TEST_CASE("a start erases exactly the records that the store has freed, with any amount of memory") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    Prng prng(seed, "changes");
    mvcc::Store store;
    for (int i = 0; i < 200; ++i) {
      mvcc::Transaction changes(store);
      for (std::uint64_t left = 1 + prng.below(3); left > 0; --left) {
        const std::string key = std::to_string(prng.below(30));
        if (prng.chance(1, 3)) {
          changes.delete_range({key});
        } else {
          changes.put(key, std::string(prng.chance(1, 10) ? 2'000 : 1, 'v'), LeaseId());
        }
      }
      changes.commit();
    }
    EnginesMemory freed;
    save(store, *freed.open().value());
    EnginesMemory kept = freed;
    const Revision compacted(prng.between(2, store.current_revision().value()));
    REQUIRE(store.compact(compacted).ok());
    REQUIRE(store.compact_some(SIZE_MAX));
    save(store, *freed.open().value());
    CHECK(erase_compacted(*kept.open().value(), compacted, seed * 200).value() == store.freed_records());
    CHECK(kept.tables == freed.tables);
  }
}

}  // namespace metastore::storage::compacted_records_test
