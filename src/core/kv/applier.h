// Executes requests on the store: it answers reads and applies log entries. Nothing else writes to the store. Replies
// to entries depend only on the entries, so they are equal on all members, whether or not this member must send the
// reply.
#ifndef METASTORE_CORE_KV_APPLIER_H_
#define METASTORE_CORE_KV_APPLIER_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/auth/accounts.h"
#include "core/auth/tokens.h"
#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/log_line.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/kv/alarms.h"
#include "core/kv/answer.h"
#include "core/kv/command.h"
#include "core/kv/counts.h"
#include "core/kv/request.h"
#include "core/kv/response.h"
#include "core/kv/txn.h"
#include "core/lease/lessor.h"
#include "core/mvcc/store.h"

namespace metastore::kv {

/// A put returns a previous record up to this size without waiting for memory. The put is applied by then, and a client
/// that times out would repeat it.
inline constexpr std::uint64_t prompt_previous_bytes = 32'768;

/// What one log entry did, besides changing the store.
struct Applied {
  std::uint64_t proposal_id = 0;
  Result<Bytes> reply;           ///< The response's protobuf message; empty if there is none.
  std::optional<Answer> answer;  ///< In place of the message, for a txn or a delete.
  std::optional<MemberAttributes> member_attributes;
  std::optional<ClusterVersion> cluster_version;
  bool is_state_hash_point = false;
  bool is_raise = false;              ///< The revision has risen without a change.
  bool waits_for_compaction = false;  ///< The reply must wait until the store is also compacted physically.
  std::uint64_t cost = 0;             ///< The request's cost against the quota.
  std::optional<Alarm> raised;        ///< The alarm that this entry raised, if it was not raised before.
  bool is_raised_for_memory = false;
  std::optional<Alarm> cleared;
  std::optional<LogLine> auth_line;  ///< For the member's log, if users, roles or tokens have changed.
};

class Applier {
 public:
  /// Not inline, so that their many templates are compiled once.
  explicit Applier(const mvcc::Residence& residence = {});
  ~Applier();

  auto& store(this auto& self) { return self.store_; }
  auto& lessor(this auto& self) { return self.lessor_; }
  auto& alarms(this auto& self) { return self.alarms_; }
  auto& accounts(this auto& self) { return self.accounts_; }
  auto& tokens(this auto& self) { return self.tokens_; }
  const Counts& counts() const { return counts_; }

  /// Answers from the current state. request.consistency() has decided whether that state may be stale.
  /// Requires: the request is a range of one key, or a read of leases, users or roles. It is authorized.
  /// Errors: future_revision, compacted; leader_changed for a time to live if this member is not the leader.
  /// reply_too_large if the key's record takes more than `record_bytes_max`. Its value may then be missing.
  Result<Bytes> read(const Request& request, const Header& header, Instant now,
                     std::uint64_t record_bytes_max = UINT64_MAX);
  /// At most the size of the list in that response: of leases, a lease's keys, users, roles or permissions.
  std::uint64_t listed_bytes(const Request& request) const;
  /// As read(), for any range and for a read-only txn.   Errors: future_revision, compacted.
  Result<Answer> list(const Request& request, const Header& header);
  /// The puts that a put or a txn would execute now. They view the request.
  std::vector<PutRequest> puts_of(const Request& request);

  /// The large records whose values these three would look at. None of them may be missing then.
  std::vector<mvcc::Record> values_to_read(const Request& request) const;

  /// Executes the command of a committed entry, and refuses what a raised alarm or its caller's permissions forbid.
  /// Only tokens and a leader's leases use `now`.
  /// Requires: `command` was encoded by core/kv/command.h. A damaged command is a bug, or damage that the log's
  /// checksums missed. No value that it needs is missing.
  Applied apply(BytesView command, const Header& header, Instant now);
  /// The same, but a command that compares or deletes many keys stops after `bytes` of work, and there is no result
  /// yet. The next call must then pass the same bytes, at the same address.
  std::optional<Applied> apply_some(BytesView command, const Header& header, Instant now, std::uint64_t bytes);
  /// The records that a command needs next, if apply_some() has stopped at a missing value. Otherwise empty.
  std::span<const mvcc::Record> needed() const {
    return execution_ ? execution_->needed() : std::span<const mvcc::Record>();
  }
  /// Whether a command has stopped in the middle. Leases may have lost some of their keys; nothing else shows it.
  bool is_half_applied() const { return execution_.has_value() || revocation_.has_value(); }
  /// What that command has stored by ignore_value. No figure of the store has it yet.
  std::uint64_t half_applied_bytes() const { return execution_ ? execution_->rewritten_bytes() : 0; }

  /// See State. The caller uses it to end a step in time.
  std::uint64_t work_bytes() const { return work_bytes_; }

  /// Covers the store, the leases, the alarms, users and roles.
  std::uint64_t hash() const { return store_.hash() + lessor_.hash() + alarms_.hash() + accounts_.hash(); }

  /// Continues the counters of the applier that this one replaces, so that metrics do not start again at 0.
  void continue_figures(const Applier& former) {
    counts_ = former.counts_;
    lessor_.continue_figures(former.lessor_);
    store_.continue_figures(former.store_);
  }

  /// See Store::compact_some().
  bool compact_some(std::size_t budget, Revision pinned = mvcc::unpinned) {
    return store_.compact_some(budget, pinned);
  }

 private:
  State state() { return {store_, lessor_, counts_, work_bytes_}; }
  /// Executes the command, or prepares its execution if that can take several steps.
  Applied begin(BytesView data, const Header& header, Instant now);
  std::optional<ErrorCode> refusal_of(const Command& command, std::uint64_t cost) const;
  AlarmResponse apply_alarm(const AlarmRequest& request, Applied& applied);
  /// Attaches the keys to their leases.
  void on_loaded();

  mvcc::Store store_;
  lease::Lessor lessor_;
  Alarms alarms_;
  auth::Accounts accounts_;
  auth::Tokens tokens_;
  Counts counts_;
  std::uint64_t work_bytes_ = 0;
  std::optional<Execution> execution_;
  std::optional<Revocation> revocation_;
  std::optional<Applied> half_applied_;  ///< What is known of their result.
  // Only differences within a step matter: work_bytes_. Empty whenever a replica can be saved: execution_, revocation_,
  // half_applied_.
  METASTORE_FIELDS(store_, lessor_, alarms_, accounts_, tokens_, counts_);
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_APPLIER_H_
