#include "core/mvcc/quota_usage.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/mvcc/hash.h"
#include "core/mvcc/prefixes.h"

namespace metastore::mvcc {
namespace {

/// A node of the map, and the allocator's rounding of the name.
constexpr std::uint64_t tally_bytes = 112;
constexpr std::size_t slot_count = 4'096;

auto find_tally(auto& tallies, BytesView prefix, std::uint64_t hash) {
  for (auto found = tallies.lower_bound(hash); found != tallies.end() && found->first == hash; ++found) {
    if (found->second.prefix == prefix) return found;
  }
  return tallies.end();
}

std::int64_t live_bytes_of(Record record) {
  return record && !record.tombstone() ? static_cast<std::int64_t>(record.counted_bytes()) : 0;
}

}  // namespace

bool QuotaUsage::Scope::has(const QuotaRule& rule) const {
  return rules.front()->prefix == rule.prefix && rules.front()->is_for_children == rule.is_for_children;
}

inline BytesView QuotaUsage::Scope::prefix_of(BytesView key) const {
  const QuotaRule& rule = *rules.front();
  // Most rules do not match, and their last bytes show that without a call.
  const std::size_t size = rule.prefix.size();
  if (key.size() < size || (size > 0 && key[size - 1] != rule.prefix.back())) return {};
  if (BytesView(key.data(), size) != rule.prefix) return {};
  if (!rule.is_for_children) return rule.prefix;
  const std::size_t slash = key.find('/', size);
  return slash == BytesView::npos ? BytesView() : BytesView(key.data(), slash + 1);
}

QuotaUsage::QuotaUsage(const std::vector<QuotaRule>& rules) : slots_(rules.empty() ? 0 : slot_count) {
  for (const QuotaRule& rule : rules) {
    const auto found = std::ranges::find_if(scopes_, [&](const Scope& scope) { return scope.has(rule); });
    (found == scopes_.end() ? scopes_.emplace_back() : *found).rules.push_back(&rule);
  }
}

void QuotaUsage::add(Scope& scope, BytesView prefix, std::int64_t keys, std::int64_t bytes) {
  if (prefix.empty()) return;
  auto found = find_tally(scope.tallies, prefix, hash_of(prefix));
  if (found == scope.tallies.end()) {
    found = scope.tallies.emplace(hash_of(prefix), Tally{std::string(prefix)});
    memory_bytes_ += tally_bytes + prefix.size();
  }
  found->second.keys += keys;
  found->second.bytes += bytes;
  if (found->second.keys > 0) return;
  memory_bytes_ -= tally_bytes + prefix.size();
  scope.tallies.erase(found);
}

void QuotaUsage::reset(const Store& store) {
  memory_bytes_ = 0;
  for (Scope& scope : scopes_) {
    scope.tallies.clear();
    const QuotaRule& rule = *scope.rules.front();
    for (std::optional<BytesView> from = BytesView(); from.has_value();) {
      const TreeLevel level = rule.is_for_children
                                  ? children_of(store.index(), rule.prefix, *from, 1'000)
                                  : TreeLevel{{{rule.prefix, true, sums_below(store.index(), rule.prefix)}}, {}};
      for (const TreeNode& node : level.children) {
        if (node.is_prefix) add(scope, node.name, node.sums.keys, node.sums.live_bytes);
      }
      from = level.next;
    }
  }
}

[[gnu::flatten]] void QuotaUsage::on_revision(const Store& store) {
  // After a large delete, it is faster to ask the index about each prefix.
  std::size_t deletes_left = 16;
  for (const Scope& scope : scopes_) deletes_left += 8 * scope.tallies.size();
  store.visit_last_changes([&](Record record) {
    const std::int64_t after = live_bytes_of(record);
    if (after == 0 && (deletes_left == 0 || --deletes_left == 0)) return;
    const std::int64_t before = live_bytes_of(record.previous());
    if (after == before) return;
    const BytesView key = record.key();
    for (Scope& scope : scopes_) add(scope, scope.prefix_of(key), (after > 0) - (before > 0), after - before);
  });
  if (deletes_left == 0) refresh(store);
}

[[gnu::noinline]] void QuotaUsage::refresh(const Store& store) {
  memory_bytes_ = 0;
  for (Scope& scope : scopes_) {
    for (auto former = std::exchange(scope.tallies, {}); !former.empty(); former.erase(former.begin())) {
      const std::string& prefix = former.begin()->second.prefix;
      const Sums sums = sums_below(store.index(), prefix);
      add(scope, prefix, sums.keys, sums.live_bytes);
    }
  }
}

bool QuotaUsage::is_replaced(const QuotaRule& rule, BytesView prefix) const {
  return rule.is_for_children && std::ranges::any_of(scopes_, [&](const Scope& scope) {
           return !scope.rules.front()->is_for_children && scope.rules.front()->prefix == prefix;
         });
}

void QuotaUsage::reserve(const Reservation& reservation, std::int64_t count) {
  const Sums change{.keys = count, .live_bytes = count * reservation.bytes};
  auto& [place, sums] = slots_[reservation.place % slot_count];
  if (sums.keys == 0 && !displaced_.contains(reservation.place)) place = reservation.place;
  if (place == reservation.place) {
    sums += change;
  } else if ((displaced_[reservation.place] += change).keys == 0) {
    displaced_.erase(reservation.place);
  }
}

Sums QuotaUsage::reserved_at(std::uint64_t place) const {
  if (const auto& slot = slots_[place % slot_count]; slot.first == place) return slot.second;
  const auto found = displaced_.find(place);
  return found == displaced_.end() ? Sums() : found->second;
}

[[gnu::flatten]] std::optional<QuotaUse> QuotaUsage::exceeded(std::span<const NewKey> keys,
                                                              Reservations* needed) const {
  std::optional<QuotaUse> first;
  for (const Scope& scope : scopes_) {
    BytesView last;
    Sums added;
    for (const NewKey& key : keys) {
      const BytesView prefix = scope.prefix_of(key.key);
      if (prefix.empty()) continue;
      if (std::exchange(last, prefix) != prefix) added = {};
      added += {.keys = 1, .live_bytes = key.bytes};
      const std::uint64_t hash = hash_of(prefix);
      const auto found = find_tally(scope.tallies, prefix, hash);
      const std::uint64_t place = hash + static_cast<std::uint64_t>(&scope - scopes_.data());
      if (needed != nullptr) needed->push_back({place, key.bytes});
      const Sums in_flight = needed != nullptr ? reserved_at(place) : Sums();
      for (const QuotaRule* rule : scope.rules) {
        const auto of = [&](const Sums& sums) { return rule->counts_keys ? sums.keys : sums.live_bytes; };
        const std::int64_t used = found == scope.tallies.end() ? 0 : found->second.of(*rule);
        const std::int64_t reserved = of(in_flight);
        if (!first && used + reserved + of(added) > rule->limit && !is_replaced(*rule, prefix))
          first = {rule, prefix, used, reserved};
      }
    }
  }
  return first;
}

std::vector<QuotaUse> QuotaUsage::fullest(const QuotaRule& rule, std::size_t limit) const {
  const Scope& scope = *std::ranges::find_if(scopes_, [&](const Scope& one) { return one.has(rule); });
  if (scope.tallies.empty() && !rule.is_for_children) return {{&rule, rule.prefix, 0}};
  std::set<std::pair<std::int64_t, BytesView>> best;
  for (const auto& [hash, tally] : scope.tallies) {
    const std::pair<std::int64_t, BytesView> row(-tally.of(rule), tally.prefix);
    if ((best.size() == limit && best.upper_bound(row) == best.end()) || is_replaced(rule, tally.prefix)) continue;
    best.insert(row);
    if (best.size() > limit) best.erase(std::prev(best.end()));
  }
  std::vector<QuotaUse> rows;
  for (const auto& [negated, prefix] : best) rows.push_back({&rule, prefix, -negated});
  return rows;
}

}  // namespace metastore::mvcc
