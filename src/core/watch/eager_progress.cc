#include "core/watch/eager_progress.h"

#include <algorithm>

namespace metastore::watch {
namespace {

/// How long a repeated request makes its stream follow the reads. A client that is served in time stops asking. So a
/// request within twice that time still counts as repeated.
constexpr Duration following_time = Duration::seconds(1);
/// For one follower. Among n, a broadcast costs n notifications and serves one of them, so the pause grows with n * n.
constexpr Duration broadcast_pause = Duration::milliseconds(2);
/// The pause grows with the wait, because each attempt looks at all watchers of the stream.
constexpr Duration retry_pause_min = Duration::milliseconds(1);
constexpr Duration retry_pause_max = Duration::seconds(1);

}  // namespace

void EagerProgress::on_request(const Stream& stream, Instant now) {
  const Instant before = std::exchange(askers_[stream.id].asked_at, now);
  if (before > now || now > before + following_time * 2) return;
  followers_[{stream.cursor.connection, stream.id}].until = now + following_time;
}

void EagerProgress::take_due(Instant now, Revision current, std::vector<RequestId>& due) {
  for (; !retries_.empty() && retries_.begin()->first <= now; retries_.erase(retries_.begin())) {
    due.push_back(retries_.begin()->second);
  }
  if (broadcasts_ > 0 && now >= broadcast_at_) {
    take_followers(0, UINT64_MAX, now, current, due);
    const std::int64_t count = std::min<std::int64_t>(std::ssize(followers_), 1'000);
    broadcast_at_ = now + std::min(broadcast_pause * count * count, following_time);
    --broadcasts_;
  }
  std::sort(readers_.begin(), readers_.end());
  readers_.erase(std::unique(readers_.begin(), readers_.end()), readers_.end());
  for (const std::uint64_t connection : readers_) take_followers(connection, connection, now, current, due);
  readers_.clear();
}

void EagerProgress::take_followers(std::uint64_t first, std::uint64_t last, Instant now, Revision current,
                                   std::vector<RequestId>& due) {
  for (auto one = followers_.lower_bound({first, RequestId()}); one != followers_.end() && one->first.first <= last;) {
    auto& [key, follower] = *one;
    if (now >= follower.until) {
      one = followers_.erase(one);
      continue;
    }
    const Asker& asker = askers_.find(key.second)->second;
    const bool has_request = asker.asked_at == now || asker.kept_since != Instant::never();
    if (!has_request && std::exchange(follower.told, current) < current) due.push_back(key.second);
    ++one;
  }
}

void EagerProgress::on_told(const Stream& stream, Revision revision) {
  Asker& asker = askers_[stream.id];
  asker.kept_since = Instant::never();
  retries_.erase({std::exchange(asker.retry_at, Instant::never()), stream.id});
  const auto follower = followers_.find({stream.cursor.connection, stream.id});
  if (follower != followers_.end()) follower->second.told = revision;
}

void EagerProgress::keep(const Stream& stream, Instant now) {
  Asker& asker = askers_[stream.id];
  asker.kept_since = std::min(asker.kept_since, now);
  retries_.erase({asker.retry_at, stream.id});
  asker.retry_at = now + std::clamp((now - asker.kept_since) / 4, retry_pause_min, retry_pause_max);
  retries_.emplace(asker.retry_at, stream.id);
}

void EagerProgress::close(const Stream& stream) {
  const auto found = askers_.find(stream.id);
  if (found == askers_.end()) return;
  retries_.erase({found->second.retry_at, stream.id});
  followers_.erase({stream.cursor.connection, stream.id});
  askers_.erase(found);
}

Instant EagerProgress::wake_at() const {
  return std::min(broadcasts_ > 0 ? broadcast_at_ : Instant::never(),
                  retries_.empty() ? Instant::never() : retries_.begin()->first);
}

}  // namespace metastore::watch
