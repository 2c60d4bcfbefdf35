// What an oracle reports when the system under test is wrong: which oracle, when, and what it saw.
#ifndef METASTORE_SIM_ORACLES_VIOLATION_H_
#define METASTORE_SIM_ORACLES_VIOLATION_H_

#include <string>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/table.h"

namespace metastore::sim {

struct Violation {
  Oracle oracle;
  Instant at;
  std::string message;
  /// Tells the rules of one oracle apart, so that `shrink` does not drift to another bug. May be empty.
  std::string rule = {};
};

/// "term 7".
inline std::string text(Term term) { return "term " + std::to_string(term.value()); }

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_VIOLATION_H_
