// A part of the oracle calls/valid-protocol: the gateway passes a call on with the credentials, the deadline and the
// demand for a leader that its client has sent. The oracles at the replica rely on these. A call has no identity that
// survives the gateway, so this counts the calls of each kind: no more may arrive than were sent.
#ifndef METASTORE_SIM_TRANSPORT_SENT_CALLS_H_
#define METASTORE_SIM_TRANSPORT_SENT_CALLS_H_

#include <cstdint>
#include <map>
#include <string>

#include "core/replica/boundary/input.h"
#include "sim/transport/exchange.h"

namespace metastore::sim {

class SentCalls {
 public:
  void on_sent(const Exchange& exchange, BytesView certificate);
  /// Returns what is wrong, or "".
  std::string on_input(const Input& input);

 private:
  struct Sent {
    std::uint64_t calls = 0;
    Duration patience_max;
  };

  std::string on_arrived(const auto& call, bool requires_leader, Instant now);

  std::map<std::string, Sent> sent_;  ///< By a description of their kind.
  bool has_pages_ = false;            ///< A page may make any calls.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_SENT_CALLS_H_
