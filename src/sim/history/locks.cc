#include "sim/history/locks.h"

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
    const KeyValue* const kv = truth.find(claim->key, claim->revision);
    if (kv == nullptr || kv->create_revision != claim->create_revision) {
      return Violation{"locks", claim->at, described(*claim) + ", but that key was gone"};
    }
    const Claim*& holder = holders[claim->prefix];
    const bool is_other =
        holder != nullptr && (holder->key != claim->key || holder->create_revision != claim->create_revision);
    if (is_other && truth.gone_after(holder->key, holder->revision) > claim->revision) {
      return Violation{"locks", claim->at, described(*claim) + ", but " + described(*holder) + ", and still did"};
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
    return Violation{"locks", report.at,
                     "the service named " + told.key + " as the holder, but at revision " + std::to_string(revision) +
                         " it was \"" + holder.key + "\", as written at " + std::to_string(holder.mod_revision)};
  }
  return std::nullopt;
}

}  // namespace metastore::sim
