#include "core/watch/access.h"

#include "core/kv/authorization.h"

namespace metastore::watch {

void Access::on_permitted(RequestId stream, const auth::Caller& caller) {
  // While authentication is off, a token that has expired is anonymous. The earlier watches keep their user.
  if (caller.kind != auth::Caller::Kind::anonymous || !readers_.contains(stream)) readers_[stream] = caller;
}

void Access::close(RequestId stream) {
  readers_.erase(stream);
  denied_.erase(stream);
}

bool Access::renew(Watcher& watcher) const {
  if (!permits(watcher.stream, watcher.range())) return false;
  watcher.permitted_at = accounts_->revision();
  return true;
}

bool Access::permits(RequestId stream, mvcc::KeyRange range) const {
  const auto reader = readers_.find(stream);
  // The watchers of a closed stream get no events anyway.
  return reader == readers_.end() || kv::may_still_read(*accounts_, reader->second, range);
}

}  // namespace metastore::watch
