#include "core/replica/requests/prefix_quotas.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <string>

#include "core/base/text.h"
#include "core/kv/txn.h"

namespace metastore {
namespace {

using NewKeys = absl::InlinedVector<mvcc::NewKey, 4>;

constexpr std::uint64_t quota_compared_keys_max = 1'000'000;
/// A client chooses the name of a child, and the error must fit into a header.
constexpr std::size_t shown_prefix_bytes_max = 300;

mvcc::NewKey new_key_of(const kv::PutRequest& put, const mvcc::Store& store) {
  const Revision next = store.current_revision().next();
  const mvcc::RecordFields fields{put.key, next, {next}, 1, put.value, LeaseId(put.lease)};
  return {put.key, static_cast<std::int64_t>(mvcc::Record::counted_bytes(fields))};
}

/// Of all branches.
void add_puts(const auto& request, const mvcc::Store& store, NewKeys& keys) {
  if (const auto* put = get_if<kv::PutRequest>(&request)) {
    keys.push_back(new_key_of(*put, store));
  } else if (const auto* txn = get_if<kv::TxnRequest>(&request)) {
    for (const kv::Operation& operation : txn->success) add_puts(operation.request, store, keys);
    for (const kv::Operation& operation : txn->failure) add_puts(operation.request, store, keys);
  }
}

bool has_key(const kv::Applier& applier, BytesView key) {
  const mvcc::Store& store = applier.store();
  // The newest record is cheaper to find, and is the current one between two entries.
  const mvcc::Record record =
      applier.is_half_applied() ? store.get(key, store.current_revision()) : store.index().newest(key);
  return record && !record.tombstone();
}

std::optional<mvcc::QuotaUse> exceeded_by(NewKeys& keys, const mvcc::QuotaUsage& usage, const kv::Applier& applier) {
  // The bytes make it a total order.
  if (keys.size() > 1) std::ranges::sort(keys, {}, [](const auto& one) { return std::pair(one.key, one.bytes); });
  // Most writes fit even if all their keys are new, which saves the lookups.
  if (!usage.exceeded(keys)) return std::nullopt;
  const auto exists = [&](const mvcc::NewKey& one) { return has_key(applier, one.key); };
  return usage.exceeded({keys.begin(), std::remove_if(keys.begin(), keys.end(), exists)});
}

/// The caller may lack the permission to read the prefix, so the text does not tell how much is used.
std::string quota_detail(const mvcc::QuotaUse& use) {
  return to_notation(use.prefix.substr(0, shown_prefix_bytes_max)) +
         (use.prefix.size() > shown_prefix_bytes_max ? "..." : "") + " is limited to " +
         std::to_string(use.rule->limit) + (use.rule->counts_keys ? " keys" : " bytes");
}

}  // namespace

bool PrefixQuotas::may_exceed(const kv::Request& request) const {
  if (const auto* put = get_if<kv::PutRequest>(&request.body())) {
    if (has_key(*state_.applier, put->key)) return false;
    const mvcc::NewKey key = new_key_of(*put, state_.store());
    return usage_.exceeded({&key, 1}).has_value();
  }
  NewKeys keys;
  add_puts(request.body(), state_.store(), keys);
  return exceeded_by(keys, usage_, *state_.applier).has_value();
}

void PrefixQuotas::hold(Write write, const kv::Request& request, const auth::Caller& caller) {
  const Waiting::Key key = write.proposal.key;
  held_.emplace(key, std::move(write));
  calls_.reads.gather({key, request, caller});
}

bool PrefixQuotas::can_compare(const kv::Request& request) const {
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  return txn == nullptr ||
         kv::keys_to_compare(state_.store(), *txn, quota_compared_keys_max) <= quota_compared_keys_max;
}

void PrefixQuotas::decide(const Read& read, Effects& effects) {
  const mvcc::Store& store = state_.store();
  NewKeys keys;
  if (can_compare(read.request)) {
    for (const kv::PutRequest& put : state_.applier->puts_of(read.request)) keys.push_back(new_key_of(put, store));
  } else {
    add_puts(read.request.body(), store, keys);
  }
  auto held = held_.extract(read.key);
  if (const auto full = exceeded_by(keys, usage_, *state_.applier); !full) {
    admitted_.push_back(std::move(held.mapped()));
  } else if (const auto id = calls_.waiting.take(read.key)) {
    effects.replies.push_back({*id, ErrorCode::prefix_full, Bytes::copy_of(quota_detail(*full))});
  }
}

void PrefixQuotas::forget_late() {
  std::erase_if(held_, [this](const auto& held) { return !calls_.waiting.contains(held.first); });
  std::erase_if(admitted_, [this](const Write& write) { return !calls_.waiting.contains(write.proposal.key); });
}

}  // namespace metastore
