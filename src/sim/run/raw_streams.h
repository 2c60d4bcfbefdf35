// Streams of the JSON gateway whose bytes are written by hand, for what no simulated client does. Each function runs
// the simulation, and returns a line of a scenario's transcript. Requires: clients use sockets. They call member 1.
#ifndef METASTORE_SIM_RUN_RAW_STREAMS_H_
#define METASTORE_SIM_RUN_RAW_STREAMS_H_

#include <string>

#include "sim/run/simulation.h"

namespace metastore::sim {

/// Opens a watch stream over HTTP/2, and sends no object for twice the deadline of a request.
std::string leave_stream_silent(Simulation& simulation, const Limits& limits);
/// Watches all history over a WebSocket, and sends a ping once the first events have arrived.
std::string ping_in_backlog(Simulation& simulation);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RUN_RAW_STREAMS_H_
