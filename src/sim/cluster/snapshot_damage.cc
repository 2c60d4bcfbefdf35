#include "sim/cluster/snapshot_damage.h"

#include "core/replica/snapshots/snapshot_sender.h"
#include "core/replica/stored/state_rows.h"

namespace metastore::sim {

bool SnapshotDamage::strike(SnapshotPart& part) {
  const Id id{part.term, part.image};
  Transfer& transfer = transfers_.try_emplace(id, Transfer{prng_.chance(percent_, 100)}).first->second;
  if (transfer.is_doomed && !transfer.damaged && part.number == transfer.parts) {
    ++transfer.parts;
    if (part.is_last || prng_.chance(1, 8)) transfer.damaged = damage(part);
  }
  if (!transfer.damaged || transfer.damaged->number != part.number) return false;
  damaged_.insert(id);
  part = *transfer.damaged;
  return true;
}

SnapshotPart SnapshotDamage::damage(SnapshotPart part) {
  std::string rows(part.rows.view());
  RowWriter more;
  switch (prng_.below(7)) {
    case 0:
      ++part.checksum;
      return part;
    case 1:
      // An early end has no hash at all.
      part.is_last = true;
      ++part.state_hash;
      return part;
    case 2:
      if (rows.empty()) rows = "?";
      rows[prng_.below(rows.size())] ^= 1;
      part.rows = Bytes::copy_of(rows);
      return part;
    case 3:
      more.erase(Table::state, row_keys::applied);
      break;
    case 4:
      more.put(static_cast<Table>(prng_.below(static_cast<std::uint64_t>(Table::alarms) + 1)), "?", "?");
      break;
    case 5:
      put_applied(more, {.index = LogIndex(1), .term = part.term.next()});
      break;
    default:
      more.put(Table::alarms, std::string(NumberKey(1).view()).append(NumberKey(1).view()), "");
  }
  // The checksum covers the added row, so a later check must find it.
  rows += more.take().view();
  part.checksum += checksum_of(0, rows) - checksum_of(0, part.rows.view());
  part.rows = Bytes::copy_of(rows);
  return part;
}

}  // namespace metastore::sim
