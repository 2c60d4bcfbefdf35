#include "api/locks/lock_recipes.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/kv/response.h"
#include "core/proto/field_numbers.h"

namespace metastore::api {
namespace {

/// Of the lease that a caller without one gets, as in etcd. Nothing renews it.
constexpr std::int64_t session_ttl_seconds = 60;

Keys contenders(BytesView name) { return with_prefix(std::string(name) + '/'); }

Condition is_created_at(BytesView key, std::int64_t revision) {
  // Revision 0 would match a missing key.
  return {{std::string(key)}, Condition::Of::create_revision, Condition::Is::equal, revision == 0 ? -1 : revision};
}

/// A past revision comes from an event, so this member has it and need not ask the leader.
StoreRequest leader_request(BytesView name, std::int64_t revision) {
  return range_request(
      contenders(name),
      {.limit = 1, .revision = revision, .order = KeyOrder::oldest_first, .is_serializable = revision != 0});
}

/// All responses of the two services have a header and at most one more field.
Bytes recipe_response(BytesView header, BytesView second_field = {}) {
  return kv::build_message([&](auto& out) {
    out.part(proto::LockResponse::header, header);
    out.text(proto::LockResponse::key, second_field);
  });
}

/// Its header has a revision at which `leader` led, although the store may be further.
Bytes observed(BytesView store_header, std::int64_t revision, const KeyValueView& leader) {
  return kv::build_message([&](auto& out) {
    kv::write_header(out, kv::read_header(store_header), Revision(revision));
    out.text(proto::LeaderResponse::kv, leader.encoded);
  });
}

RecipeStep done(BytesView store_response, BytesView second_field = {}) {
  return {.responses = {recipe_response(header_of(store_response).encoded, second_field)}, .end = Done{}};
}

RecipeStep failed(ErrorCode error) {
  return {.end = error == ErrorCode::lease_not_found ? ErrorCode::session_not_found : error};
}

/// Proclaim and Resign.
Result<Recipe> leader_recipe(kv::Method method, BytesView request) {
  bool has_leader = false;
  BytesView key;
  BytesView value;
  std::int64_t revision = 0;
  std::int64_t lease = 0;
  const auto read_leader = [&](BytesView leader) {
    using F = proto::LeaderKey;
    has_leader = true;
    return kv::read_fields(leader, kv::field(F::key, key), kv::field(F::rev, revision), kv::field(F::lease, lease));
  };
  if (!kv::read_fields(request, kv::part(proto::ProclaimRequest::leader, read_leader),
                       kv::field(proto::ProclaimRequest::value, value)))
    return ErrorCode::undecodable;
  if (!has_leader) return ErrorCode::leader_key_missing;
  const StoreRequest change = method == kv::Method::resign
                                  ? delete_request({std::string(key)})
                                  : put_request(key, value, lease == 0 ? std::nullopt : std::optional(lease));
  return Recipe(SingleRequest{method, txn_request({is_created_at(key, revision)}, {change})});
}

}  // namespace

Result<Recipe> recipe_for(kv::Method method, BytesView request) {
  if (method == kv::Method::proclaim || method == kv::Method::resign) return leader_recipe(method, request);
  BytesView name;
  BytesView value;
  std::int64_t lease = 0;
  using F = proto::CampaignRequest;
  if (!kv::read_fields(request, kv::field(F::name, name), kv::field(F::lease, lease), kv::field(F::value, value)))
    return ErrorCode::undecodable;
  switch (method) {
    case kv::Method::lock:
      return Recipe(Acquisition(false, name, lease, {}));
    case kv::Method::campaign:
      return Recipe(Acquisition(true, name, lease, value));
    case kv::Method::unlock:
      return Recipe(SingleRequest{method, delete_request({std::string(name)})});
    case kv::Method::leader:
      return Recipe(SingleRequest{method, leader_request(name, 0)});
    case kv::Method::observe:
      return Recipe(Observation(name));
    default:
      UNREACHABLE();
  }
}

RecipeStep SingleRequest::on_answer(const StoreAnswer& answer) const {
  if (!answer) return failed(answer.error());
  const BytesView response = answer.value().view();
  if (method == kv::Method::proclaim && !view_txn(response).has_succeeded)
    return failed(ErrorCode::election_not_leader);
  if (method != kv::Method::leader) return done(response);
  const std::vector<KeyValueView> kvs = kvs_of(response);
  return kvs.empty() ? failed(ErrorCode::election_no_leader) : done(response, kvs.front().encoded);
}

RecipeStep Acquisition::begin() {
  return lease_ != 0 ? enter() : RecipeStep{.requests = {grant_request(session_ttl_seconds)}};
}

RecipeStep Acquisition::on_answer(const StoreAnswer& answer) {
  if (!answer) return failed(answer.error());
  const BytesView response = answer.value().view();
  switch (phase_) {
    case Phase::granting:
      lease_ = lease_of(response);
      owns_lease_ = true;
      return enter();
    case Phase::entering:
      return on_entered(response);
    case Phase::looking:
      return on_looked(response);
    case Phase::waiting:
      return on_watched(response);
  }
  UNREACHABLE();
}

RecipeStep Acquisition::enter() {
  phase_ = Phase::entering;
  const auto bits = static_cast<std::uint64_t>(lease_);
  key_ = name_ + (lease_ < 0 ? "/-" + hexadecimal(0 - bits) : "/" + hexadecimal(bits));
  // An existing key keeps its place. It is written anyway, which disarms the clean-up of earlier calls (invariant 2).
  const StoreRequest oldest =
      range_request(contenders(name_), {.limit = 1, .order = KeyOrder::oldest_first, .is_keys_only = true});
  const std::vector<StoreRequest> entry = {put_request(key_, value_, lease_, true), oldest};
  if (is_campaign_) return {.requests = {txn_request({}, entry)}};
  // The key may be that of a candidate, whose value must stay.
  const Condition is_missing{{key_}};
  return {.requests = {txn_request({is_missing}, entry, {put_request(key_, std::nullopt, lease_, true), oldest})}};
}

RecipeStep Acquisition::on_entered(BytesView response) {
  const TxnView txn = view_txn(response);
  const std::vector<KeyValueView> previous = kvs_of(txn.responses[0]);
  entry_revision_ = header_of(response).revision;
  create_revision_ = previous.empty() ? entry_revision_ : previous.front().create_revision;
  const std::vector<KeyValueView> oldest = kvs_of(txn.responses[1]);
  ASSERT(!oldest.empty());
  return oldest.front().create_revision == create_revision_ ? succeed(response) : look();
}

RecipeStep Acquisition::look() {
  phase_ = Phase::looking;
  const RangeOptions predecessor{
      .limit = 1, .order = KeyOrder::newest_first, .is_keys_only = true, .create_revision_max = create_revision_ - 1};
  return {.requests = {
              txn_request({is_created_at(key_, create_revision_)}, {range_request(contenders(name_), predecessor)})}};
}

RecipeStep Acquisition::on_looked(BytesView response) {
  const TxnView txn = view_txn(response);
  if (!txn.has_succeeded) return failed(ErrorCode::session_expired);
  const std::vector<KeyValueView> predecessor = kvs_of(txn.responses[0]);
  if (predecessor.empty()) return succeed(response);
  phase_ = Phase::waiting;
  // Each contender watches only the key before its own, so a release wakes only one.
  const std::int64_t next = header_of(response).revision + 1;
  return {.requests = {watch_request({std::string(predecessor.front().key)}, next), watch_request({key_}, next)}};
}

RecipeStep Acquisition::on_watched(BytesView response) {
  const WatchView watch = view_watch(response);
  if (watch.error == ErrorCode::compacted || std::ranges::any_of(watch.events, &EventView::is_delete)) return look();
  return watch.error ? failed(*watch.error) : RecipeStep{};
}

RecipeStep Acquisition::succeed(BytesView response) const {
  if (!is_campaign_) return done(response, key_);
  const Bytes leader_key = kv::build_message([this](auto& out) {
    out.text(proto::LeaderKey::name, name_);
    out.text(proto::LeaderKey::key, key_);
    out.varint(proto::LeaderKey::rev, create_revision_);
    out.varint(proto::LeaderKey::lease, lease_);
  });
  return done(response, leader_key.view());
}

std::optional<StoreRequest> Acquisition::clean_up() const {
  if (owns_lease_) return revoke_request(lease_);
  if (create_revision_ == 0) return std::nullopt;
  StoreRequest removal = delete_request({key_});
  if (create_revision_ != entry_revision_) {
    // An earlier call made the key, and may hold the lock by it.
    const Condition is_oldest{contenders(name_), Condition::Of::create_revision, Condition::Is::greater,
                              create_revision_ - 1};
    removal = txn_request({is_oldest}, {}, {removal});
  }
  return txn_request({{{key_}, Condition::Of::mod_revision, Condition::Is::equal, entry_revision_}}, {removal});
}

RecipeStep Observation::read_leader(std::int64_t revision) {
  phase_ = Phase::reading;
  read_revision_ = revision;
  return {.requests = {leader_request(name_, revision)}};
}

RecipeStep Observation::on_answer(const StoreAnswer& answer) {
  if (!answer) return on_error(answer.error());
  return phase_ == Phase::reading ? on_read(answer.value().view()) : on_watched(answer.value().view());
}

RecipeStep Observation::on_error(ErrorCode error) {
  return error == ErrorCode::compacted ? read_leader(0) : failed(error);
}

RecipeStep Observation::on_read(BytesView response) {
  const HeaderView header = header_of(response);
  const std::int64_t next = (read_revision_ != 0 ? read_revision_ : header.revision) + 1;
  const std::vector<KeyValueView> kvs = kvs_of(response);
  phase_ = kvs.empty() ? Phase::watching_all : Phase::watching_leader;
  if (kvs.empty()) return {.requests = {watch_request(contenders(name_), next)}};
  const KeyValueView& leader = kvs.front();
  RecipeStep step{.requests = {watch_request({std::string(leader.key)}, next)}};
  // After a compaction, the leader may still have the value that was reported last.
  if (std::exchange(reported_revision_, leader.mod_revision) != leader.mod_revision || read_revision_ != 0) {
    step.responses.push_back(observed(header.encoded, next - 1, leader));
  }
  return step;
}

RecipeStep Observation::on_watched(BytesView response) {
  const WatchView watch = view_watch(response);
  if (watch.error) return on_error(*watch.error);
  const HeaderView header = header_of(response);
  RecipeStep step;
  for (const EventView& event : watch.events) {
    if (event.is_delete || phase_ == Phase::watching_all) {
      step.requests = read_leader(event.kv.mod_revision).requests;
      break;
    }
    reported_revision_ = event.kv.mod_revision;
    step.responses.push_back(observed(header.encoded, event.kv.mod_revision, event.kv));
  }
  return step;
}

}  // namespace metastore::api
