// The exceptions by which an oracle accepts what it otherwise rejects. A swarm counts their uses. Delete one that is
// never used, if you can say why it cannot occur.
#ifndef METASTORE_SIM_ORACLES_EXCUSE_H_
#define METASTORE_SIM_ORACLES_EXCUSE_H_

#include <cstdint>
#include <string_view>

namespace metastore::sim {

#define METASTORE_EXCUSES(X)                                                               \
  X(hidden_outcome, "a snapshot hides the outcome of a call")                              \
  X(hidden_checkup, "a snapshot hides the outcome of a call of the checkup")               \
  X(late_handover, "a snapshot delays a call during a handover")                           \
  X(skipped_handover, "the checkup skips a handover for a snapshot")                       \
  X(unread_request, "turns in which requests wait for a checkpoint, and that for the log") \
  X(no_room, "a response may lack room")                                                   \
  X(pinned_compaction, "a compaction waits for its records to be freed")                   \
  X(alarmed_keep_alive, "a keep-alive waits during the alarm CORRUPT")                     \
  X(lost_reply, "a write loses its response at a limit")                                   \
  X(tight_pin, "lack of memory ends a reader below pinned_bytes_max")                      \
  X(fetched_reply, "a response with fetched values needs no credit")                       \
  X(second_send_away, "clients return between two lost writes")                            \
  X(seeming_stall, "a slow network lets a client seem stalled")                            \
  X(flood, "a flood of calls overflows the memory")

enum class Excuse : std::uint8_t {
#define METASTORE_EXCUSE_NAME(name, text) name,
  METASTORE_EXCUSES(METASTORE_EXCUSE_NAME)
#undef METASTORE_EXCUSE_NAME
};

inline constexpr std::string_view excuse_texts[] = {
#define METASTORE_EXCUSE_TEXT(name, text) text,
    METASTORE_EXCUSES(METASTORE_EXCUSE_TEXT)
#undef METASTORE_EXCUSE_TEXT
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_EXCUSE_H_
