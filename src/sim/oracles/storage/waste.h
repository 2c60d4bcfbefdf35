// Finds what a member's files hold beyond the needs of its state. It reads the engine's rows, and does not ask the
// member which erases are due.
#ifndef METASTORE_SIM_ORACLES_STORAGE_WASTE_H_
#define METASTORE_SIM_ORACLES_STORAGE_WASTE_H_

#include <string>

#include "sim/oracles/subject.h"

namespace metastore::sim {

/// Whether the engine has a record that a compaction at this revision removes.
bool has_compacted_record(const Subject& subject, Revision compacted);
/// For a member without calls: what it must still remove, as a sentence, or "".
std::string find_waste(const Subject& subject);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_WASTE_H_
