// The defaults of the limits that bound memory, for a machine of a given size. A small machine lowers them, and a large
// one never raises them. None of them decides what an entry of the log does, so members may differ in them.
#ifndef METASTORE_SERVER_FLAGS_MACHINE_LIMITS_H_
#define METASTORE_SERVER_FLAGS_MACHINE_LIMITS_H_

#include <cstdint>

#include "core/base/limits.h"

namespace metastore::server {

Limits limits_for_memory(std::uint64_t memory_bytes);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_MACHINE_LIMITS_H_
