// The last lines of a run: its result, and the command that repeats it with all its options.
// FAIL means a bug in the product or in the simulator. UNDECIDED means neither, and is no success.
#ifndef METASTORE_SIM_TOOLS_VERDICT_TEXT_H_
#define METASTORE_SIM_TOOLS_VERDICT_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/oracles/violation.h"
#include "sim/run/simulation.h"
#include "sim/tools/options.h"
#include "sim/tools/result_line.h"

namespace metastore::sim {

/// Such as "PASS seed=5".
ResultLine run_line(std::string_view result, const Options& options);
std::string pass_text(const Options& options, const Report& report, std::int64_t wall_microseconds);
std::string stopped_text(const Options& options, Instant at);
std::string fail_text(const Options& options, const Violation& violation);
/// For a run whose process was ended by an assertion, so the virtual time is unknown.
std::string assertion_text(const Options& options, int signal);
std::string undecided_text(const Options& options, std::string_view why);

/// "2.345".
std::string milliseconds_as_seconds(std::int64_t milliseconds);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_VERDICT_TEXT_H_
