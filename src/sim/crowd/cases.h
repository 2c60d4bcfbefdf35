// Crowds with one fixed shape each, in which bytes could be charged to the wrong client, or to none. The seed draws
// only their sizes. They are described in docs/internals/simulator.md.
#ifndef METASTORE_SIM_CROWD_CASES_H_
#define METASTORE_SIM_CROWD_CASES_H_

#include <cstdint>

#include "sim/crowd/plan.h"

namespace metastore::sim::crowd {

CrowdPlan draw_case(std::uint64_t seed, Case which);

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_CASES_H_
