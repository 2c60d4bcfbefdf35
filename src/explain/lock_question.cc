#include "explain/lock_question.h"

#include <algorithm>

#include "api/calls/store_messages.h"
#include "explain/texts.h"

namespace metastore::explain {
namespace {

/// The put by which a transaction asks for a lock. Libraries put the key if it is missing. The Lock service puts it in
/// any case, and reads the contenders. Null for any other command, such as a leader's update of its value.
const kv::PutRequest* acquisition_in(const kv::Command& command) {
  const auto* const txn = get_if<kv::TxnRequest>(&command.body);
  const auto* const put =
      txn == nullptr || txn->success.empty() ? nullptr : get_if<kv::PutRequest>(&txn->success.front().request);
  if (put == nullptr) return nullptr;
  if (txn->compare.empty()) return holds_alternative<kv::RangeRequest>(txn->success.back().request) ? put : nullptr;
  const kv::Compare& guard = txn->compare.front();
  const auto* const operand = get_if<std::int64_t>(&guard.operand);
  const bool is_if_missing =
      guard.range.key == put->key && guard.result == kv::CompareResult::equal &&
      (guard.target == kv::CompareTarget::create || guard.target == kv::CompareTarget::version) &&
      (operand == nullptr || *operand == 0);
  return is_if_missing ? put : nullptr;
}

}  // namespace

LockQuestion::LockQuestion(BytesView name, Window window)
    : name_(name), prefix_(std::string(name) + (name.ends_with('/') ? "" : "/")), window_(window) {}

void LockQuestion::see(const Scene& scene) {
  if (scene.kind == Scene::Kind::end) return;
  for (const Dialogue::Line& line : scene.dialogue->lines()) sessions_.on_line(scene, line);
  for (const Dialogue::Applied& applied : scene.dialogue->applied()) {
    const Trail::Command& done = *applied.command;
    const LogIndex index = done.entry.index;
    const std::optional<kv::Command> command = kv::decode_command(done.entry.data.view());
    if (!command) continue;
    // After a snapshot, the store shows what has happened.
    if (index > known_to_ && done.revision.value() == revision_ + (done.changes.empty() ? 0 : 1)) {
      known_to_ = index;
      revision_ = done.revision.value();
      if (follow(done, *command, {scene.at.wall, scene.name, revision_, index})) authors_.try_emplace(index);
    }
    const auto author = authors_.find(index);
    if (author == authors_.end()) {
      sessions_.on_applied(scene, applied, *command, window_.contains(scene.at.wall));
      continue;
    }
    author->second.learn(scene, applied, *command);
    if (!holds_alternative<kv::LeaseRevokeRequest>(command->body)) sessions_.add_entry(scene, applied);
  }
  if (scene.replica->store().current_revision().value() > revision_) compare_with_state(scene);
}

void LockQuestion::compare_with_state(const Scene& scene) {
  const mvcc::Store& store = scene.replica->store();
  known_to_ = scene.replica->progress().applied;
  revision_ = store.current_revision().value();
  const Moment moment{scene.at.wall, scene.name, revision_, {}};
  std::map<std::pair<std::int64_t, std::string>, std::int64_t> leases;  // By creation and key.
  const auto add = [&](mvcc::Record record) {
    leases[{record.create_revision().value(), std::string(record.key())}] = record.lease().value();
    return true;
  };
  const api::Keys below = api::with_prefix(prefix_);
  store.range({name_, {}}, store.current_revision(), add);
  store.range({below.key, below.end}, store.current_revision(), add);
  for (const std::size_t place : std::set(queue_)) {
    const Contender& known = contenders_[place];
    const mvcc::Record record = store.get(known.key, store.current_revision());
    const bool is_same =
        record && record.create_revision().value() <= known.joined.revision && record.lease().value() == known.lease;
    if (!is_same) leave(place, Cause::unrecorded, moment);
  }
  for (const auto& [place, lease] : leases) {
    if (!present_.contains(place.second)) join(place.second, lease, moment);
  }
  hand_over(moment);
}

bool LockQuestion::follow(const Trail::Command& applied, const kv::Command& command, const Moment& moment) {
  bool concerns_lock = false;
  if (const kv::PutRequest* const asked = applied.error ? nullptr : acquisition_in(command)) {
    const auto known = present_.find(asked->key);
    concerns_lock = known != present_.end() && asked->lease != 0 && contenders_[known->second].lease == asked->lease;
    if (concerns_lock) contenders_[known->second].repeated.push_back(moment);
  }
  const Cause erased = !holds_alternative<kv::LeaseRevokeRequest>(command.body) ? Cause::deleted
                       : command.caller.kind == auth::Caller::Kind::member      ? Cause::lease_expired
                                                                                : Cause::lease_revoked;
  for (const Trail::Change& change : applied.changes) {
    mvcc::RecordFields record;
    ASSERT(mvcc::parse(change.record.view(), record));
    if (!is_contender(record.key)) continue;
    concerns_lock = true;
    const auto known = present_.find(record.key);
    const bool is_known = known != present_.end();
    // A key below the prefix keeps its place in the queue, whatever is put.
    if (is_known && !change.is_delete &&
        (record.key != name_ || contenders_[known->second].lease == record.lease.value()))
      continue;
    if (is_known) leave(known->second, change.is_delete ? erased : Cause::overwritten, moment);
    if (!change.is_delete) join(record.key, record.lease.value(), moment);
  }
  hand_over(moment);
  return concerns_lock;
}

void LockQuestion::join(BytesView key, std::int64_t lease, const Moment& moment) {
  present_.emplace(key, contenders_.size());
  contenders_.push_back({std::string(key), lease, moment, queue_.size()});
  queue_.insert(contenders_.size() - 1);
  sessions_.add_lease(lease);
}

void LockQuestion::leave(std::size_t contender, Cause cause, const Moment& moment) {
  contenders_[contender].left = moment;
  contenders_[contender].cause = cause;
  present_.erase(contenders_[contender].key);
  queue_.erase(contender);
}

void LockQuestion::hand_over(const Moment& moment) {
  if (queue_.empty()) return;
  Contender& first = contenders_[*queue_.begin()];
  if (!first.held && !is_of_other_lock(first)) first.held = moment;
}

std::string LockQuestion::client_of(const Contender& contender) const {
  const auto author = authors_.find(contender.joined.entry);
  return author != authors_.end() ? author->second.text() : "a client from before the recordings";
}

std::string LockQuestion::span_between(const Moment& since, const Moment& until) {
  return (since.entry == LogIndex() ? "at least " : "") + span_text(until.at - since.at);
}

Fact LockQuestion::fact_of(const Contender& contender, const Moment& moment, std::string_view kind,
                           const std::string& what) const {
  Fact fact{moment.at, moment.member, kind,
            "revision " + std::to_string(moment.revision) + ": " + shown(contender.key) + " " + what};
  fact.fields.number("revision", moment.revision).text("key", contender.key);
  if (contender.lease != 0) fact.fields.text("lease", lease_text(contender.lease));
  if (const auto author = authors_.find(contender.joined.entry); author != authors_.end())
    fact.fields.json.add(author->second.fields().json);
  return fact;
}

Fact LockQuestion::loss_of(const Contender& contender) const {
  const Moment& left = *contender.left;
  const auto author = authors_.find(left.entry);
  const std::string by = author != authors_.end() ? " by " + author->second.text() : "";
  const std::string lease = "its lease " + lease_text(contender.lease);
  const std::pair<std::string_view, std::string> causes[] = {{"deleted", "the key is deleted" + by},
                                                             {"overwritten", "the key is put with another lease" + by},
                                                             {"lease_expired", lease + " expires"},
                                                             {"lease_revoked", lease + " is revoked" + by},
                                                             {"unknown", "no recording shows why"}};
  const auto& [cause, why] = causes[static_cast<std::size_t>(contender.cause)];
  const Moment& since = contender.held.value_or(contender.joined);
  const std::string what = contender.held ? "loses the lock" : is_of_other_lock(contender) ? "ends" : "stops waiting";
  Fact fact = fact_of(contender, left, contender.held ? "lost" : "left",
                      what + " after " + span_between(since, left) + ": " + why);
  fact.fields.text("cause", cause).span("after", left.at - since.at);
  return fact;
}

void LockQuestion::add_later_writes(std::map<std::size_t, Fact>& losses) const {
  std::map<std::int64_t, std::size_t> holders;  // By their first revisions, like those of each connection below.
  std::map<LockSessions::Connection, std::map<std::int64_t, std::size_t>> holders_of;
  for (std::size_t place = 0; place < contenders_.size(); ++place) {
    const Contender& contender = contenders_[place];
    if (!contender.held) continue;
    holders[contender.held->revision] = place;
    for (const auto& connection : sessions_.connections_of(contender.joined.entry, contender.lease))
      holders_of[connection][contender.held->revision] = place;
  }
  // The last holder before the revision, and whether it still holds the lock then.
  const auto last_of = [&](const std::map<std::int64_t, std::size_t>& some, std::int64_t revision) {
    const auto next = some.upper_bound(revision);
    const std::size_t place = next == some.begin() ? SIZE_MAX : std::prev(next)->second;
    return std::pair(place,
                     place != SIZE_MAX && (!contenders_[place].left || contenders_[place].left->revision > revision));
  };
  for (const auto& [connection, writes] : sessions_.writes()) {
    for (const LockSessions::Write& write : writes) {
      const auto [own, holds] = last_of(holders_of[connection], write.revision);
      if (holds || !losses.contains(own)) continue;
      Fact& fact = losses.at(own).details.emplace_back(write.fact);
      const auto [other, is_held] = last_of(holders, write.revision);
      fact.text = "writes afterwards: " + fact.text;
      if (!is_held) continue;
      const Contender& holder = contenders_[other];
      fact.text += ", WHILE " + (holder.key == name_ ? client_of(holder) : shown(holder.key)) + " holds the lock";
      fact.fields.text("holder", holder.key);
    }
  }
  for (auto& [place, loss] : losses) sort_by_time(loss.details);
}

std::vector<Fact> LockQuestion::answer() {
  std::map<std::size_t, Fact> losses;
  for (std::size_t place = 0; place < contenders_.size(); ++place) {
    if (contenders_[place].left) losses.emplace(place, loss_of(contenders_[place]));
  }
  add_later_writes(losses);
  // By revision and contender, so a loss comes before the next holder.
  std::multimap<std::pair<std::int64_t, std::size_t>, Fact> in_order;
  for (std::size_t place = 0; place < contenders_.size(); ++place) {
    const Contender& contender = contenders_[place];
    const bool has_written = contender.left && !losses.at(place).details.empty();
    if (!has_written && !window_.overlaps(contender.joined.at, contender.left ? contender.left->at : window_.to))
      continue;
    const std::string who =
        ", for " + client_of(contender) +
        (contender.lease != 0 ? ", with lease " + lease_text(contender.lease) : ", without a lease");
    const auto add = [&](const Moment& moment, Fact fact) {
      if (moment.at <= window_.to) in_order.emplace(std::pair(moment.revision, place), std::move(fact));
    };
    const bool has_waited = !contender.held || contender.held->revision != contender.joined.revision;
    if (is_of_other_lock(contender)) {
      add(contender.joined, fact_of(contender, contender.joined, "other_lock",
                                    "belongs to another lock, but later contenders wait for it" + who));
    } else if (has_waited) {
      add(contender.joined, fact_of(contender, contender.joined, "waits",
                                    "waits behind " + count_text(contender.ahead, "contender") + who));
    }
    if (const std::optional<Moment>& held = contender.held) {
      const std::string wait = has_waited ? " after waiting " + span_between(contender.joined, *held) : "";
      add(*held, fact_of(contender, *held, "holds", "holds the lock" + wait + who));
    }
    for (const Moment& moment : contender.repeated) {
      add(moment, fact_of(contender, moment, "acquired_again",
                          "is asked for AGAIN with the same lease, by " + authors_.at(moment.entry).text() +
                              ". Unless that is a retry, two callers share one session, and both get the lock"));
    }
    if (contender.left) add(*contender.left, std::move(losses.at(place)));
  }
  std::vector<Fact> facts;
  for (auto& [order, fact] : in_order) facts.push_back(std::move(fact));
  return facts;
}

}  // namespace metastore::explain
