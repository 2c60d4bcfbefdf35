// One step of one member in recordings that run side by side. The questions of `explain` and the page see only these.
#ifndef METASTORE_EXPLAIN_SCENE_H_
#define METASTORE_EXPLAIN_SCENE_H_

#include <span>
#include <string>

#include "core/host/port/engine.h"
#include "explain/dialogue.h"

namespace metastore {

inline Duration operator-(WallTime a, WallTime b) {
  return Duration::nanoseconds(a.unix_nanoseconds - b.unix_nanoseconds);
}
inline WallTime operator-(WallTime time, Duration span) { return {time.unix_nanoseconds - span.nanoseconds()}; }

}  // namespace metastore

namespace metastore::explain {

/// Each member has an anchor, turns and an end, and then perhaps another anchor.
struct Scene {
  enum class Kind : std::uint8_t { anchor, turn, end };
  enum class Ending : std::uint8_t {
    stopped,
    failed,      ///< By an assertion, a crash or a fatal error.
    cut,         ///< The member was killed, or the recorder has dropped turns.
    differs,     ///< The replay has other effects than the member had.
    unrecorded,  ///< The member may have gone on.
  };

  Kind kind = Kind::turn;
  std::uint64_t trace = 0;  ///< From 1 on.
  MemberId member;
  std::string name;  ///< The member's, safe to print.
  TracePoint at;
  /// Not at an end.
  const Replica* replica = nullptr;
  const Dialogue* dialogue = nullptr;
  port::RecordSource* disk = nullptr;  ///< Has the replica's missing values, unless that keeps copies.
  /// Of a turn.
  std::span<const Input> inputs = {};
  const Effects* effects = nullptr;
  /// The member did not run for at least this long before the turn: it was stopped, starved or in one long turn.
  Duration frozen = {};
  std::string note = {};  ///< Why the member has kept its trace since its last scene, if it went on.
  /// Of an end.
  Ending ending = Ending::unrecorded;
  std::string ending_text = {};  ///< "stops", "fails (assertion)".

  /// The name of any member, or else its id.   Requires: there is a replica.
  std::string name_of(MemberId id) const;
};

/// --from and --to. Both ends belong to it.
struct Window {
  WallTime from = {0};
  WallTime to = {INT64_MAX};
  bool contains(WallTime time) const { return overlaps(time, time); }
  bool overlaps(WallTime first, WallTime last) const { return first <= to && last >= from; }
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_SCENE_H_
