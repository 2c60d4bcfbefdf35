// How far a cluster raises its revision after a restore or a forced start. Clients may have seen revisions that it has
// lost. If it used them again, a watcher would resume behind changes that it never got. After the raise, such a watcher
// is canceled as compacted, and lists again.
//
// The new revision is a number that rises with the clock, faster than clusters write. So it is above the revisions of
// every earlier history, also of one that the state knows nothing about. That holds only while no history is ahead of
// the clock. So a billion, which covers lost writes, is added only where the clock's number is of no use.
#ifndef METASTORE_CORE_REPLICA_STORED_RAISE_H_
#define METASTORE_CORE_REPLICA_STORED_RAISE_H_

#include <cstdint>

#include "core/base/time.h"
#include "core/kv/command.h"

namespace metastore {

inline constexpr std::int64_t raise_without_clock = 1'000'000'000;

/// No cluster reaches 10^12 by its writes. Lua clients print only 14 digits.
constexpr bool is_clock_number(Revision revision) {
  return revision >= Revision(1'000'000'000'000) && revision < Revision(100'000'000'000'000);
}

/// The clock's number rises by 100,000 a second from 2026 on. It is ignored before April 26, 2026, and from 2057 on.
inline kv::RevisionRaise raise_at(WallTime time) {
  constexpr std::int64_t nanoseconds_a_revision = 10'000;
  constexpr std::int64_t beginning_of_2026 = 1'767'225'600'000'000'000 / nanoseconds_a_revision;
  const Revision by_clock(time.unix_nanoseconds / nanoseconds_a_revision - beginning_of_2026);
  return {.by = raise_without_clock, .to = is_clock_number(by_clock) ? by_clock : Revision()};
}

/// What a restore adds offline. All members must add the same, so it cannot ask a clock. The billion is for members of
/// 0.10, whose leader does not raise. A cluster that a clock has raised has no such member.
constexpr std::int64_t offline_bump(Revision saved) { return is_clock_number(saved) ? 1 : raise_without_clock; }

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_RAISE_H_
