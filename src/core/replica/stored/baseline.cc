#include "core/replica/stored/baseline.h"

#include <map>
#include <vector>

#include "core/base/assert.h"
#include "core/replica/stored/image.h"
#include "core/replica/stored/state_rows.h"

namespace metastore {

Bytes baseline_of(const kv::Applier& applier, const Members& members) {
  RowWriter rows;
  put_members(rows, members);
  put_accounts(rows, applier.accounts());
  applier.lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds) {
    if (remaining_seconds != 0) put_lease(rows, id, ttl_seconds, remaining_seconds);
  });
  return rows.take();
}

void apply_baseline(BytesView rows, kv::Applier& applier, Members& members, Instant now) {
  if (rows.empty()) return;
  ASSERT(are_rows(rows));
  Image leaders;
  RowReader reader(rows);
  while (const std::optional<Row> row = reader.next()) ASSERT(leaders.take(row->table, row->key, *row->value).ok());
  members.adopt(leaders.members);
  applier.accounts().adopt(leaders.applier->accounts());

  std::map<LeaseId, std::int64_t> notes;
  leaders.applier->lessor().all([&](LeaseId id, std::int64_t, std::int64_t seconds) { notes[id] = seconds; });
  std::vector<lease::Remaining> differing;
  applier.lessor().all([&](LeaseId id, std::int64_t, std::int64_t seconds) {
    const auto found = notes.find(id);
    const std::int64_t theirs = found == notes.end() ? 0 : found->second;
    if (seconds != theirs) differing.push_back({id, theirs});
  });
  for (const lease::Remaining& remaining : differing) applier.lessor().note(remaining, now);
}

}  // namespace metastore
