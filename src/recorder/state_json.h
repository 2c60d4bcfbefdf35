// The state of a replica as JSON: its configuration, the fields that an anchor saves, and its current keys. Times are
// nanoseconds of the member's clock. In texts, each byte is one character.
#ifndef METASTORE_RECORDER_STATE_JSON_H_
#define METASTORE_RECORDER_STATE_JSON_H_

#include <string>

#include "core/replica/replica.h"

namespace metastore::recorder {

std::string state_json(const Replica& replica);

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_STATE_JSON_H_
