// The part of `explain --key` that changes nothing: comparisons that fail, and writes that get an error. Only the
// client's own member has them.
#ifndef METASTORE_EXPLAIN_FAILED_WRITES_H_
#define METASTORE_EXPLAIN_FAILED_WRITES_H_

#include <optional>

#include "explain/fact.h"

namespace metastore::explain {

/// None unless the line ends such a call about one of `keys`.
std::optional<Fact> failed_write(const Scene& scene, const Dialogue::Line& line, const mvcc::KeyRange& keys);

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_FAILED_WRITES_H_
