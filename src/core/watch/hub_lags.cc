// What the hub tells status pages about watchers that are behind.
#include "core/watch/hub.h"

namespace metastore::watch {

absl::btree_map<RequestId, StreamLag> Hub::lags(std::size_t limit) const {
  absl::btree_map<RequestId, StreamLag> lags;
  const auto note = [&](const Watcher* watcher) {
    StreamLag& lag = lags[watcher->stream];
    ++lag.slow_watchers;
    if (lag.last == nullptr || watcher->next < lag.last->next) lag.last = watcher;
  };
  std::size_t left = limit;
  for (auto lagging = lagging_.begin(); lagging != lagging_.end() && left > 0; ++lagging, --left) note(lagging->second);
  left = limit;
  for (const auto& [id, stream] : streams_) {
    for (std::size_t i = 0; i < stream.blocked.size() && left > 0; ++i, --left) note(stream.blocked[i]);
    if (lags.size() < limit) lags.try_emplace(id);
  }
  for (auto& [id, lag] : lags) lag.watchers = streams_.find(id)->second.watchers.size();
  return lags;
}

}  // namespace metastore::watch
