// Which commands the members know. A member ends at a command that it does not know, so a new command is proposed only
// once the members have published a level that includes it. The level is a suffix of the published version, because
// every release stores and hashes that text as it is.
#ifndef METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_
#define METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_

#include <cstdint>
#include <string>

#include "core/replica/stored/members.h"

namespace metastore {

/// Each level includes the commands of those before it. Each release has its own, even without a new command.
enum class CommandLevel : std::uint32_t { previous_release = 7, newest = 8 };

/// What a member of this build publishes, such as "3.7.5+commands.8".
std::string published_version(CommandLevel level = CommandLevel::newest);

/// Every peer knows the commands of the previous release, also if it has published a lower level or none.
bool knows(const Member& member, CommandLevel level);

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_COMMAND_LEVEL_H_
