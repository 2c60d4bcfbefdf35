#include "core/replica/requests/waiting.h"

#include <algorithm>

namespace metastore {

Waiting::Key Waiting::add(RequestId request, For what, Instant now, Instant client_deadline, std::uint64_t connection) {
  const Key key = ++last_key_;
  const auto added =
      requests_.emplace_hint(requests_.end(), key, Request{request, now, client_deadline, what, connection});
  if (is_impatient(added->second)) client_deadlines_.emplace(client_deadline, key);
  if (what == For::proposal) ++proposals_;
  return key;
}

std::pair<Instant, Waiting::Key> Waiting::next() const {
  if (requests_.empty()) return {Instant::never(), 0};
  // The oldest request is the first one to reach this member's own limit.
  const auto& [key, oldest] = *requests_.begin();
  const std::pair ours(oldest.since + request_timeout_, key);
  return client_deadlines_.empty() ? ours : std::min(ours, *client_deadlines_.begin());
}

std::optional<RequestId> Waiting::take(Key key) {
  const std::optional<Asker> asker = take_asker(key);
  return asker.has_value() ? std::optional(asker->id) : std::nullopt;
}

std::optional<Asker> Waiting::take_asker(Key key) {
  const auto found = requests_.find(key);
  if (found == requests_.end()) return std::nullopt;
  const Request& request = found->second;
  const Asker asker{request.id, request.client_deadline, request.what == For::proposal,
                    request.since + request_timeout_, request.connection};
  erase(found);
  return asker;
}

std::optional<RequestId> Waiting::find(Key key) const {
  const auto found = requests_.find(key);
  if (found == requests_.end()) return std::nullopt;
  return found->second.id;
}

std::optional<Waiting::Expired> Waiting::take_expired(Instant now) {
  const auto [deadline, key] = next();
  if (deadline > now) return std::nullopt;
  const auto found = requests_.find(key);
  const Request& request = found->second;
  const Expired expired{request.id, is_impatient(request) ? ErrorCode::deadline_exceeded : ErrorCode::timeout,
                        request.what, request.since};
  erase(found);
  return expired;
}

Waiting::Key Waiting::prolong(Key key, Instant now) {
  const auto found = requests_.find(key);
  if (found == requests_.end() || now < found->second.since + request_timeout_) return key;
  const Request request = found->second;
  erase(found);
  return add(request.id, request.what, now, request.client_deadline);
}

std::vector<RequestId> Waiting::older_than(Instant time) const {
  std::vector<RequestId> ids;
  for (auto one = requests_.begin(); one != requests_.end() && one->second.since <= time; ++one)
    ids.push_back(one->second.id);
  return ids;
}

void Waiting::expire(const absl::btree_set<RequestId>& ids, Instant now) {
  for (auto& [key, request] : requests_) {
    if (!ids.contains(request.id)) continue;
    client_deadlines_.erase({request.client_deadline, key});
    request.client_deadline = now;
    if (is_impatient(request)) client_deadlines_.emplace(now, key);
  }
}

void Waiting::erase(absl::btree_map<Key, Request>::iterator place) {
  const Request& request = place->second;
  if (is_impatient(request)) client_deadlines_.erase({request.client_deadline, place->first});
  if (request.what == For::proposal) --proposals_;
  requests_.erase(place);
}

}  // namespace metastore
