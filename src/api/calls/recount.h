// Counts the gateway's bytes again from the objects that hold them, and compares the running counts with that. Tests
// and the simulator do so after each step. A member never does: there, a wrong count stays above zero, and goes away
// with its connection.
#ifndef METASTORE_API_CALLS_RECOUNT_H_
#define METASTORE_API_CALLS_RECOUNT_H_

#include <absl/container/btree_set.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "api/calls/memory_budget.h"

namespace metastore::api {

struct Recount {
  void compare(std::string_view name, std::uint64_t counted, std::uint64_t real) {
    if (counted != real && miscount.empty())
      miscount = std::string(name) + " counts " + std::to_string(counted) + " instead of " + std::to_string(real);
  }

  std::string miscount;  ///< The first one.
  PerPool<std::uint64_t> bytes;
  std::uint64_t socket_bytes = 0;
  std::uint64_t submitted_bytes = 0;
  std::map<std::uint64_t, std::uint64_t> reserved_bytes;  ///< By connection.
  std::uint64_t queued_bytes = 0;                         ///< Of the current connection.
  std::uint64_t repeated_bytes = 0;                       ///< Shared parts, without their first connections.
  /// By address and size. They are only searched, so their order decides nothing.
  absl::btree_set<std::pair<const char*, std::size_t>> shared, shared_in_connection;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_RECOUNT_H_
