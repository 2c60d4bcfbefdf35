// Reads whose large response has no revision, such as the keys of a lease. No cursor could continue it in a later
// step, so it is built whole. Each waits here until the scheduler has room for all of it.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_WHOLE_READS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_WHOLE_READS_H_

#include <cstdint>
#include <map>
#include <utility>

#include "core/base/fields.h"
#include "core/base/scheduler.h"
#include "core/replica/requests/reads.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

class WholeReads {
 public:
  explicit WholeReads(Scheduler& scheduler) : scheduler_(scheduler) {}

  void add(RequestId id, Read read, std::uint64_t bytes) {
    const Cursor cursor{read.caller.connection};
    Entry& entry = entries_.try_emplace(id, Entry{std::move(read), cursor}).first->second;
    scheduler_.ask(entry.cursor, {Grant::Of::whole_read, id, true, bytes});
  }
  bool contains(RequestId id) const { return entries_.contains(id); }
  /// Requires: contains(id).
  Read take(RequestId id) {
    Entry entry = std::move(entries_.extract(id).mapped());
    scheduler_.withdraw(entry.cursor);
    return std::move(entry.read);
  }
  /// Drops the reads that have timed out.
  void forget_late(const Waiting& waiting) {
    for (auto next = entries_.begin(); next != entries_.end();) {
      const auto& [id, entry] = *next++;
      if (!waiting.contains(entry.read.key)) take(id);
    }
  }

 private:
  struct Entry {
    Read read;
    Cursor cursor;
    METASTORE_FIELDS(read, cursor);
  };

  Scheduler& scheduler_;
  std::map<RequestId, Entry> entries_;
  METASTORE_FIELDS(entries_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_WHOLE_READS_H_
