#include "sim/oracles/watch/watches.h"

#include <algorithm>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

namespace metastore::sim {
namespace {

using Change = Model::Change;

/// The reason for which such a watch must be refused; "" if it must be accepted. Source: (etcd: Watch).
std::string_view refusal_due(const WatchSession& session) {
  const KeyRange& keys = session.keys;
  const bool is_range = !keys.end.empty() && keys.end != std::string_view("\0", 1);
  if (session.asked_start < 0) return "etcdserver: mvcc: required revision has been compacted";
  if (is_range && keys.end <= keys.begin) return "mvcc: watcher range is empty";
  if (session.is_id_taken) return "mvcc: duplicate watch ID provided on the WatchStream";
  return "";
}

class WatchCheck {
 public:
  WatchCheck(const WatchSession& session, const Model& truth, const std::set<std::int64_t>& compactions,
             WatchCounts& counts)
      : session_(session), truth_(truth), compactions_(compactions), counts_(counts) {}

  /// Describes what is wrong; "" if nothing.
  std::string run(const std::vector<Change>& changes) {
    if (session_.created_revision == 0) {
      if (!session_.events.empty()) return "events came before the watch was created";
      return session_.canceled ? check_refusal(*session_.canceled) : "";
    }
    if (!refusal_due(session_).empty()) return "it was created, but had to be refused";
    // Only the changes that the watch could have received: long runs have many watches, most of them short-lived.
    const std::int64_t last = session_.is_open ? std::numeric_limits<std::int64_t>::max() : last_told();
    auto change = std::partition_point(changes.begin(), changes.end(), [this](const Change& earlier) {
      return earlier.kv.mod_revision < session_.start();
    });
    for (; change != changes.end() && change->kv.mod_revision <= last; ++change) {
      const bool is_wanted = session_.keys.contains(change->kv.key) &&
                             !(change->is_delete ? session_.without_deletes : session_.without_puts);
      if (is_wanted) expected_.push_back(&*change);
    }
    for (std::size_t i = 0; i < session_.events.size(); ++i) {
      if (std::string found = check(i); !found.empty()) return found;
    }
    counts_.fragments += session_.fragments;
    for (const WatchProgress& progress : session_.progress) {
      ++counts_.progress;
      if (progress.revision + 1 < session_.start()) return "progress was told before the watch had begun";
      if (progress.events_before < expected_up_to(progress.revision)) {
        return "progress at revision " + std::to_string(progress.revision) + " was told before the events up to it";
      }
      if (progress.events_before < session_.events.size() &&
          session_.events[progress.events_before].kv->mod_revision <= progress.revision) {
        return "an event came behind the progress that covers it";
      }
    }
    if (session_.canceled) {
      if (std::string found = check_cancellation(*session_.canceled); !found.empty()) return found;
    }
    // A revision may be incomplete only if the stream ended between fragments.
    if (!session_.events.empty() && !session_.is_cut_off &&
        session_.events.size() < expected_up_to(session_.events.back().kv->mod_revision)) {
      return "it ended within a revision";
    }
    if (session_.events.size() < expected_up_to(session_.last_header()))
      return "a client that resumes after its last header loses events";
    if (session_.is_open && session_.events.size() != expected_.size()) {
      return "it was told " + std::to_string(session_.events.size()) + " of " + std::to_string(expected_.size()) +
             " events in the end";
    }
    return "";
  }

 private:
  std::string check_refusal(const WatchMessage& told) {
    ++counts_.refused;
    const std::string_view due = refusal_due(session_);
    if (due.empty()) return "it was refused for no reason: " + told.cancel_reason;
    if (told.cancel_reason != due) return "it was refused for another reason: " + told.cancel_reason;
    const bool is_bare = told.events.empty() && told.compact_revision == 0 && !told.is_fragment;
    if (told.watch_id != -1 || told.revision == 0 || !is_bare) return "its refusal says more than the reason";
    return "";
  }

  /// Checks the end of a watch that had been created. Its client or a compaction ended it, and the response has no
  /// other contents.
  std::string check_cancellation(const WatchMessage& told) {
    if (!told.cancel_reason.empty() || !told.events.empty()) return "its end says more than that";
    if (told.compact_revision == 0) return session_.is_cancel_asked ? "" : "it was canceled for no reason";
    ++counts_.compacted;
    if (told.compact_revision <= session_.next()) return "it was ended for a compaction that took nothing of it";
    if (!compactions_.contains(told.compact_revision)) return "it was ended for a compaction that no client requested";
    return told.revision == 0 ? "" : "it was ended for a compaction at a revision";
  }

  /// The last revision that it was told of, by an event, a header or a progress notification.
  std::int64_t last_told() const {
    std::int64_t last = session_.last_header();
    for (const WatchEvent& event : session_.events) last = std::max(last, event.kv->mod_revision);
    for (const WatchProgress& progress : session_.progress) last = std::max(last, progress.revision);
    return last;
  }

  std::size_t expected_up_to(std::int64_t revision) const {
    return static_cast<std::size_t>(
        std::partition_point(expected_.begin(), expected_.end(),
                             [&](const Change* change) { return change->kv.mod_revision <= revision; }) -
        expected_.begin());
  }

  std::string check(std::size_t i) {
    ++counts_.events;
    const WatchEvent& event = session_.events[i];
    const std::int64_t revision = event.kv->mod_revision;
    const std::string what = "event " + std::to_string(i) + ", " + event.kv->key + " at " + std::to_string(revision);
    if (i >= expected_.size()) return what + ": no such change was made";
    // Changes of one revision may come in any order.
    if (expected_[i]->kv.mod_revision != revision) {
      return what + ": the change at " + std::to_string(expected_[i]->kv.mod_revision) + " should have come";
    }
    if (i > 0 && session_.events[i - 1].kv->mod_revision == revision &&
        session_.events[i - 1].response != event.response) {
      return what + ": its revision was split";
    }
    if (i > 0 && session_.events[i - 1].response != event.response &&
        session_.events[i - 1].header_revision >= revision)
      return what + ": an earlier header has covered it";
    const std::size_t first = expected_up_to(revision - 1);
    const std::size_t last = expected_up_to(revision);
    const auto change = std::find_if(expected_.begin() + static_cast<std::ptrdiff_t>(first),
                                     expected_.begin() + static_cast<std::ptrdiff_t>(last),
                                     [&](const Change* candidate) { return candidate->kv.key == event.kv->key; });
    if (change == expected_.begin() + static_cast<std::ptrdiff_t>(last))
      return what + ": that key was not changed then";
    for (std::size_t other = first; other < i; ++other) {
      if (session_.events[other].kv->key == event.kv->key) return what + ": it came twice";
    }
    if ((*change)->is_delete != event.is_delete) return what + ": put and delete are confused";
    if (!((*change)->kv == *event.kv)) return what + ": it shows another record";
    return check_previous(event, what);
  }

  std::string check_previous(const WatchEvent& event, const std::string& what) const {
    const auto before = truth_.find(event.kv->key, event.kv->mod_revision - 1);
    if (!session_.wants_previous || !before) {
      return event.previous != nullptr ? what + ": a previous value that should not be there" : "";
    }
    if (event.previous != nullptr) return *event.previous == *before ? "" : what + ": the previous value is wrong";
    // Only a compaction at this very revision takes it. After a later one, the watcher has pinned it or is canceled.
    const std::int64_t revision = event.kv->mod_revision;
    const bool is_compacted = compactions_.contains(revision) && revision <= event.newest_compaction;
    return is_compacted ? "" : what + ": the previous value is missing";
  }

  const WatchSession& session_;
  const Model& truth_;
  const std::set<std::int64_t>& compactions_;
  WatchCounts& counts_;
  std::vector<const Change*> expected_;
};

}  // namespace

std::optional<Violation> check_watches(const std::deque<WatchSession>& sessions, const Model& truth,
                                       const std::set<std::int64_t>& compactions, WatchCounts& counts) {
  const std::vector<Change> changes = truth.changes();
  for (const WatchSession& session : sessions) {
    std::string found = WatchCheck(session, truth, compactions, counts).run(changes);
    if (found.empty()) continue;
    const auto shown = [](const std::string& key) { return key == std::string(1, '\0') ? "\\0" : key; };
    return Violation{Oracle::no_missed_event, session.opened,
                     "watch of [" + shown(session.keys.begin) + ", " + shown(session.keys.end) + ") from " +
                         std::to_string(session.asked_start) + ", created at " +
                         std::to_string(session.created_revision) + ": " + found};
  }
  return std::nullopt;
}

}  // namespace metastore::sim
