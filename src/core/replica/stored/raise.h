// How far a cluster raises its revision after a restore or a forced start. Clients may have seen revisions that it has
// lost. If it used them again, a watcher would resume behind changes that it never got. After the raise, such a watcher
// is canceled as compacted, and lists again.
//
// A billion covers the writes that were lost. It does not cover an earlier raise that the state lacks, as when one file
// is restored twice. The clock covers that.
#ifndef METASTORE_CORE_REPLICA_STORED_RAISE_H_
#define METASTORE_CORE_REPLICA_STORED_RAISE_H_

#include <cstdint>

#include "core/base/time.h"
#include "core/kv/command.h"

namespace metastore {

/// The clock's number rises by 100,000 a second from 2026 on. Lua clients print only 14 digits, so it is ignored from
/// 10^14 on, which a right clock reaches in 2057.
inline kv::RevisionRaise raise_at(WallTime time) {
  constexpr std::int64_t nanoseconds_a_revision = 10'000;
  constexpr std::int64_t beginning_of_2026 = 1'767'225'600'000'000'000 / nanoseconds_a_revision;
  const std::int64_t by_clock = time.unix_nanoseconds / nanoseconds_a_revision - beginning_of_2026;
  const bool is_plausible = by_clock > 0 && by_clock < 100'000'000'000'000;
  return {.by = 1'000'000'000, .at_least = Revision(is_plausible ? by_clock : 0)};
}

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_RAISE_H_
