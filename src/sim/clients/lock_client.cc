#include "sim/clients/lock_client.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/transport/client_transport.h"

namespace metastore::sim {
namespace {

constexpr std::uint64_t prefixes = 2;
/// The ids of its leases start here, above those of other clients.
constexpr std::int64_t first_session = 1'000'000;
/// The longest time until it checks again by itself, in case the watch reports nothing.
constexpr Duration wait_max = Duration::seconds(10);

std::string lock_name(std::uint64_t number) { return "lock/" + std::to_string(number); }
std::string prefix_of(std::uint64_t number) { return lock_name(number) + "/"; }

KeyRange under(const std::string& prefix) {
  std::string end = prefix;
  ++end.back();
  return {prefix, end};
}

/// Finds the holder: the key under the prefix that was created first.
Get first_of(const std::string& prefix) {
  Get get{.keys = under(prefix)};
  get.limit = 1;
  get.sorted_by = SortBy::creation;
  return get;
}

/// The prefix of such a key: everything but the session's name.
std::string prefix_of(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

}  // namespace

LockClient::LockClient(Stage& stage, ClientTransports& transports, const Hands& hands, std::uint64_t id)
    : stage_(stage),
      transports_(transports),
      transport_(&transports.first()),
      hands_(hands),
      id_(id),
      prng_(stage.plan.seed, "contender " + std::to_string(id)) {
  hands_.client.report_to(*this);
  hands_.watcher.report_to(*this);
  if (!stage.plan.is_scripted) turn_within(stage.plan.think_max);
}

// --- Conclusions from the answers ------------------------------------------------------------------------------------

void LockClient::on_answer(const Operation& operation) {
  if (operation.ending == Ending::done) {
    if (const auto* txn = get_if<Txn>(&operation.request)) learn_entry(operation, *txn);
    if (const auto* get = get_if<Get>(&operation.request)) {
      if (get->create_revision_max != 0) learn_look(operation, *get);
      if (get->keys.end.empty() && get->keys.begin == key_) learn_own(operation);
    }
  }
  if (stage_.plan.is_scripted) return;
  answered_ = &operation;
  turn_within(stage_.plan.think_max);
}

void LockClient::learn_entry(const Operation& operation, const Txn& txn) {
  if (txn.comparisons.size() != 1 || txn.comparisons[0].target != CompareTarget::create || txn.success.size() != 2 ||
      txn.failure.size() != 2 || txn.comparisons[0].number != 0) {
    return;
  }
  const auto& reply = get_as<TxnReply>(operation.response.reply);
  const std::string& key = txn.comparisons[0].keys.begin;
  std::int64_t created = operation.response.revision;
  if (!reply.succeeded) {
    const auto* own = get_if<GetReply>(&reply.replies[0]);
    if (own == nullptr || own->kvs.empty()) return forget_key();
    created = own->kvs.front().create_revision;
  }
  const auto* first = get_if<GetReply>(&reply.replies[1]);
  if (first == nullptr || first->kvs.empty()) return;
  prefix_ = prefix_of(key);
  key_ = key;
  create_revision_ = created;
  has_waited_ = false;
  is_first_ = first->kvs.front().key == key && first->kvs.front().create_revision == created;
  if (is_first_) claim(operation);
}

void LockClient::learn_look(const Operation& operation, const Get& get) {
  if (key_.empty() || get.keys.begin != prefix_ || get.create_revision_max != create_revision_ - 1) return;
  const auto& kvs = get_as<GetReply>(operation.response.reply).kvs;
  is_first_ = kvs.empty();
  blocker_ = kvs.empty() ? "" : kvs.front().key;
  has_waited_ = has_waited_ || !kvs.empty();
}

void LockClient::learn_own(const Operation& operation) {
  const auto& kvs = get_as<GetReply>(operation.response.reply).kvs;
  if (kvs.empty() || kvs.front().create_revision != create_revision_) {
    if (is_first_ && !holds_) ++counts_.found_gone;
    return forget_key();
  }
  // No key was before its own, but its own key may have been deleted since.
  if (is_first_) claim(operation);
}

void LockClient::claim(const Operation& operation) {
  if (!std::exchange(holds_, true)) ++(has_waited_ ? counts_.taken_after_waiting : counts_.taken_at_once);
  stage_.history.add_claim({.client = operation.client,
                            .prefix = prefix_,
                            .key = key_,
                            .create_revision = create_revision_,
                            .revision = operation.response.revision,
                            .at = operation.returned});
}

void LockClient::forget_key() {
  key_.clear();
  is_first_ = holds_ = false;
}

// --- Drawn decisions -------------------------------------------------------------------------------------------------

bool LockClient::is_at_work() const { return stage_.operations_left > 0; }

void LockClient::turn_within(Duration longest) {
  turn_ = stage_.world.after(prng_.between(Duration::microseconds(1), longest + Duration::microseconds(1)), *this);
}

template <typename Kind>
void LockClient::decide(const Kind& kind) {
  stage_.actions.add(stage_.world.now(), kind);
  if constexpr (std::is_same_v<Kind, Ask>) {
    hands_.client.perform(kind);
  } else if constexpr (std::is_same_v<Kind, Renew> || std::is_same_v<Kind, CloseLeaseClient>) {
    hands_.lease_client.perform(kind);
  } else if constexpr (std::is_same_v<Kind, CallLockService>) {
    caller_.perform(kind);
  } else {
    hands_.watcher.perform(kind);
  }
}

void LockClient::ask(Request request, Step step) {
  transport_ = &transports_.next(*transport_, prng_);
  // If it cannot send the request now, it repeats this step later.
  if (!transport_->is_open()) return turn_within(Duration::milliseconds(200));
  if (!is_at_work()) return;
  --stage_.operations_left;
  step_ = step;
  const Duration patience = prng_.between(stage_.plan.patience_min, stage_.plan.patience_max);
  decide(Ask{hands_.client.id(), transport_->number(), patience, std::move(request)});
}

void LockClient::on_news() {
  if (!stage_.plan.is_scripted && (step_ == Step::waiting || step_ == Step::observing || step_ == Step::calling)) {
    turn_within(stage_.plan.think_max);
  }
}

void LockClient::run() {
  if (!is_at_work() || !hands_.client.is_idle()) return;
  if (session_ != 0 && hands_.lease_client.has_found_gone(session_)) {
    end_session();
    step_ = Step::resting;
  }
  go_on();
}

void LockClient::go_on() {
  const Operation* const answered = std::exchange(answered_, nullptr);
  const bool is_done = answered != nullptr && answered->ending == Ending::done;
  if (is_done) seen_revision_ = answered->response.revision;
  switch (step_) {
    case Step::resting:
      return begin();
    case Step::granting:
      step_ = Step::resting;
      if (is_done) {
        const auto& reply = get_as<GrantReply>(answered->response.reply);
        session_ = reply.id;
        ttl_seconds_ = reply.ttl_seconds;
        keep();
      }
      return begin();
    case Step::entering:
      if (holds_) return hold();
      if (!key_.empty()) return look();
      if (answered != nullptr && answered->ending == Ending::refused) end_session();
      // It does not know whether its key exists. It either repeats the request, or leaves to be sure.
      if (session_ != 0) return prng_.chance(1, 2) ? enter() : leave();
      return begin();
    case Step::looking:
      if (!is_done) return look();
      return is_first_ ? confirm() : wait();
    case Step::waiting: {
      const WatchSession* const session = hands_.watcher.session();
      const bool is_gone = session != nullptr && std::any_of(session->events.begin(), session->events.end(),
                                                             [](const WatchEvent& event) { return event.is_delete; });
      if (session != nullptr && !is_gone && stage_.world.now() < until_) return turn_within(wait_max);
      decide(CloseStream{hands_.watcher_id});
      return !is_gone && prng_.chance(1, 3) ? leave() : look();
    }
    case Step::confirming:
      if (holds_) return hold();
      if (!key_.empty()) return confirm();
      end_session();
      return begin();
    case Step::holding:
    case Step::proclaiming:
      if (step_ == Step::proclaiming && is_done) {
        const auto& reply = get_as<TxnReply>(answered->response.reply);
        if (reply.succeeded) ++counts_.proclaimed;
        if (!reply.succeeded) forget_key();
      }
      return hold();
    case Step::leaving:
      if (answered != nullptr && holds_alternative<Revoke>(answered->request)) end_session();
      return begin();
    case Step::asking_who_leads:
      return is_done ? observe() : begin();
    case Step::calling:
      return call_next();
    case Step::observing:
      if (stage_.world.now() < until_ && hands_.watcher.session() != nullptr) {
        return turn_within(until_ - stage_.world.now());
      }
      decide(CloseStream{hands_.watcher_id});
      return begin();
  }
}

void LockClient::begin() {
  step_ = Step::resting;
  forget_key();
  is_silent_ = false;
  if (prng_.chance(1, 6)) {
    prefix_ = prefix_of(prng_.below(prefixes));
    return ask(first_of(prefix_), Step::asking_who_leads);
  }
  if (session_ == 0) {
    const std::int64_t id = first_session * static_cast<std::int64_t>(id_) + ++sessions_;
    return ask(Grant{id, prng_.between(1, std::max<std::int64_t>(1, stage_.plan.ttl_seconds_max))}, Step::granting);
  }
  if (prng_.chance(1, 2)) {
    using enum CallLockService::Kind;
    constexpr CallLockService::Kind first_calls[] = {lock, lock, campaign, campaign, campaign, leader, observe};
    const std::string name = lock_name(prng_.below(prefixes));
    return call(first_calls[prng_.below(std::size(first_calls))], name);
  }
  wanted_key_ = prefix_of(prng_.below(prefixes)) + std::to_string(session_);
  enter();
}

void LockClient::enter() {
  const Put own{.key = wanted_key_, .value = "holder " + std::to_string(id_), .lease = session_};
  Txn txn;
  txn.comparisons.push_back({.keys = {wanted_key_, ""}, .target = CompareTarget::create});
  txn.success = {own, first_of(prefix_of(wanted_key_))};
  txn.failure = {Get{.keys = {wanted_key_, ""}}, first_of(prefix_of(wanted_key_))};
  ask(std::move(txn), Step::entering);
}

void LockClient::look() {
  Get get = first_of(prefix_);
  get.is_descending = true;
  get.create_revision_max = create_revision_ - 1;
  ask(std::move(get), Step::looking);
}

void LockClient::wait() {
  ASSERT(!blocker_.empty());
  transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open()) return turn_within(Duration::milliseconds(200));
  step_ = Step::waiting;
  until_ = stage_.world.now() + prng_.between(Duration::milliseconds(1), wait_max);
  decide(OpenStream{hands_.watcher_id, transport_->number(), false});
  decide(AddWatch{.watcher = hands_.watcher_id, .keys = {blocker_, ""}, .start = seen_revision_});
  turn_within(wait_max);
}

void LockClient::confirm() { ask(Get{.keys = {key_, ""}}, Step::confirming); }

void LockClient::hold() {
  if (step_ != Step::holding && step_ != Step::proclaiming) {
    until_ = stage_.world.now() + prng_.between(Duration::microseconds(1), stage_.plan.hold_max);
  }
  step_ = Step::holding;
  if (!holds_) {
    end_session();
    return begin();
  }
  if (std::exchange(is_silent_, false)) return ask(Get{.keys = {key_, ""}}, Step::holding);
  if (stage_.world.now() >= until_) return leave();
  if (prng_.chance(1, 3)) return ask(Get{.keys = {key_, ""}}, Step::holding);
  if (prng_.chance(1, 3)) {
    Txn proclamation;
    proclamation.comparisons.push_back(
        {.keys = {key_, ""}, .target = CompareTarget::create, .number = create_revision_});
    proclamation.success = {Put{.key = key_, .value = "leader " + std::to_string(id_), .lease = session_}};
    proclamation.failure = {Get{.keys = {key_, ""}}};
    return ask(std::move(proclamation), Step::proclaiming);
  }
  // If it has not renewed its lease for longer than the time to live, it must check whether it still holds the lock.
  is_silent_ = prng_.chance(1, 6);
  turn_within(is_silent_ ? Duration::seconds(ttl_seconds_ * 2) : until_ - stage_.world.now());
}

void LockClient::leave() {
  const std::string key = key_.empty() ? wanted_key_ : key_;
  switch (prng_.below(5)) {
    case 0:
      return ask(Revoke{session_}, Step::leaving);
    case 1: {
      Txn resignation;
      resignation.comparisons.push_back(
          {.keys = {key, ""}, .target = CompareTarget::create, .number = create_revision_});
      resignation.success = {Delete{{key, ""}}};
      return ask(std::move(resignation), Step::leaving);
    }
    case 2:
      // It disappears without leaving. Only the end of its lease lets another client in.
      end_session();
      step_ = Step::leaving;
      return turn_within(Duration::seconds(ttl_seconds_));
    default:
      return ask(Delete{{key, ""}}, Step::leaving);
  }
}

void LockClient::observe() {
  transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open()) return turn_within(Duration::milliseconds(200));
  step_ = Step::observing;
  until_ = stage_.world.now() + prng_.between(Duration::milliseconds(1), stage_.plan.hold_max * 4);
  decide(OpenStream{hands_.watcher_id, transport_->number(), false});
  decide(AddWatch{.watcher = hands_.watcher_id, .keys = under(prefix_), .start = seen_revision_ + 1});
  turn_within(until_ - stage_.world.now());
}

void LockClient::call(CallLockService::Kind kind, const std::string& name, bool is_late) {
  transport_ = &transports_.next(*transport_, prng_);
  if (!transport_->is_open()) return turn_within(Duration::milliseconds(200));
  --stage_.operations_left;
  step_ = Step::calling;
  const Duration patience = prng_.between(Duration::microseconds(1), wait_max);
  decide(CallLockService{id_, transport_->number(), kind, name, session_, patience, is_late});
  // It cancels a call that is still open at its next turn. Some are canceled during their first step.
  turn_within(prng_.chance(1, 8) ? stage_.plan.network.delay_max : wait_max * 2);
}

void LockClient::call_next() {
  using enum CallLockService::Kind;
  const CallLockService last = caller_.last();
  if (last.kind == observe && caller_.is_busy()) return call(cancel, last.name);
  if (last.is_late) return call(resign, last.name);
  if (last.kind != lock && last.kind != campaign && last.kind != proclaim) return begin();
  if (!caller_.has_succeeded()) {
    // A retry races with the clean-up of the former call.
    const CallLockService::Kind choices[] = {last.kind, unlock, cancel};
    return call(choices[prng_.below(std::size(choices))], last.name);
  }
  if (prng_.chance(1, 3)) return turn_within(stage_.plan.hold_max);
  if (last.kind != lock && prng_.chance(1, 4)) return call(resign, last.name, true);
  const bool stays = prng_.chance(1, 3);
  call(last.kind == lock ? (stays ? lock : unlock) : (stays ? proclaim : resign), last.name);
}

void LockClient::end_session() {
  session_ = 0;
  forget_key();
}

void LockClient::keep() {
  keeping_timer_.cancel();
  if (!is_at_work() || session_ == 0) return;
  // A third of the time to live, as in etcd's clients. Now and then it renews too late.
  const Duration third = Duration::milliseconds(ttl_seconds_ * 1'000 / 3);
  keeping_timer_ = stage_.world.after(prng_.between(third / 2, prng_.chance(1, 12) ? third * 4 : third), keeping_);
  if (!is_silent_ && transport_->is_open()) decide(Renew{hands_.lease_client_id, transport_->number(), session_});
}

void LockClient::count(Counts& counts) const {
  counts.add("done: locks taken at once", counts_.taken_at_once);
  counts.add("done: locks taken after waiting", counts_.taken_after_waiting);
  counts.add("done: proclamations of who was elected", counts_.proclaimed);
  counts.add("mark: lock clients that were next, and gone", counts_.found_gone);
}

}  // namespace metastore::sim
