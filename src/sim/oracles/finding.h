// A violation that the oracles have found in a recording, in the words of the member's users. It has no pointer into
// the replay, so it outlives its turn.
#ifndef METASTORE_SIM_ORACLES_FINDING_H_
#define METASTORE_SIM_ORACLES_FINDING_H_

#include <string>

#include "explain/dialogue.h"
#include "sim/oracles/table.h"

namespace metastore::sim {

/// What is wrong, as the end of a sentence. Without a rule, nothing is.
struct Breach {
  std::string rule;
  std::string text;
  explicit operator bool() const { return !rule.empty(); }
};

struct Finding {
  Oracle oracle;
  std::string rule;  ///< See Violation::rule.
  std::string text;
  RequestId call = {};  ///< The request or stream that it concerns; 0 for none.
  std::int64_t watch_id = -1;
  explain::TracePoint at = {};  ///< The end of the turn.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_FINDING_H_
