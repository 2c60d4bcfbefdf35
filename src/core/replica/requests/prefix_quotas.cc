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

/// Leaves only the keys that do not exist, sorted.
void keep_new(NewKeys& keys, const kv::Applier& applier) {
  const auto exists = [&](const mvcc::NewKey& one) { return has_key(applier, one.key); };
  keys.erase(std::remove_if(keys.begin(), keys.end(), exists), keys.end());
  // The bytes make it a total order.
  if (keys.size() > 1) std::ranges::sort(keys, {}, [](const auto& one) { return std::pair(one.key, one.bytes); });
}

/// Of all branches.
NewKeys new_keys_of(const kv::Request& request, const kv::Applier& applier) {
  NewKeys keys;
  add_puts(request.body(), applier.store(), keys);
  keep_new(keys, applier);
  return keys;
}

/// The caller may lack the permission to read the prefix, so the text does not tell how much is used.
std::string quota_detail(const mvcc::QuotaUse& use) {
  return to_notation(use.prefix.substr(0, shown_prefix_bytes_max)) +
         (use.prefix.size() > shown_prefix_bytes_max ? "..." : "") + " is limited to " +
         std::to_string(use.rule->limit) + (use.rule->counts_keys ? " keys" : " bytes");
}

}  // namespace

void PrefixQuotas::on_loaded() {
  on_replaced();
  for (const auto& [key, reservation] : in_flight_) usage_.reserve(reservation, 1);
}

bool PrefixQuotas::admit(Waiting::Key key, const kv::Request& request) {
  Reservations needed;
  if (const auto* put = get_if<kv::PutRequest>(&request.body())) {
    if (has_key(*state_.applier, put->key)) return true;
    const mvcc::NewKey one = new_key_of(*put, state_.store());
    if (usage_.exceeded({&one, 1}, &needed)) return false;
  } else if (usage_.exceeded(new_keys_of(request, *state_.applier), &needed)) {
    return false;
  }
  reserve(key, needed);
  return true;
}

void PrefixQuotas::reserve(Waiting::Key key, const Reservations& needed) {
  for (const mvcc::QuotaUsage::Reservation& one : needed) {
    usage_.reserve(one, 1);
    const bool is_last = in_flight_.empty() || in_flight_.back().key <= key;
    is_last ? in_flight_.push_back({key, one})
            : void(in_flight_.insert(std::ranges::upper_bound(in_flight_, key, {}, &InFlight::key), {key, one}));
  }
}

void PrefixQuotas::release(Waiting::Key key) {
  if (in_flight_.empty() || key < in_flight_.front().key) return;
  const std::size_t before = in_flight_.size();
  // Writes mostly end in their order.
  if (in_flight_.front().key == key) {
    for (; !in_flight_.empty() && in_flight_.front().key == key; in_flight_.pop_front())
      usage_.reserve(in_flight_.front().reservation, -1);
  } else {
    const auto ended = std::ranges::equal_range(in_flight_, key, {}, &InFlight::key);
    for (const InFlight& one : ended) usage_.reserve(one.reservation, -1);
    in_flight_.erase(ended.begin(), ended.end());
  }
  if (in_flight_.size() == before || deferred_.empty()) return;
  for (Read& read : std::exchange(deferred_, {})) calls_.reads.gather(std::move(read));
}

std::vector<PrefixQuotas::Write> PrefixQuotas::take_admitted() {
  while (has_one_ended()) release(in_flight_.front().key);
  return std::exchange(admitted_, {});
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
  const NewKeys possible = new_keys_of(read.request, *state_.applier);
  NewKeys keys;
  if (can_compare(read.request)) {
    for (const kv::PutRequest& put : state_.applier->puts_of(read.request))
      keys.push_back(new_key_of(put, state_.store()));
    keep_new(keys, *state_.applier);
  } else {
    keys = possible;
  }
  Reservations needed;
  if (const auto full = usage_.exceeded(keys)) {
    if (const auto id = calls_.waiting.take(read.key))
      effects.replies.push_back({*id, ErrorCode::prefix_full, Bytes::copy_of(quota_detail(*full))});
  } else if (const auto tight = usage_.exceeded(possible, &needed); tight && tight->reserved > 0) {
    // Those writes can also change its branch.
    deferred_.push_back(read);
  } else {
    needed.clear();
    usage_.exceeded(keys, &needed);
    reserve(read.key, needed);
    admitted_.push_back(std::move(held_.extract(read.key).mapped()));
  }
}

void PrefixQuotas::forget_late() {
  std::erase_if(held_, [this](const auto& held) { return !calls_.waiting.contains(held.first); });
  std::erase_if(admitted_, [this](const Write& write) { return !calls_.waiting.contains(write.proposal.key); });
}

}  // namespace metastore
