#include "sim/oracles/calls/whole_responses.h"

#include <algorithm>

#include "core/base/limit_line.h"

namespace metastore::sim {

void WholeResponseOracle::on_booted() {
  calls_.clear();
  unfinished_.clear();
  fetches_ = 0;
  freed_bytes_ = subject_.replica().store().freed_bytes();
}

void WholeResponseOracle::on_input(const Input& input) {
  if (const auto* opened = get_if<StreamOpened>(&input.event)) {
    calls_[opened->id] = {.stream = opened->method, .freed_before = subject_.replica().store().freed_bytes()};
  }
  if (const auto* drained = get_if<StreamDrained>(&input.event); drained != nullptr && calls_.contains(drained->id)) {
    calls_[drained->id].undrained_bytes -= drained->bytes;
  }
  if (const auto* closed = get_if<StreamClosed>(&input.event)) {
    calls_.erase(closed->id);
    unfinished_.erase(closed->id);
  }
  if (const auto* request = get_if<StreamRequest>(&input.event); request != nullptr && calls_.contains(request->id))
    ++calls_[request->id].unanswered;
  const auto* envelope = get_if<Envelope>(&input.event);
  if (envelope != nullptr && holds_alternative<raft::SnapshotOffer>(envelope->message)) was_offered_ = true;
  if (holds_alternative<ImageInstalled>(input.event)) has_installed_ = true;
  if (holds_alternative<Fetched>(input.event)) {
    --fetches_;
    ++fetched_;
  }
}

void WholeResponseOracle::on_turn(const Effects& effects) {
  for (const Chunk& chunk : effects.chunks) on_chunk(chunk);
  // A write loses its reply at these limits too. The oracle calls/no-needless-refusal checks them.
  const bool is_full = std::ranges::any_of(effects.log_lines, [](const LogLine& line) {
    const Limit limit = limit_of(line);
    return limit == &Limits::held_values_bytes_max || limit == &Limits::ranges_held_bytes ||
           limit == &Limits::memory_bytes_max;
  });
  for (const StreamEnd& end : effects.stream_ends) {
    if (is_full && end.error == ErrorCode::reply_lost && subject_.verdict.excuses(Excuse::lost_reply)) {
      calls_.erase(end.id);
      unfinished_.erase(end.id);
    } else {
      on_end(end.id, end.error);
    }
  }
  for (const Reply& reply : effects.replies) {
    const auto* error = get_if<ErrorCode>(&reply.result);
    if (error != nullptr && *error == ErrorCode::reply_lost &&
        !(is_full && subject_.verdict.excuses(Excuse::lost_reply)))
      on_end(reply.id, *error);
  }
  fetches_ += effects.fetches.size();
  if (!unfinished_.empty() && fetches_ == 0 && effects.wake_at > subject_.loop->now() && !pressure_.is_short()) {
    for (const RequestId id : unfinished_) {
      if (calls_[id].undrained_bytes == 0 && !pressure_.may_fill_connection(id))
        fail(id, "waits for the rest of a message, and the member sleeps");
    }
  }
  if (std::exchange(has_installed_, false)) was_offered_ = false;
  freed_bytes_ = subject_.replica().store().freed_bytes();
}

void WholeResponseOracle::on_chunk(const Chunk& chunk) {
  Call& call = calls_[chunk.id];
  if ((chunk.message_bytes > 0) != (call.bytes_left == 0)) return fail(chunk.id, "gets messages that overlap");
  call.bytes_left += chunk.message_bytes;
  call.unanswered -= chunk.message_bytes > 0;
  for (const Bytes& part : chunk.parts) {
    if (part.size() > call.bytes_left) return fail(chunk.id, "gets a message that is longer than announced");
    call.bytes_left -= part.size();
    call.undrained_bytes += part.size();
  }
  if (call.bytes_left > 0) {
    unfinished_.insert(chunk.id);
  } else if (unfinished_.erase(chunk.id) > 0) {
    ++(call.stream == kv::Method::watch ? events_in_parts_ : replies_in_parts_);
  }
}

void WholeResponseOracle::on_end(RequestId id, std::optional<ErrorCode> error) {
  const bool is_backup = calls_[id].stream == kv::Method::snapshot;
  // A further request of its stream can be refused. The oracle calls/no-needless-refusal checks that.
  const bool is_watch = calls_[id].stream == kv::Method::watch;
  const std::uint64_t freed_before = calls_[id].freed_before;
  if (!error && calls_[id].stream == kv::Method::lease_keep_alive && calls_[id].unanswered > 0)
    fail(id, "ends with OK before its last response");
  const bool is_sound = !subject_.is_damaged && !subject_.is_corrupt && !subject_.files->has_broken();
  if (is_backup && ((error == ErrorCode::unreadable_database && is_sound) ||
                    (error == ErrorCode::leader_changed && !was_offered_ && !has_installed_)))
    fail(id, "is a backup that fails without damage or a snapshot");
  const bool is_cut = unfinished_.erase(id) > 0;
  calls_.erase(id);
  if (error == ErrorCode::compacted || error == ErrorCode::reply_lost) {
    const mvcc::Store& store = subject_.replica().store();
    // A backup pins what was freed in memory, and is kept in the engine.
    const std::uint64_t pinned =
        is_backup ? store.freed_bytes() - freed_before : store.unfreed_bytes() + store.freed_bytes() - freed_bytes_;
    ++given_up_;
    if (pinned > subject_.limits.pinned_bytes_max) return;
    // A reader may pin the reserve, or a quarter of the free memory. Other uses than the store may take half of that.
    const std::uint64_t limit = subject_.plan.limits.memory_bytes_max;
    if (pinned > limit / 32 && pinned > pressure_.free_bytes_min() / 8 && subject_.verdict.excuses(Excuse::tight_pin))
      return;
    return fail(id, "is given up, although it pins " + std::to_string(pinned) + " bytes at most");
  }
  const bool is_over = error == ErrorCode::deadline_exceeded || error == ErrorCode::stopped ||
                       error == ErrorCode::no_leader || (error == ErrorCode::too_many_requests && is_watch) ||
                       (error == ErrorCode::leader_changed && (has_installed_ || pressure_.may_lack_store()));
  if (is_cut && !is_over) fail(id, "ends within a message");
}

void WholeResponseOracle::fail(RequestId id, const std::string& what) {
  subject_.verdict.fail(
      {Oracle::whole_responses, subject_.world.now(), "call " + std::to_string(id.value()) + " " + what});
}

void WholeResponseOracle::count(Counts& counts) const {
  counts.add("judged: whole answers, replies in parts", replies_in_parts_);
  counts.add("judged: whole answers, revisions in parts", events_in_parts_);
  counts.add("mark: fetches of values", fetched_);
  counts.add("judged: whole answers, given up for what they pin", given_up_);
}

}  // namespace metastore::sim
