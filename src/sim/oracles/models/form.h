// Tells which requests must be refused for their form alone (etcd: Errors). This is the simulator's own implementation
// of the rules, limited to those that the workload breaks.
#ifndef METASTORE_SIM_ORACLES_MODELS_FORM_H_
#define METASTORE_SIM_ORACLES_MODELS_FORM_H_

#include <cstdint>
#include <string_view>

#include "sim/history/operation.h"

namespace metastore::sim {

/// Returns etcd's error text, or "" if the form is valid.
std::string_view form_error(const Request& request, std::uint64_t txn_operations_max);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_FORM_H_
