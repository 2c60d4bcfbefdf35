// The open client calls: unary requests that wait for their replies, and streams with the state that each service keeps
// for them. A call ends through this class, which then drops all its state. So each call ends exactly once (law 5).
#ifndef METASTORE_CORE_REPLICA_REQUESTS_CALLS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_CALLS_H_

#include <absl/container/btree_set.h>

#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "core/base/variant.h"
#include "core/replica/boundary/config.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/requests/admissions.h"
#include "core/replica/requests/keep_alives.h"
#include "core/replica/requests/large_answers.h"
#include "core/replica/requests/reads.h"
#include "core/replica/requests/streams.h"
#include "core/replica/requests/waiting.h"
#include "core/replica/requests/whole_reads.h"
#include "core/watch/hub.h"

namespace metastore {

/// The id of this member's own requests. The gateway's ids start at 1.
constexpr RequestId own_request;

struct Calls {
  Calls(const Config& config, mvcc::Holds& holds, const Memory& memory);

  /// Does nothing if the call has ended.
  void report_work(Waiting::Key key, std::uint64_t bytes) {
    if (const auto id = bytes >= Work::bytes_min ? waiting.find(key) : std::nullopt) scheduler.report({*id, bytes});
  }
  /// Replies to the request behind `key`, unless it has been answered.
  void answer(Waiting::Key key, Variant<Bytes, ErrorCode> result, Effects& effects);
  /// Fails a unary call or ends a stream.
  void refuse(RequestId id, ErrorCode error, Effects& effects);
  /// The same with "too many requests", and a log line that names the limit.
  void refuse_at(Limit limit, RequestId id, Effects& effects);
  /// Refuses the call, and returns true, if as many calls are pending as the limit for its kind allows.
  bool refuse_if_crowded(Waiting::For what, RequestId id, Effects& effects) {
    return refuse_if_crowded(what, what == Waiting::For::proposal ? waiting.proposals() : waiting.reads(), id, effects);
  }
  /// The same for calls that do not all wait in `waiting`.
  bool refuse_if_crowded(Waiting::For what, std::uint64_t pending, RequestId id, Effects& effects);
  void end_stream(RequestId id, std::optional<ErrorCode> error, Effects& effects);
  /// Ends the streams of watch::Access::denied() as a restart would. Their clients then log in again, and are checked.
  void end_denied_watches(Effects& effects);
  /// Drops all state of the call.
  void close(RequestId id);
  /// Ends the work for a unary call: at once if its answer is being made, otherwise in a later expire_canceled().
  void cancel(RequestId id, Effects& effects);
  /// Expires the canceled calls. That searches all waiting requests, so it does nothing while only few are canceled.
  void expire_canceled(Instant now, Effects& effects);
  /// `has_lent`: cursors may hold fetched values. Those of a full connection then leave that room to others.
  void set_full(std::uint64_t connection, bool is_full, bool has_lent);
  /// Called after a step's grants. Deferred connections leave that room too. If none of them has had a turn for
  /// `memory_timeout`, ending other clients cannot make room, and their reads are refused.
  void after_grants(Instant now, bool has_lent, Effects& effects);
  void release_values(std::uint64_t connection);
  /// The approximate memory of the calls themselves, without watchers and sorted keys.
  std::uint64_t held_bytes() const {
    return (waiting.size() + large_answers.size()) * 512 + admissions.stream_bytes() + watches.outboxes_bytes();
  }
  Demand demand() const { return scheduler.demand(!watches.watchers().lagging().empty()); }
  static void send(std::vector<watch::Response> responses, Effects& effects);

  const Limits& limits;
  const Duration memory_timeout;
  Instant refuses_deferred_at = Instant::never();
  Scheduler scheduler;
  Waiting waiting;
  Admissions admissions;
  Reads reads;
  Streams streams;
  watch::Hub watches;
  KeepAlives keep_alives;
  LargeAnswers large_answers;
  WholeReads whole_reads{scheduler};
  absl::btree_set<RequestId> canceled;
  METASTORE_FIELDS(scheduler, waiting, admissions, reads, streams, watches, keep_alives, large_answers, canceled,
                   refuses_deferred_at, whole_reads);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_CALLS_H_
