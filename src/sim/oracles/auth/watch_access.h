// A part of auth/exact-permissions, for the open watches of one member. A watcher gets no event that its user could not
// read at any time since the event was written. Its stream is ended only if its user has lost the right to some key of
// it. Each stream of a simulated user has one watcher.
#ifndef METASTORE_SIM_ORACLES_AUTH_WATCH_ACCESS_H_
#define METASTORE_SIM_ORACLES_AUTH_WATCH_ACCESS_H_

#include <cstdint>
#include <map>
#include <string>

#include "core/replica/boundary/effects.h"
#include "sim/oracles/models/access_model.h"

namespace metastore::sim {

/// The model after each entry that has changed it.
struct AccessStep {
  AccessModel model;
  std::int64_t revision = 0;  ///< Of the store at that entry.
};
using AccessSteps = std::map<LogIndex, AccessStep>;

class WatchAccess {
 public:
  /// `user`: its auth revision is that of its login. `is_doubtful`: the member may not know the user.
  void on_created(RequestId id, Principal user, KeyRange keys, LogIndex applied, bool is_doubtful);
  void on_closed(RequestId id) { watches_.erase(id); }
  /// These two return what is wrong, or "". `applied` is the member's.
  std::string on_chunk(const Chunk& chunk, const AccessSteps& steps, LogIndex applied);
  /// The member has ended the stream as a restart would, although it goes on serving.
  std::string on_ended(RequestId id, const AccessSteps& steps, LogIndex applied) const;

 private:
  struct Watch {
    Principal user;
    KeyRange keys;
    LogIndex created;
    bool is_doubtful = false;
    std::string arriving = {};
    std::uint64_t missing_bytes = 0;
  };

  std::map<RequestId, Watch> watches_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_AUTH_WATCH_ACCESS_H_
