// Checks that a watcher's user may still read each event. A watch is permitted when it is created, but its user may
// later lose the permission, or get a new password. The stream then gets nothing more from the first such event on, and
// must end. Nothing happens at the change itself, so a change costs no work for each watcher.
#ifndef METASTORE_CORE_WATCH_ACCESS_H_
#define METASTORE_CORE_WATCH_ACCESS_H_

#include <absl/container/btree_map.h>

#include <set>

#include "core/auth/accounts.h"
#include "core/watch/watcher.h"

namespace metastore::watch {

class Access {
 public:
  /// Without accounts, all events are permitted. `accounts` must live until the next call.
  void follow(const auth::Accounts& accounts) { accounts_ = &accounts; }
  /// A watch of the stream was permitted for `caller`. Its token may expire later, which changes nothing.
  void on_permitted(RequestId stream, const auth::Caller& caller);
  void close(RequestId stream);

  bool is_on() const { return accounts_ != nullptr && accounts_->is_enabled(); }
  /// Whether the watcher may get the events of all its keys.
  bool permits_all(Watcher& watcher) const {
    return !is_on() || watcher.permitted_at == accounts_->revision() || renew(watcher);
  }
  /// The watcher is about to get an event of this key.
  void on_event(Watcher& watcher, BytesView key) {
    if (!permits_all(watcher) && !permits(watcher.stream, {key, {}})) denied_.insert(watcher.stream);
  }
  /// The open streams that have met an event that they must not get.
  const std::set<RequestId>& denied() const { return denied_; }
  /// Requires: a watch of the stream was permitted.
  BytesView user_of(RequestId stream) const { return readers_.find(stream)->second.name.view(); }

 private:
  bool renew(Watcher& watcher) const;
  bool permits(RequestId stream, mvcc::KeyRange range) const;

  const auth::Accounts* accounts_ = nullptr;
  absl::btree_map<RequestId, auth::Caller> readers_;
  std::set<RequestId> denied_;
  // Rebuilt: accounts_. Empty between turns: denied_.
  METASTORE_FIELDS(readers_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_ACCESS_H_
