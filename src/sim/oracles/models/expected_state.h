// What a recorded member must hold, according to the independent models of keys and of users. It begins with the
// member's state at an anchor, and then executes each command that the member applies. Both must come to the same
// result. The other oracles of a recording compare what clients were told with this expected state. It holds
// digests in place of large values (abridged.h).
#ifndef METASTORE_SIM_ORACLES_MODELS_EXPECTED_STATE_H_
#define METASTORE_SIM_ORACLES_MODELS_EXPECTED_STATE_H_

#include <deque>
#include <map>
#include <set>

#include "core/host/port/engine.h"
#include "sim/oracles/finding.h"
#include "sim/oracles/models/access_model.h"
#include "sim/oracles/models/lease_log.h"
#include "sim/oracles/models/model.h"

namespace metastore::sim {

class ExpectedState {
 public:
  struct Change {
    const std::string* key = nullptr;
    std::int64_t revision = 0;
    bool is_delete = false;
    Instant applied;                     ///< Or the time of the anchor or snapshot that brought it.
    std::unique_ptr<KeyValue> own = {};  ///< Null if the model has the record, which saves half of the memory.
  };
  struct Lease {
    std::int64_t ttl_seconds = 0;
    std::int64_t noted_seconds = 0;
    std::set<std::string> keys = {};
  };
  /// What the client of a command must be told.
  struct Result {
    Ruling error;
    std::optional<Request> request = {};  ///< None if the model does not know its kind.
    Response response = {};
    std::string user = {};  ///< The caller, according to the entry.
    bool is_known = true;   ///< False if the result depends on the order of two digests.
  };

  /// Takes the member's state as true: at an anchor, or after a turn with a snapshot. `disk`: see
  /// recorder::recall_messages(). After an error, the state must not be used.
  port::StorageStatus adopt(const Replica& replica, const explain::TracePoint& at, port::RecordSource* disk);
  /// Drops the history before this revision, which is compacted.
  void forget_before(std::int64_t revision);
  /// Drops ended leases from the lease log, if there are many. Returns whether it has.
  bool forget_leases();
  /// Drops expired tokens after many logins. Only the member knows which those are.
  void forget_tokens(const Replica& replica, std::uint64_t event);
  /// Whether the models can execute the command. Otherwise the turn must end in adopt().
  static bool can_follow(const Trail::Command& command);
  std::optional<Finding> follow(const Trail::Command& command, const explain::TracePoint& at, Result& result);
  /// After the commands of a turn.
  std::optional<Finding> compare(const Replica& replica) const;

  const Model& model() const { return model_; }
  std::int64_t revision() const { return model_.revision(); }
  std::int64_t compacted() const { return compacted_; }
  /// Changes are numbered in the order in which they were made. None is missing from the revision complete_from() on.
  const Change& change(std::size_t number) const { return changes_.at(number - forgotten_changes_); }
  Model::Change whole(const Change& change) const;
  std::size_t next_change() const { return forgotten_changes_ + changes_.size(); }
  std::size_t first_change_from(std::int64_t revision) const;
  std::int64_t complete_from() const { return complete_from_; }
  /// The model has no older state than at this revision.
  std::int64_t oldest_revision() const { return oldest_revision_; }
  const Lease* lease(std::int64_t id) const { return leases_.contains(id) ? &leases_.at(id) : nullptr; }
  const LeaseLog& lease_log() const { return lease_log_; }
  /// Why the caller may not do that now; none if it may.
  Ruling rule(const Principal& principal, kv::Method method, BytesView message, auth::EmptyStart empty_start) const;
  /// The user of a simple token; "" if the log has revoked it or has not issued it. Expiry is not modelled.
  std::string user_of_token(const auth::Caller& caller) const {
    return access_.user_of(caller.name.view()).value_or("");
  }
  /// Whether the caller has a simple token that is invalid, and that no later entry can issue.
  bool has_invalid_token(const auth::Caller& caller) const {
    return caller.kind == auth::Caller::Kind::token && caller.proven_at <= applied_.value() &&
           user_of_token(caller).empty();
  }
  /// The last event of the last turn that may have changed users, roles or tokens.
  std::uint64_t access_changed_at() const { return access_changed_at_; }

 private:
  Ruling execute(const Request& request, LogIndex index, Response& response);
  Ruling revoke(std::int64_t id, LogIndex index, Response& response);
  /// Why an operation that the model has just executed must be refused. `before`: the revision before it.
  Ruling refusal(const Put& put, std::int64_t before) const;
  Ruling refusal(const Txn& txn, const TxnReply& reply, std::int64_t before) const;
  void adopt_access(const Replica& replica, std::uint64_t event);
  void write_lease_log();
  void append(Model::Change change, Instant now);
  /// Notes a change that the model has.
  void note(Model::Change change, Instant now);

  Model model_;
  LogIndex applied_;
  std::int64_t compacted_ = 0;
  std::int64_t oldest_revision_ = 0;
  std::deque<Change> changes_;
  std::size_t forgotten_changes_ = 0;
  std::int64_t complete_from_ = 0;
  std::map<std::int64_t, Lease> leases_;
  LeaseLog lease_log_;
  AccessModel access_;
  std::uint64_t logins_ = 0;  ///< Since access_ was adopted.
  std::uint64_t access_changed_at_ = 0;
};

/// "a=1 (revision 5, version 2)".
std::string record_text(const KeyValue& kv);
/// "the put of key a at revision 5".
std::string change_text(const Model::Change& change);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_EXPECTED_STATE_H_
