// Where a call has spent its time in this member, for the accounting's list of slow requests. The host works it out
// (timeline.h), and the table of calls asks for it.
#ifndef METASTORE_CORE_HOST_PORT_WAITS_H_
#define METASTORE_CORE_HOST_PORT_WAITS_H_

#include <cstdint>

#include "core/base/time.h"

namespace metastore::port {

/// What a call needs of the cluster.
enum class Awaited : std::uint8_t {
  nothing,
  round,          ///< A ReadIndex round.
  entry,          ///< An entry of the log.
  applied_entry,  ///< The same, and the last turn has applied it.
};

/// In the order in which a call goes through them.
struct Waits {
  Duration queue;   ///< For its turn in this member.
  Duration leader;  ///< For an election, or for the leader to send the entry back.
  Duration disk;    ///< For this member's log.
  Duration quorum;  ///< For the other members.
  Duration apply;
  Duration answer;  ///< It was computed, and taken by the client.
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_WAITS_H_
