#include "sim/oracles/calls/client_refusals.h"

namespace metastore::sim {

bool is_about_load(std::string_view error) {
  return error == "etcdserver: too many requests" || error.starts_with("metastore: too many open calls") ||
         error.starts_with("metastore: the request arrives too slowly") || error == refused_by_connection ||
         error.starts_with("metastore: too many connections");
}

std::optional<Violation> check_refusal(const History& history, const Operation& operation, const GatewayTerms& terms) {
  // ClientCall checks the refusal of a whole connection.
  if (!is_about_load(operation.error) || operation.error.starts_with("metastore: too many connections"))
    return std::nullopt;
  const bool is_by_connection = operation.error == refused_by_connection;
  const History::Spell cause = is_by_connection ? History::Spell::stopping : History::Spell::overloaded;
  // The member may have sent its GOAWAY before the call began.
  const Instant from = is_by_connection ? operation.invoked - terms.held_max : operation.invoked;
  if (history.was(cause, operation.member, from, operation.returned)) return std::nullopt;
  std::uint64_t bytes = 0;
  for (auto other = history.operations().rbegin(); !is_by_connection && other != history.operations().rend(); ++other) {
    if (other->invoked + terms.held_max < from) break;
    // The rest of a refused request still arrives.
    const bool is_held = other->returned >= from || is_about_load(other->error);
    if (other->member == operation.member && is_held) bytes += other->request_bytes;
    if (bytes >= terms.requests_bytes_min) return std::nullopt;
  }
  return Violation{Oracle::no_needless_refusal, operation.returned,
                   "its member had no cause to refuse it: " + describe(operation)};
}

}  // namespace metastore::sim
