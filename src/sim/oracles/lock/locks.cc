#include "sim/oracles/lock/locks.h"

#include <algorithm>
#include <map>
#include <string>
#include <tuple>

namespace metastore::sim {
namespace {

std::string described(const Claim& claim) {
  return "client " + std::to_string(claim.client) + " was told at revision " + std::to_string(claim.revision) +
         " that it holds " + claim.prefix + " by " + claim.key;
}

/// Without a holder, its key is empty.
KeyValue holder_at(const Model& truth, const std::string& name, std::int64_t revision) {
  const Response response = truth.read({.keys = {name + '/', name + '0'}, .revision = revision});
  const std::vector<KeyValue>& kvs = get_as<GetReply>(response.reply).kvs;
  return kvs.empty() ? KeyValue() : *std::ranges::min_element(kvs, {}, &KeyValue::create_revision);
}

/// The key that a request of the services has deleted, or "".
std::string deleted_key(const Delete& request, const DeleteReply& reply) {
  return reply.deleted > 0 ? request.keys.begin : "";
}
std::string deleted_key(const Txn& request, const TxnReply& reply) {
  const auto& branch = reply.succeeded ? request.success : request.failure;
  if (branch.empty()) return "";
  if (const auto* nested = get_if<std::vector<Txn>>(&branch.front())) {
    return deleted_key(nested->front(), get_as<std::vector<TxnReply>>(reply.replies.front()).front());
  }
  const auto* removal = get_if<Delete>(&branch.front());
  return removal == nullptr ? "" : deleted_key(*removal, get_as<DeleteReply>(reply.replies.front()));
}
std::string deleted_key(const Operation& step) {
  if (const auto* txn = get_if<Txn>(&step.request)) return deleted_key(*txn, get_as<TxnReply>(step.response.reply));
  return deleted_key(get_as<Delete>(step.request), get_as<DeleteReply>(step.response.reply));
}

bool relies_on(const LockCall& call, const KeyValue& deleted, const Operation& step, const Model& truth) {
  if (call.kind != LockCall::Kind::acquire) return false;
  if (call.revision != 0) return truth.gone_after(deleted.key, call.revision) == step.response.revision;
  return !call.own.value.empty() && call.own.value == deleted.value && step.returned < call.ended;
}

bool asks_for(const LockCall& call, const KeyValue& deleted, const Operation& step) {
  // A call without a response may still be executed.
  if (call.member != step.member || call.began > step.invoked || (call.revision != 0 && call.ended < step.invoked))
    return false;
  return call.kind == LockCall::Kind::unlock ||
         (call.kind == LockCall::Kind::resign && call.own.create_revision == deleted.create_revision);
}

}  // namespace

std::optional<Violation> check_locks(const std::vector<Claim>& claims, const Model& truth, LockCounts& counts) {
  std::vector<const Claim*> in_order;
  for (const Claim& claim : claims) in_order.push_back(&claim);
  // A total order, because one client gets one answer at a time.
  std::sort(in_order.begin(), in_order.end(), [](const Claim* a, const Claim* b) {
    return std::tie(a->revision, a->at, a->client) < std::tie(b->revision, b->at, b->client);
  });
  std::map<std::string, const Claim*> holders;  // By prefix.
  for (const Claim* claim : in_order) {
    ++counts.claims;
    const auto kv = truth.find(claim->key, claim->revision);
    if (!kv || kv->create_revision != claim->create_revision) {
      return Violation{Oracle::one_holder, claim->at, described(*claim) + ", but that key was gone"};
    }
    const Claim*& holder = holders[claim->prefix];
    const bool is_other =
        holder != nullptr && (holder->key != claim->key || holder->create_revision != claim->create_revision);
    if (is_other && truth.gone_after(holder->key, holder->revision) > claim->revision) {
      return Violation{Oracle::one_holder, claim->at,
                       described(*claim) + ", but " + described(*holder) + ", and still did"};
    }
    if (is_other) ++counts.passed_on;
    holder = claim;
  }
  return std::nullopt;
}

std::optional<Violation> check_report(const HolderReport& report, const Model& truth, std::int64_t compacted,
                                      LockCounts& counts) {
  std::int64_t revision = report.revision;
  KeyValue holder = holder_at(truth, report.name, revision);
  for (const KeyValue& told : report.holders) {
    ++counts.reported;
    bool is_right = &told == &report.holders.front() && (told.version == 0 ? told.key == holder.key : told == holder);
    while (!is_right && &told != &report.holders.front() && revision < truth.revision()) {
      const KeyValue next = holder_at(truth, report.name, ++revision);
      if (next.key.empty() || next == holder) continue;
      holder = next;
      is_right = told == holder;
      if (compacted <= report.revision) break;
    }
    if (is_right) continue;
    return Violation{Oracle::one_holder, report.at,
                     "the service named " + told.key + " as the holder, but at revision " + std::to_string(revision) +
                         " it was \"" + holder.key + "\", as written at " + std::to_string(holder.mod_revision)};
  }
  return std::nullopt;
}

std::optional<Violation> check_releases(const History& history, const Model& truth, LockCounts& counts) {
  std::map<std::string, std::vector<const LockCall*>> calls;  // By key.
  for (const LockCall& call : history.lock_calls()) calls[call.own.key].push_back(&call);
  for (const Operation& step : history.operations()) {
    if (step.client <= first_service_client || step.ending != Ending::done) continue;
    const auto deleted = truth.find(deleted_key(step), step.response.revision - 1);
    if (!deleted) continue;
    ++counts.releases;
    const std::vector<const LockCall*>& of_key = calls[deleted->key];
    if (std::ranges::any_of(of_key, [&](const LockCall* call) { return asks_for(*call, *deleted, step); })) continue;
    if (std::ranges::any_of(of_key, [&](const LockCall* call) { return relies_on(*call, *deleted, step, truth); })) {
      return Violation{Oracle::one_holder, step.returned,
                       "the service deleted " + deleted->key + " at revision " +
                           std::to_string(step.response.revision) +
                           ", although a call relied on it and none had released it"};
    }
  }
  return std::nullopt;
}

}  // namespace metastore::sim
