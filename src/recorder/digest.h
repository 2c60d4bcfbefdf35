// The 32-bit digest of a turn's effects. A replay compares it with the recorded one.
#ifndef METASTORE_RECORDER_DIGEST_H_
#define METASTORE_RECORDER_DIGEST_H_

#include <cstdint>

#include "core/replica/boundary/effects.h"

namespace metastore::recorder {

std::uint32_t digest_of(const Effects& effects);

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_DIGEST_H_
