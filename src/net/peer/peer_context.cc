#include "net/peer/peer_context.h"

#include <algorithm>

namespace metastore::net {

Ping PeerContext::ping(std::uint64_t number, std::optional<LogIndex> known_there) const {
  Ping made{.number = number,
            .run_id = self.run_id,
            .urls_index = std::max(applied_urls.index, learned_urls.index),
            .has_replicated = has_replicated};
  if (known_there && *known_there < applied_urls.index) made.urls = applied_urls;
  return made;
}

void PeerContext::learn(const Ping& received) {
  if (received.urls.index <= std::max(applied_urls.index, learned_urls.index)) return;
  learned_urls = received.urls;
  ports.loop.run_soon(*urls_learned);
}

}  // namespace metastore::net
