// Leaves file descriptors free for files. A member that cannot open its next file has to stop, so the number of
// connections is limited to what the process has left.
#ifndef METASTORE_NET_DESCRIPTORS_POSIX_H_
#define METASTORE_NET_DESCRIPTORS_POSIX_H_

#include "core/base/limits.h"

namespace metastore::net {

/// Raises the soft limit of descriptors to the hard one. Returns how many of them connections may take.
std::uint64_t sockets_max();

/// Returns `limits` with the gateway's connections reduced, so that some of the `sockets` stay free for peers.
Limits with_room_for_peers(Limits limits, std::uint64_t sockets);

}  // namespace metastore::net

#endif  // METASTORE_NET_DESCRIPTORS_POSIX_H_
