// The oracle calls/whole-responses: a client that keeps reading gets its whole answer. A message that has begun is
// continued as soon as the client has read what was sent, and the disk has returned its values. It is given up only if
// its call ends, if a snapshot replaces the store, or if it keeps more compacted history than pinned_bytes_max or its
// share of the memory. A keep-alive stream ends with OK only after all its responses, and a backup fails only for a
// cause.
#ifndef METASTORE_SIM_ORACLES_CALLS_WHOLE_RESPONSES_H_
#define METASTORE_SIM_ORACLES_CALLS_WHOLE_RESPONSES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "sim/oracles/liveness/pressure.h"

namespace metastore::sim {

class WholeResponseOracle {
 public:
  WholeResponseOracle(const Subject& subject, const Pressure& pressure) : subject_(subject), pressure_(pressure) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const Effects& effects);
  void count(Counts& counts) const;

 private:
  struct Call {
    std::optional<kv::Method> stream;  ///< None for a unary call.
    std::uint64_t bytes_left = 0;      ///< Of the message under way.
    std::uint64_t undrained_bytes = 0;
    std::uint64_t freed_before = 0;  ///< By the store, when the stream was opened.
    std::int64_t unanswered = 0;     ///< Requests of a stream, less its messages.
  };

  void on_chunk(const Chunk& chunk);
  void on_end(RequestId id, std::optional<ErrorCode> error);
  void fail(RequestId id, const std::string& what);

  const Subject& subject_;
  const Pressure& pressure_;
  std::map<RequestId, Call> calls_;
  std::set<RequestId> unfinished_;  ///< The calls that are within a message.
  bool was_offered_ = false;        ///< A snapshot, which was not installed before this turn.
  bool has_installed_ = false;      ///< In this turn.
  std::uint64_t freed_bytes_ = 0;   ///< By the store, before this turn.
  std::uint64_t replies_in_parts_ = 0;
  std::uint64_t events_in_parts_ = 0;
  std::uint64_t given_up_ = 0;
  std::uint64_t fetches_ = 0;  ///< Under way.
  std::uint64_t fetched_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_WHOLE_RESPONSES_H_
