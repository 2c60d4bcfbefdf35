// Which commands the members know. A member ends at a command that it does not know, so a new command is proposed only
// once all members have published a level that includes it. The level is a suffix of the published version, because
// every release stores and hashes that text as it is.
#ifndef METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_
#define METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_

#include <cstdint>
#include <string>

#include "core/replica/stored/members.h"

namespace metastore {

/// Each level includes the commands of those before it.
enum class CommandLevel : std::uint32_t {
  first_release = 1,
  auth = 2,
  unbounded_txns = 3,
  own_alarms = 4,            ///< No new command: the member clears its own alarm NOSPACE.
  replacements = 5,          ///< Changes of members carry data ids and successors.
  replacement_requests = 6,  ///< No new command: the member knows the message ReplacementRequest.
  newest = replacement_requests,
};

/// What a member of this build publishes, such as "3.7.1+commands.3".
std::string published_version(CommandLevel level = CommandLevel::newest);

/// A member that has not published itself knows only the commands of the first release, unless its data id was noted
/// for it. Only --auto-rejoin does that.
bool knows(const Member& member, CommandLevel level);
bool do_all_know(const Members& members, CommandLevel level);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_
