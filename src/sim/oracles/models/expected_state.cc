#include "sim/oracles/models/expected_state.h"

#include <algorithm>

#include "core/kv/command.h"
#include "core/replica/stored/image_reader.h"
#include "explain/texts.h"
#include "recorder/block_reader.h"
#include "sim/oracles/models/abridged.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// Alarms and limits, of which the models know nothing. A command that is refused so must change nothing.
constexpr ErrorCode unmodelled_errors[] = {ErrorCode::no_space,      ErrorCode::corrupt,
                                           ErrorCode::txn_too_large, ErrorCode::lease_ttl_too_large,
                                           ErrorCode::name_too_long, ErrorCode::no_password_user};

Model::Change change_of(bool is_delete, BytesView record) {
  mvcc::RecordFields fields;
  ASSERT(mvcc::parse(record, fields));
  return {is_delete,
          {std::string(fields.key), abridged(fields.value), fields.create_revision.value(), fields.mod.main.value(),
           fields.version, fields.lease.value()}};
}

/// Visits the retained records in their order, and holds only a few of their values at a time.
port::StorageStatus visit_messages(const mvcc::Store& store, port::RecordSource* disk, const auto& visit) {
  constexpr std::uint64_t batch_bytes = 1 << 20;
  const auto all = records_by_revision(store, store.compact_revision());
  for (auto next = all.begin(); next != all.end();) {
    std::vector<mvcc::Record> records;
    for (std::uint64_t bytes = 0; next != all.end() && bytes < batch_bytes; ++next)
      bytes += records.emplace_back(next->second).size();
    const auto messages = TRY(recorder::recall_messages(store.values(), records, disk));
    if (!messages) return port::StorageError{"a value was compacted and erased"};
    for (std::size_t i = 0; i < records.size(); ++i) visit(records[i], (*messages)[i].view());
  }
  return Done{};
}

std::string value_text(const std::string& value) {
  std::string whole = value.substr(0, kept_value_bytes);
  whole.resize(unabridged_size(value));
  return explain::shown(whole, 40);
}

std::string result_text(Ruling ruling) { return ruling ? '"' + std::string(text(*ruling)) + '"' : "success"; }

/// What distinguishes the changes of the member from those of the model.
Breach difference_of_changes(const std::vector<Model::Change>& made, const std::vector<Model::Change>& due) {
  std::map<std::string_view, const Model::Change*> last;
  for (const Model::Change& change : made) last[change.kv.key] = &change;
  for (const Model::Change& change : due) {
    const auto found = last.extract(change.kv.key);
    if (found.empty()) return {"missing-change", "lacks " + change_text(change)};
    if (*found.mapped() == change) continue;
    const auto text_of = [](const Model::Change& one) {
      return one.is_delete ? change_text(one) : record_text(one.kv);
    };
    return {"wrong-change", "stores " + text_of(*found.mapped()) + " in place of " + text_of(change)};
  }
  return last.empty() ? Breach() : Breach{"extra-change", "has no cause for " + change_text(*last.begin()->second)};
}

}  // namespace

std::string record_text(const KeyValue& kv) {
  return explain::shown(kv.key) + "=" + value_text(kv.value) + " (revision " + std::to_string(kv.mod_revision) +
         ", created at " + std::to_string(kv.create_revision) + ", version " + std::to_string(kv.version) +
         (kv.lease != 0 ? ", lease " + explain::lease_text(kv.lease) : "") + ")";
}

std::string change_text(const Model::Change& change) {
  return std::string(change.is_delete ? "the delete" : "the put") + " of key " + explain::shown(change.kv.key) +
         " at revision " + std::to_string(change.kv.mod_revision);
}

port::StorageStatus ExpectedState::adopt(const Replica& replica, const explain::TracePoint& at,
                                         port::RecordSource* disk) {
  const mvcc::Store& store = replica.store();
  compacted_ = oldest_revision_ = store.compact_revision().value();
  // What the commands of this turn have changed, before and behind a snapshot. A compaction may have taken the records.
  std::map<std::int64_t, std::vector<Model::Change>> news;
  for (const Trail::Command& command : replica.trail().applied) {
    for (const Trail::Change& change : command.changes)
      news[command.revision.value()].push_back(change_of(change.is_delete, change.record.view()));
  }
  std::int64_t whole_from = compacted_;
  while (news.contains(whole_from - 1)) --whole_from;
  const std::int64_t known = revision();
  if (whole_from > known + 1) complete_from_ = whole_from;
  news.erase(news.lower_bound(compacted_), news.end());
  news.erase(news.begin(), news.upper_bound(known));
  for (Change& change : changes_) change.key = &(change.own = std::make_unique<KeyValue>(whole(change).kv))->key;
  model_ = Model(store.current_revision().value());
  // Only whole revisions are appended, because one may change a key twice.
  const auto append_news = [&] {
    for (auto& [revision, changes] : std::exchange(news, {})) {
      for (Model::Change& change : changes) append(std::move(change), at.now);
    }
  };
  append_news();
  port::StorageStatus status = visit_messages(store, disk, [&](mvcc::Record record, BytesView message) {
    Model::Change change = change_of(record.tombstone(), message);
    const std::int64_t revision = change.kv.mod_revision;
    if (!news.contains(revision)) append_news();
    model_.restore(change);
    if (revision >= compacted_ && revision > known) news[revision].push_back(std::move(change));
  });
  TRY(status);
  append_news();

  leases_.clear();
  replica.lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t noted_seconds) {
    leases_[id.value()] = {ttl_seconds, noted_seconds};
  });
  write_lease_log();
  model_.keys().visit(all_keys(), KeyHistory::latest, [this](const std::string& key, const auto& kv) {
    if (leases_.contains(kv.lease)) leases_[kv.lease].keys.insert(key);
    return true;
  });
  adopt_access(replica, at.event);
  applied_ = replica.status().applied_index;
  return Done{};
}

void ExpectedState::adopt_access(const Replica& replica, std::uint64_t event) {
  access_ = AccessModel(replica.accounts(), replica.applier().tokens());
  access_changed_at_ = event;
  logins_ = 0;
}

void ExpectedState::write_lease_log() {
  lease_log_.facts.clear();
  for (const auto& [id, lease] : leases_) {
    lease_log_.facts.push_back({LogIndex(), LeaseId(id), LeaseFact::Kind::granted, lease.ttl_seconds});
    lease_log_.facts.push_back({LogIndex(), LeaseId(id), LeaseFact::Kind::noted, lease.noted_seconds});
  }
}

std::size_t ExpectedState::first_change_from(std::int64_t revision) const {
  const auto first = std::ranges::partition_point(changes_, [&](const Change& one) { return one.revision < revision; });
  return forgotten_changes_ + static_cast<std::size_t>(first - changes_.begin());
}

void ExpectedState::forget_before(std::int64_t revision) {
  complete_from_ = std::max(complete_from_, revision);
  oldest_revision_ = std::max(oldest_revision_, revision);
  std::set<std::string> keys;
  for (; !changes_.empty() && changes_.front().revision < revision; changes_.pop_front()) {
    keys.insert(*changes_.front().key);
    ++forgotten_changes_;
  }
  for (const std::string& key : keys) model_.forget(key, revision - 1);
}

Model::Change ExpectedState::whole(const Change& change) const {
  if (change.own != nullptr) return {change.is_delete, *change.own};
  return {change.is_delete, change.is_delete ? KeyValue{*change.key, "", 0, change.revision}
                                             : *model_.find(*change.key, change.revision)};
}

void ExpectedState::append(Model::Change change, Instant now) {
  Change& last = changes_.emplace_back(Change{model_.key_of(change), change.kv.mod_revision, change.is_delete, now});
  if (last.key == nullptr) last.key = &(last.own = std::make_unique<KeyValue>(std::move(change.kv)))->key;
}

bool ExpectedState::forget_leases() {
  const bool is_due = lease_log_.facts.size() > 4 * leases_.size() + 16;
  if (is_due) write_lease_log();
  return is_due;
}

void ExpectedState::forget_tokens(const Replica& replica, std::uint64_t event) {
  constexpr std::uint64_t logins_max = 10'000;
  if (logins_ > logins_max) adopt_access(replica, event);
}

bool ExpectedState::can_follow(const Trail::Command& command) {
  const kv::Command decoded = *kv::decode_command(command.entry.data.view());
  if (holds_alternative<kv::RevisionRaise>(decoded.body)) return false;
  if (logged_request(command.entry.data.view())) return true;
  // In a converted log, etcd's grants and changes of users count as the member's own.
  if (holds_alternative<kv::AuthRequest>(decoded.body) || holds_alternative<kv::LeaseGrantRequest>(decoded.body))
    return false;
  return decoded.caller.kind == auth::Caller::Kind::member ||
         (command.changes.empty() && !holds_alternative<kv::LeaseRevokeRequest>(decoded.body) &&
          !holds_alternative<kv::CompactionRequest>(decoded.body));
}

Ruling ExpectedState::rule(const Principal& principal, kv::Method method, BytesView message,
                           auth::EmptyStart empty_start) const {
  if (!access_.is_enabled()) return std::nullopt;
  Wish wish = wish_of(method, message);
  wish.empty_start = empty_start;
  for (const std::int64_t id : std::exchange(wish.leases_written, {})) {
    if (lease(id) == nullptr || access_.is_root(principal.user)) continue;
    for (const std::string& key : lease(id)->keys) wish.writes.push_back({key, ""});
  }
  return access_.rule(principal, wish, lease::Lessor());
}

std::optional<Finding> ExpectedState::follow(const Trail::Command& command, const explain::TracePoint& at,
                                             Result& result) {
  const LogIndex index = applied_ = command.entry.index;
  const std::optional<LoggedRequest> logged = logged_request(command.entry.data.view());
  std::vector<Model::Change> made;
  for (const Trail::Change& change : command.changes) made.push_back(change_of(change.is_delete, change.record.view()));
  if (logged) {
    result.user = logged->principal.user;
    result.request = decode_request(logged->method, logged->message);
    abridge(result.request);
    logins_ += logged->method == kv::Method::authenticate;
    result.error = rule(logged->principal, logged->method, logged->message, auth::EmptyStart::permits_range);
  } else {
    const kv::Command own = *kv::decode_command(command.entry.data.view());
    if (const auto* expiry = get_if<kv::LeaseRevokeRequest>(&own.body)) result.request = Revoke{expiry->id};
    if (const auto* compaction = get_if<kv::CompactionRequest>(&own.body))
      result.request = Compact{compaction->revision};
    if (const auto* notes = get_if<kv::LeaseCheckpoint>(&own.body)) {
      for (const lease::Remaining& left : notes->leases) {
        lease_log_.facts.push_back({index, left.id, LeaseFact::Kind::noted, left.seconds});
        if (leases_.contains(left.id.value())) leases_[left.id.value()].noted_seconds = left.seconds;
      }
    }
  }
  const std::int64_t before = revision();
  const bool is_denied = result.error.has_value();
  std::vector<Model::Change> due;
  if (std::ranges::contains(unmodelled_errors, command.error)) {
    result.error = command.error;
  } else if (is_denied) {
    // Nothing happens.
  } else if (logged && kv::is_auth(logged->method)) {
    access_changed_at_ = at.event;
    result.error = access_.execute(logged->method, logged->message);
  } else if (result.request) {
    const std::uint64_t guesses = model_.guesses();
    result.error = execute(*result.request, index, result.response);
    result.is_known = model_.guesses() == guesses;
    if (!result.is_known) model_.undo();
    if (revision() > before) due = model_.last_changes();
  } else {
    result.is_known = false;
  }
  if (!result.is_known) {
    result.error = command.error;
    for (const Model::Change& change : due = made) model_.restore(change);
  }
  Breach wrong = due == made ? Breach() : difference_of_changes(made, due);
  if (command.error != result.error) {
    wrong = {"result " + result_text(command.error) + " for " + result_text(result.error),
             "ends in " + result_text(command.error) + ", not in " + result_text(result.error)};
  }
  for (Model::Change& change : made) note(std::move(change), at.now);
  if (!wrong) return std::nullopt;
  const std::string user =
      logged && !logged->principal.user.empty() ? " of " + explain::shown(logged->principal.user) : "";
  const bool is_of_access =
      is_denied || (logged && kv::is_auth(logged->method)) || (command.error && is_denial(text(*command.error)));
  return Finding{is_of_access ? Oracle::exact_permissions : Oracle::strictly_serializable, wrong.rule,
                 "entry " + std::to_string(index.value()) + ", " +
                     (logged           ? explain::request_text(logged->method, logged->message, explain::brief) + user
                      : result.request ? "the member's own " + describe(*result.request)
                                       : "the member's own") +
                     ", " + wrong.text};
}

Ruling ExpectedState::execute(const Request& request, LogIndex index, Response& response) {
  const std::int64_t before = revision();
  if (const auto* ending = get_if<Revoke>(&request)) return revoke(ending->id, index, response);
  if (const auto* grant = get_if<Grant>(&request)) {
    if (!leases_.try_emplace(grant->id, Lease{grant->ttl_seconds}).second) return ErrorCode::lease_exists;
    lease_log_.facts.push_back({index, LeaseId(grant->id), LeaseFact::Kind::granted, grant->ttl_seconds});
    response = {before, GrantReply{grant->id, grant->ttl_seconds}};
    return std::nullopt;
  }
  if (const auto* compact = get_if<Compact>(&request)) {
    if (compact->revision <= compacted_) return ErrorCode::compacted;
    if (compact->revision > before) return ErrorCode::future_revision;
    compacted_ = compact->revision;
  }
  response = model_.apply(request);
  Ruling refused;
  if (const auto* put = get_if<Put>(&request)) refused = refusal(*put, before);
  if (const auto* txn = get_if<Txn>(&request)) refused = refusal(*txn, get_as<TxnReply>(response.reply), before);
  if (refused) model_.undo();
  return refused;
}

Ruling ExpectedState::revoke(std::int64_t id, LogIndex index, Response& response) {
  const auto ended = leases_.extract(id);
  if (ended.empty()) return ErrorCode::lease_not_found;
  lease_log_.facts.push_back({index, LeaseId(id), LeaseFact::Kind::revoked, 0});
  Txn deletes;
  for (const std::string& key : ended.mapped().keys) deletes.success.emplace_back(Delete{{key, ""}});
  response = {model_.apply(deletes).revision, RevokeReply{}};
  return std::nullopt;
}

Ruling ExpectedState::refusal(const Put& put, std::int64_t before) const {
  if (put.lease != 0 && lease(put.lease) == nullptr) return ErrorCode::lease_not_found;
  if ((put.keeps_value || put.keeps_lease) && !model_.find(put.key, before)) return ErrorCode::key_not_found;
  return std::nullopt;
}

Ruling ExpectedState::refusal(const Txn& txn, const TxnReply& reply, std::int64_t before) const {
  const std::vector<TxnOp>& actions = reply.succeeded ? txn.success : txn.failure;
  Ruling refused;
  for (std::size_t i = 0; i < actions.size() && !refused; ++i) {
    if (const auto* put = get_if<Put>(&actions[i])) refused = refusal(*put, before);
    if (const auto* nested = get_if<std::vector<Txn>>(&actions[i]))
      refused = refusal(nested->front(), get_as<std::vector<TxnReply>>(reply.replies[i]).front(), before);
    const auto* get = get_if<Get>(&actions[i]);
    if (get != nullptr && get->revision > before) refused = ErrorCode::future_revision;
    if (get != nullptr && get->revision != 0 && get->revision < compacted_) refused = ErrorCode::compacted;
  }
  return refused;
}

void ExpectedState::note(Model::Change change, Instant now) {
  const KeyValue& kv = change.kv;
  // One revision may change a key twice. Only its last state counts.
  const auto before = model_.find(kv.key, kv.mod_revision - 1);
  const auto after = model_.find(kv.key, kv.mod_revision);
  if (before && leases_.contains(before->lease)) leases_[before->lease].keys.erase(kv.key);
  if (after && leases_.contains(after->lease)) leases_[after->lease].keys.insert(kv.key);
  append(std::move(change), now);
}

std::optional<Finding> ExpectedState::compare(const Replica& replica) const {
  const auth::Accounts& accounts = replica.accounts();
  if (accounts.revision() != access_.revision() || accounts.is_enabled() != access_.is_enabled())
    return Finding{Oracle::exact_permissions, "accounts", "the member has other users or roles than its log leads to"};
  if (replica.lessor().size() == leases_.size()) return std::nullopt;
  return Finding{Oracle::expires_on_time, "lease-count",
                 "the member has " + explain::count_text(replica.lessor().size(), "lease") + ", and its log leads to " +
                     std::to_string(leases_.size())};
}

}  // namespace metastore::sim
