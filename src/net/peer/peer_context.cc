#include "net/peer/peer_context.h"

#include <algorithm>

namespace metastore::net {

Ping PeerContext::ping(MemberId to, std::uint64_t number, std::optional<LogIndex> known_there) {
  Ping made{.number = number,
            .run_id = self.run_id,
            .urls_index = std::max(applied_urls.index, learned_urls.index),
            .has_replicated = has_replicated};
  if (known_there && *known_there < applied_urls.index) made.urls = applied_urls;
  if (known_there && ports.table != nullptr) health.attach(ports.loop.now(), to, ports.table->health(), made);
  return made;
}

void PeerContext::learn(MemberId from, const Ping& received) {
  health.on_ping(ports.loop.now(), from, received);
  if (received.urls.index <= std::max(applied_urls.index, learned_urls.index)) return;
  learned_urls = received.urls;
  ports.loop.run_soon(*urls_learned);
}

}  // namespace metastore::net
