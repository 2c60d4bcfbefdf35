#include "net/descriptors_posix.h"

#include <sys/resource.h>

#include <algorithm>

#include "core/base/descriptors.h"

namespace metastore::net {
namespace {

/// For files, listeners, name lookups and calls to peers. A very low limit gets the smaller reserve.
constexpr std::uint64_t own_descriptors_min = 48;
constexpr std::uint64_t own_descriptors_max = 96;
/// Four connections to each of eight peers, and the 32 callers that the peer port has not identified yet.
constexpr std::uint64_t peer_sockets = 64;

}  // namespace

std::uint64_t sockets_max() {
  rlimit descriptors{};
  if (getrlimit(RLIMIT_NOFILE, &descriptors) != 0) return UINT64_MAX;
  if (descriptors.rlim_cur < descriptors.rlim_max) {
    rlimit raised = descriptors;
    raised.rlim_cur = raised.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) descriptors = raised;
  }
  const std::uint64_t all = descriptors.rlim_cur;
  const std::uint64_t own =
      std::clamp(all / 4, own_descriptors_min, own_descriptors_max) + descriptors_for_removed_files(all);
  return all > own ? all - own : 0;
}

Limits with_room_for_peers(Limits limits, std::uint64_t sockets) {
  sockets -= std::min(peer_sockets, sockets / 3);
  limits.connections_refused_max = std::min(limits.connections_refused_max, sockets / 16 + 1);
  limits.probe_connections_max = std::min(limits.probe_connections_max, sockets / 16 + 1);
  const std::uint64_t others = std::min(sockets - 1, limits.connections_refused_max + limits.probe_connections_max);
  limits.connections_max = std::min(limits.connections_max, sockets - others);
  return limits;
}

}  // namespace metastore::net
