// Replaces all keys, values, names and ids of a draft. The replacements keep equality and order, so every range still
// holds the same keys. Keys and values also keep their zero bytes where these decide the order, and values their sizes.
#ifndef METASTORE_SIM_SHRINK_ANONYMIZE_H_
#define METASTORE_SIM_SHRINK_ANONYMIZE_H_

#include "sim/shrink/draft.h"

namespace metastore::sim {

/// With `keeps_shape`, keys keep their sizes too. A byte that decides the order then stays above 127, or at 255.
void anonymize(Draft& draft, bool keeps_shape);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_ANONYMIZE_H_
