#include "sim/oracles/auth/watch_access.h"

#include <algorithm>
#include <utility>

#include "explain/dialogue.h"

namespace metastore::sim {
namespace {

bool may_watch(const AccessModel& model, const Principal& user, const KeyRange& keys) {
  if (model.is_enabled() && model.has_newer_password(user)) return false;
  const Wish wish{.empty_start = auth::EmptyStart::permits_nothing, .reads = {keys}};
  return !model.rule({user.user, auth::ageless}, wish, lease::Lessor()).has_value();
}

/// Whether any step up to `applied` permits the event, from the last one before its revision on.
bool was_readable(const explain::WatchReport::Event& event, const Principal& user, const AccessSteps& steps,
                  LogIndex applied) {
  for (auto step = std::prev(steps.upper_bound(applied));; --step) {
    if (may_watch(step->second.model, user, {std::string(event.key), ""})) return true;
    if (step->second.revision < event.revision) return false;
  }
}

}  // namespace

void WatchAccess::on_created(RequestId id, Principal user, KeyRange keys, LogIndex applied, bool is_doubtful) {
  watches_[id] = {std::move(user), std::move(keys), applied, is_doubtful};
}

std::string WatchAccess::on_chunk(const Chunk& chunk, const AccessSteps& steps, LogIndex applied) {
  const auto found = watches_.find(chunk.id);
  if (found == watches_.end()) return "";
  Watch& watch = found->second;
  watch.missing_bytes += chunk.message_bytes;
  for (const Bytes& part : chunk.parts) {
    watch.arriving += part.view();
    watch.missing_bytes -= part.size();
  }
  if (watch.missing_bytes > 0) return "";
  const std::string arrived = std::exchange(watch.arriving, {});
  for (BytesView left = arrived; !left.empty();) {
    const BytesView message = chunk.bundle.empty() ? std::exchange(left, {}) : watch::take_response(left);
    for (const explain::WatchReport::Event& event : explain::WatchReport::of(message).events) {
      if (was_readable(event, watch.user, steps, applied)) continue;
      return "watch " + std::to_string(chunk.id.value()) + " gets revision " + std::to_string(event.revision) +
             ", which its user may no longer read";
    }
  }
  return "";
}

std::string WatchAccess::on_ended(RequestId id, const AccessSteps& steps, LogIndex applied) const {
  if (const auto found = watches_.find(id); found != watches_.end()) {
    const Watch& watch = found->second;
    const auto denies = [&](const auto& step) { return !may_watch(step.second.model, watch.user, watch.keys); };
    if (watch.is_doubtful ||
        std::any_of(std::prev(steps.upper_bound(watch.created)), steps.upper_bound(applied), denies))
      return "";
  }
  return "watch " + std::to_string(id.value()) + " is ended, although its user may read all its keys";
}

}  // namespace metastore::sim
