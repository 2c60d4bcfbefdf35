#include "core/replica/requests/calls.h"

#include <utility>

#include "core/base/limit_line.h"

namespace metastore {

Calls::Calls(const Config& config, mvcc::Holds& holds, const Memory& memory)
    : limits(config.limits),
      memory_timeout(config.request_timeout() +
                     Duration::milliseconds(static_cast<std::int64_t>(config.limits.client_stall_ms))),
      scheduler(config.limits, memory),
      waiting(config.request_timeout()),
      reads(config.id_base()),
      watches(config.limits, {config.watch_progress_interval, config.has_eager_progress}, config.seed, holds, memory,
              scheduler),
      large_answers(config.limits, holds, memory, scheduler) {}

void Calls::answer(Waiting::Key key, Variant<Bytes, ErrorCode> result, Effects& effects) {
  const auto id = waiting.take(key);
  if (!id.has_value()) return;
  if (const auto* error = get_if<ErrorCode>(&result)) return refuse(*id, *error, effects);
  if (*id == own_request) return;
  effects.replies.push_back({*id, std::move(result)});
}

void Calls::refuse(RequestId id, ErrorCode error, Effects& effects) {
  if (id == own_request) return;
  if (streams.find(id).has_value()) return end_stream(id, error, effects);
  admissions.take(id);
  effects.replies.push_back({id, error});
}

void Calls::refuse_at(Limit limit, RequestId id, Effects& effects) {
  effects.log_lines.push_back(limit_line(limit));
  refuse(id, ErrorCode::too_many_requests, effects);
}

bool Calls::refuse_if_crowded(Waiting::For what, std::uint64_t pending, RequestId id, Effects& effects) {
  const Limit limit = what == Waiting::For::proposal ? &Limits::proposals_pending_max : &Limits::reads_pending_max;
  if (pending < limits.*limit) return false;
  refuse_at(limit, id, effects);
  return true;
}

void Calls::end_stream(RequestId id, std::optional<ErrorCode> error, Effects& effects) {
  close(id);
  effects.stream_ends.push_back({id, error});
}

void Calls::end_denied_watches(Effects& effects) {
  while (!watches.access().denied().empty()) {
    const RequestId id = *watches.access().denied().begin();
    effects.log_lines.push_back(
        {.level = LogLevel::warn,
         .message = "ended a watch, because its user has lost a permission or has a new password",
         .fields = {{"user", std::string(watches.access().user_of(id))},
                    {"remote", std::string(streams.caller(id).address.view())}},
         .is_frequent = true});
    end_stream(id, ErrorCode::stopped, effects);
  }
}

void Calls::close(RequestId id) {
  watches.close(id);
  large_answers.close(id);
  for (const Waiting::Key key : keep_alives.close(id)) waiting.take(key);
  if (const auto held = admissions.take(id)) waiting.take(held->key);
  streams.close(id);
}

void Calls::cancel(RequestId id, Effects& effects) {
  if (!large_answers.cancel(id, effects)) canceled.insert(id);
}

void Calls::expire_canceled(Instant now, Effects& effects) {
  constexpr std::size_t searched_for_each = 16;
  if (canceled.empty() || canceled.size() * searched_for_each < waiting.size()) return;
  for (const RequestId id : canceled) large_answers.cancel(id, effects);
  waiting.expire(std::exchange(canceled, {}), now);
}

void Calls::set_full(std::uint64_t connection, bool is_full, bool has_lent) {
  scheduler.set_full(connection, is_full);
  if (is_full && has_lent) release_values(connection);
}

void Calls::after_grants(Instant now, bool has_lent, Effects& effects) {
  const Scheduler::Deferrals deferrals = scheduler.take_deferrals();
  for (const std::uint64_t connection : deferrals.added) {
    if (has_lent) release_values(connection);
  }
  if (deferrals.has_admitted || !scheduler.has_deferred()) refuses_deferred_at = Instant::never();
  if (now >= refuses_deferred_at) {
    refuses_deferred_at = Instant::never();
    // A whole read has this member's own timeout.
    for (const RequestId id : scheduler.end_deferrals()) {
      if (!whole_reads.contains(id)) large_answers.refuse_for_memory(id, effects);
    }
  }
  if (scheduler.has_deferred()) refuses_deferred_at = std::min(refuses_deferred_at, now + memory_timeout);
}

void Calls::release_values(std::uint64_t connection) {
  const auto end = scheduler.queue().lower_bound({connection + 1, 0});
  for (auto queued = scheduler.queue().lower_bound({connection, 0}); queued != end; ++queued) {
    watches.drained(queued->second.id, 0);
    large_answers.drained(queued->second.id, 0);
  }
}

void Calls::send(std::vector<watch::Response> responses, Effects& effects) {
  if (effects.chunks.empty()) effects.chunks.reserve(responses.size());
  for (watch::Response& response : responses) {
    effects.chunks.push_back({.id = response.stream,
                              .message_bytes = response.message_bytes,
                              .parts = std::move(response.parts),
                              .events_hash = response.events_hash,
                              .bundle = std::move(response.bundle),
                              .events_text_bytes = response.events_text_bytes});
  }
}

}  // namespace metastore
