#include "sim/oracles/storage/waste.h"

#include <algorithm>
#include <set>

#include "core/replica/stored/state_rows.h"

namespace metastore::sim {
namespace {

/// A compaction keeps all records of its own revision, and of each other key the last one before it, unless that is a
/// tombstone.
struct CompactedSearch final : port::RowVisitor {
  explicit CompactedSearch(Revision compacted_) : compacted(compacted_) {}
  bool wants_more() const override { return !is_found && last <= compacted; }
  port::StorageStatus row(BytesView key, BytesView value) override {
    mvcc::RecordFields record;
    last = decode_revision(key)->main;
    if (last > compacted || !parse_record_row(value, record)) return Done{};
    is_found = earlier_keys.contains(record.key) || (record.tombstone && last < compacted);
    if (last < compacted) earlier_keys.emplace(record.key);
    return Done{};
  }

  Revision compacted;
  Revision last;
  std::set<std::string, std::less<>> earlier_keys;
  bool is_found = false;
};

struct RowCount final : port::RowVisitor {
  port::StorageStatus row(BytesView, BytesView) override {
    ++rows;
    return Done{};
  }
  std::size_t rows = 0;
};

}  // namespace

bool has_compacted_record(const Subject& subject, Revision compacted) {
  CompactedSearch search(compacted);
  storage::Checkpointer* const checkpointer = subject.member->checkpointer();
  return checkpointer != nullptr && checkpointer->jobs().engine->read(Table::records, search).ok() && search.is_found;
}

std::string find_waste(const Subject& subject) {
  const Replica& replica = subject.replica();
  if (subject.member->checkpointer() == nullptr || !replica.has_store()) return "";
  if (std::ranges::contains(subject.files->names_in("member/db"), "staged"))
    return "a member keeps the file of a snapshot";
  RowCount leases;
  if (subject.member->checkpointer()->jobs().engine->read(Table::leases, leases).ok() &&
      leases.rows > replica.lessor().size())
    return "an engine keeps a lease that has ended";
  // A trace keeps compacted records until a Defragment purges it.
  if (subject.plan.tuning.trace_bytes == 0 && has_compacted_record(subject, replica.store().compact_revision()))
    return "an engine keeps a compacted record";
  return "";
}

}  // namespace metastore::sim
