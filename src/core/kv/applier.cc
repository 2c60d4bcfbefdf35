#include "core/kv/applier.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "core/base/scheduler.h"
#include "core/kv/auth_service.h"
#include "core/kv/authorization.h"
#include "core/kv/cost.h"
#include "core/kv/message.h"
#include "core/kv/selection.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// A budget that no command uses up, and to which the work so far can be added.
constexpr std::uint64_t any_work_bytes = UINT64_MAX / 2;

Result<Revision> revision_to_read(const mvcc::Store& store, const RangeRequest& request) {
  if (request.revision <= 0) return store.current_revision();
  TRY(store.check_readable(Revision(request.revision)));
  return Revision(request.revision);
}

}  // namespace

Applier::Applier(const mvcc::Residence& residence) : store_(residence) {}
Applier::~Applier() = default;

Result<Bytes> Applier::read(const Request& request, const Header& header, Instant now, std::uint64_t record_bytes_max) {
  if (const auto* asked = get_if<RangeRequest>(&request.body())) {
    ASSERT(asked->range.is_single());
    const Revision revision = TRY(revision_to_read(store_, *asked));
    const mvcc::Record record = store_.get(asked->range.key, revision);
    const bool is_shown = record && !asked->count_only && passes(*asked, record);
    if (is_shown && record.size() > record_bytes_max) return ErrorCode::reply_too_large;
    counts_.add(*asked);
    return encode(header, GetResponse{store_.current_revision(), is_shown ? record : mvcc::Record(), shown(*asked),
                                      static_cast<bool>(record)});
  }
  if (const auto* asked = get_if<LeaseTimeToLiveRequest>(&request.body())) {
    if (!lessor_.is_primary()) return ErrorCode::leader_changed;
    const LeaseId id(asked->id);
    LeaseTimeToLiveResponse response{
        .revision = store_.current_revision(), .id = id, .remaining_seconds = -1, .keys = {}};
    if (const auto time = lessor_.time_to_live(id, now)) {
      response.remaining_seconds = time->remaining_seconds;
      response.granted_seconds = time->granted_seconds;
      if (asked->keys) response.keys = lessor_.keys(id).value();
    }
    return encode(header, response);
  }
  if (holds_alternative<LeaseLeasesRequest>(request.body())) {
    return encode(header, LeaseLeasesResponse{store_.current_revision(), lessor_.list()});
  }
  return auth_response(accounts_, get_as<AuthRequest>(request.body()), header, store_.current_revision());
}

std::uint64_t Applier::listed_bytes(const Request& request) const {
  if (holds_alternative<LeaseLeasesRequest>(request.body())) {
    // The tags and the lengths, and an id of one to ten bytes.
    constexpr std::uint64_t lease_bytes_min = 4;
    constexpr std::uint64_t lease_bytes_max = 13;
    if (lessor_.size() * lease_bytes_min > small_answer_bytes) return lessor_.size() * lease_bytes_max;
    // The answer may be small. It then must not wait for room, so its size must be exact.
    return encode({}, LeaseLeasesResponse{.leases = lessor_.list()}).size();
  }
  if (const auto* asked = get_if<AuthRequest>(&request.body())) return listed_auth_bytes(accounts_, *asked);
  const auto* asked = get_if<LeaseTimeToLiveRequest>(&request.body());
  if (asked == nullptr || !asked->keys || !lessor_.exists(LeaseId(asked->id))) return 0;
  const std::vector<BytesView> keys = lessor_.keys(LeaseId(asked->id)).value();
  MessageSizer out;
  for (const BytesView key : keys) out.part(proto::LeaseTimeToLiveResponse::keys, key);
  return out.size();
}

std::vector<mvcc::Record> Applier::values_to_read(const Request& request) const {
  if (const auto* txn = get_if<TxnRequest>(&request.body())) return compared_values(store_, *txn);
  const auto* asked = get_if<RangeRequest>(&request.body());
  if (asked == nullptr || !asked->range.is_single() || asked->count_only || asked->keys_only) return {};
  const Result<Revision> revision = revision_to_read(store_, *asked);
  const mvcc::Record record = revision ? store_.get(asked->range.key, revision.value()) : mvcc::Record();
  if (!record || !record.is_large()) return {};
  return {record};
}

void Applier::on_loaded() {
  store_.range(mvcc::KeyRange::all(), store_.current_revision(), [&](mvcc::Record record) {
    if (record.lease() != LeaseId()) lessor_.attach(record.lease(), record.key());
    return true;
  });
}

Result<Answer> Applier::list(const Request& request, const Header& header) {
  if (const auto* txn = get_if<TxnRequest>(&request.body())) {
    ASSERT(is_read_only(*txn));
    Execution execution(state(), {*txn}, TxnRule::unbounded);
    ASSERT(execution.go_on(any_work_bytes));
    return execution.take_answer(header);
  }
  const auto& range = get_as<RangeRequest>(request.body());
  const Revision revision = TRY(revision_to_read(store_, range));
  counts_.add(range);
  std::vector<AnswerItem> items;
  items.push_back(
      {.of = AnswerItem::Of::range, .revision = store_.current_revision(), .listing = Listing(range, revision)});
  return Answer(header, std::move(items), request.method() == Method::range_stream);
}

std::vector<PutRequest> Applier::puts_of(const Request& request) {
  const auto* txn = get_if<TxnRequest>(&request.body());
  Operation operation = txn != nullptr ? Operation{*txn} : Operation{get_as<PutRequest>(request.body())};
  return Execution(state(), std::move(operation), TxnRule::unbounded).rehearse();
}

std::optional<ErrorCode> Applier::refusal_of(const Command& command, std::uint64_t cost) const {
  // A corrupt cluster refuses every change of keys or leases. A full one refuses only additions.
  if (alarms_.is_raised(AlarmType::corrupt)) {
    const Overloaded is_forbidden{
        [](const AlarmRequest&) { return false; },     [](const ClusterVersion&) { return false; },
        [](const MemberAttributes&) { return false; }, [](const StateHashPoint&) { return false; },
        [](const LeaseCheckpoint&) { return false; },  [](const AuthRequest&) { return false; },
        [](const RevisionRaise&) { return false; },    [](const auto&) { return true; },
    };
    if (visit(is_forbidden, command.body)) return ErrorCode::corrupt;
  }
  if (cost > 0 && alarms_.is_raised(AlarmType::nospace)) return ErrorCode::no_space;
  return denial(accounts_, lessor_, command);
}

AlarmResponse Applier::apply_alarm(const AlarmRequest& request, Applied& applied) {
  AlarmResponse response{store_.current_revision(), {}};
  const Alarm& alarm = request.alarm;
  switch (request.action) {
    case AlarmAction::get:
      response.alarms = alarms_.list(alarm.type);
      break;
    case AlarmAction::activate:
      if (!is_known_alarm(static_cast<std::uint64_t>(alarm.type))) break;
      response.alarms = {alarm};
      if (alarms_.raise(alarm)) applied.raised = alarm;
      applied.is_raised_for_memory = request.is_for_memory;
      break;
    case AlarmAction::deactivate:
      if (!alarms_.clear(alarm)) break;
      response.alarms = {alarm};
      applied.cleared = alarm;
      break;
  }
  return response;
}

Applied Applier::apply(BytesView command, const Header& header, Instant now) {
  return *apply_some(command, header, now, any_work_bytes);
}

std::optional<Applied> Applier::apply_some(BytesView command, const Header& header, Instant now, std::uint64_t bytes) {
  std::optional<Applied> applied = is_half_applied() ? std::exchange(half_applied_, {}) : begin(command, header, now);
  if ((execution_ && !execution_->go_on(bytes)) || (revocation_ && !revocation_->go_on(bytes))) {
    half_applied_ = std::exchange(applied, {});
  } else if (execution_) {
    Result<Answer> answer = execution_->take_answer(header);
    if (answer) {
      applied->answer = std::move(answer).value();
    } else {
      applied->reply = answer.error();
    }
    execution_.reset();
  } else if (revocation_) {
    applied->reply = encode(header, LeaseRevokeResponse{store_.current_revision()});
    revocation_.reset();
  }
  return applied;
}

Applied Applier::begin(BytesView data, const Header& header, Instant now) {
  std::optional<Command> command = decode_command(data);
  ASSERT(command.has_value());
  Applied applied{.proposal_id = command->id, .reply = Bytes()};
  applied.cost = visit([](const auto& body) { return cost(body); }, command->body);
  if (const auto refusal = refusal_of(*command, applied.cost)) {
    applied.reply = *refusal;
    return applied;
  }
  const Overloaded execute{
      [&](const PutRequest& request) {
        const bool reads_value = request.prev_kv || request.ignore_value;
        const mvcc::Record current = reads_value ? store_.get(request.key, store_.current_revision()) : mvcc::Record();
        // An execution can wait for the value, and its answer for memory.
        if (current && (current.is_missing() || current.size() > prompt_previous_bytes)) {
          execution_.emplace(state(), Operation{request}, TxnRule::unbounded);
          return;
        }
        const Result<PutResponse> response = put(state(), request);
        applied.reply = response ? Result<Bytes>(encode(header, response.value())) : response.error();
      },
      [&](const DeleteRangeRequest& request) { execution_.emplace(state(), Operation{request}, TxnRule::unbounded); },
      [&](TxnRequest& request) { execution_.emplace(state(), Operation{std::move(request)}, command->rule); },
      [&](const CompactionRequest& request) {
        const Status<> compacted = store_.compact(Revision(request.revision));
        if (compacted) {
          applied.reply = encode(header, CompactionResponse{store_.current_revision()});
          applied.waits_for_compaction = request.physical;
        } else {
          applied.reply = compacted.error();
        }
      },
      [&](const LeaseGrantRequest& request) {
        const LeaseId id(request.id);
        const Result<std::int64_t> ttl = lessor_.grant(id, request.ttl_seconds, now);
        if (ttl) {
          applied.reply = encode(header, LeaseGrantResponse{store_.current_revision(), id, ttl.value()});
        } else {
          applied.reply = ttl.error();
        }
      },
      [&](const LeaseRevokeRequest& request) {
        if (lessor_.exists(LeaseId(request.id))) {
          revocation_.emplace(state(), LeaseId(request.id));
        } else {
          applied.reply = ErrorCode::lease_not_found;
        }
      },
      [&](const AlarmRequest& request) { applied.reply = encode(header, apply_alarm(request, applied)); },
      [&](const AuthRequest& request) {
        Result<LogLine> line = apply_auth(accounts_, tokens_, request, now);
        applied.reply = line ? auth_response(accounts_, request, header, store_.current_revision()) : line.error();
        if (line) applied.auth_line = std::move(line).value();
      },
      [&](MemberAttributes& attributes) { applied.member_attributes = std::move(attributes); },
      [&](ClusterVersion& cluster) { applied.cluster_version = std::move(cluster); },
      [&](const StateHashPoint&) { applied.is_state_hash_point = true; },
      [&](const RevisionRaise& raise) {
        const Revision current = store_.current_revision();
        const Revision raised = std::min(raise.to > current ? raise.to : Revision(current.value() + raise.by),
                                         Revision(mvcc::raised_revision_max));
        applied.is_raise = raised > current;
        if (applied.is_raise) store_.raise(raised);
      },
      [&](const LeaseCheckpoint& checkpoint) {
        for (const lease::Remaining& remaining : checkpoint.leases) lessor_.note(remaining, now);
      },
  };
  visit(execute, command->body);
  return applied;
}

}  // namespace metastore::kv
