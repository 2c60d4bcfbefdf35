// Finds the entry that was the newest at a time. Each member has its own clock, which may step, and applies entries
// late while it catches up. So a time may name several states, or none for certain.
#ifndef METASTORE_ARCHIVE_MOMENT_H_
#define METASTORE_ARCHIVE_MOMENT_H_

#include <string>
#include <vector>

#include "archive/catalog.h"

namespace metastore::archive {

struct TimeMatch {
  std::vector<Stamp> choices;  ///< The states that may be meant. Empty if the time is in a gap, or outside the archive.
  std::string doubt;           ///< Why the first choice is not certain.

  bool is_certain() const { return !choices.empty() && doubt.empty(); }
};

/// Reads only the files of entries that begin before the time and end after it, or in which the clock went back.
TimeMatch find_moment(const History& history, WallTime time);

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_MOMENT_H_
