#include "core/replica/requests/large_answers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/base/limit_line.h"

namespace metastore {
namespace {

/// Looking at this many keys costs about as much as the request itself.
constexpr std::uint64_t small_answer_keys = 256;
/// Without a client's deadline, an answer up to this size waits for the disk no longer than a small get. A longer one
/// may take any time.
constexpr std::uint64_t timed_answer_bytes = 131'072;

}  // namespace

void LargeAnswers::begin(const mvcc::Store& store, const Asker& asker, kv::Answer answer, Effects& effects) {
  const std::uint64_t granted_bytes = scheduler_.first_grant_bytes(asker.connection);
  // A small answer must not queue behind lists. Its caller counts the reply toward the budget of its own step.
  const std::uint64_t given_keys = std::min(small_answer_keys, limits_.range_keys_a_step);
  std::uint64_t keys = given_keys;
  const bool is_small =
      !answer.is_stream() && (granted_bytes == 0 || !answer.is_of_range()) && answer.measure(store, keys) &&
      (answer.message_bytes() <= scheduler_.reply_bytes_max(asker.connection) || answer.pinned() == mvcc::unpinned);
  scheduler_.report({asker.id, (given_keys - keys) * Work::key_bytes});
  const auto shown = is_small && store.values().has_missing() ? answer.ahead(store) : std::vector<mvcc::Record>();
  if (is_small && !mvcc::is_any_missing(shown)) return effects.replies.push_back({asker.id, answer.whole(store)});

  pins_.emplace(answer.pinned(), asker.id);
  if (asker.deadline != Instant::never()) deadlines_.emplace(asker.deadline, asker.id);
  of_proposals_ += asker.was_proposed;
  const auto [found, is_new] = answers_.try_emplace(asker.id, Sending{asker, std::move(answer), {asker.connection}});
  ASSERT(is_new);
  found->second.is_small = is_small;
  is_small ? hold(found->second, store, shown) : advance(found, store, granted_bytes, effects);
  if (contains(asker.id)) effects.executed.push_back(asker.id);
}

void LargeAnswers::on_fetched(const mvcc::Store& store, RequestId id, Effects& effects) {
  const auto found = answers_.find(id);
  Sending& sending = found->second;
  if (sending.is_small) {
    if (sending.answer.message_bytes() <= scheduler_.reply_bytes_max(sending.cursor.connection))
      return send(found, {{sending.answer.whole(store)}}, effects);
    holds_.release(sending.holder());
    sending.is_small = false;
  }
  sending.has_begun ? make_ready(found) : advance(found, store, scheduler_.redeem(sending.cursor), effects);
}

bool LargeAnswers::is_timed(const Sending& sending) {
  return sending.asker.deadline == Instant::never() && !sending.has_begun &&
         sending.answer.message_bytes() <= timed_answer_bytes;
}

bool LargeAnswers::has_values(Sending& sending, const mvcc::Store& store, std::uint64_t keys, std::uint64_t bytes) {
  // A message that has begun cannot time out, so all its values are fetched before it begins.
  if (is_timed(sending)) bytes = timed_answer_bytes;
  if (!store.values().has_missing() || !mvcc::is_any_missing(sending.answer.ahead(store, keys, bytes))) return true;
  const std::uint64_t credit = left_of(scheduler_.window_bytes(), sending.cursor.undrained_bytes);
  const std::uint64_t window =
      std::min(credit, limits_.fetch_bytes) / scheduler_.grant_bytes() * scheduler_.grant_bytes();
  holds_.release(sending.holder());
  const auto records = sending.answer.ahead(store, std::max(keys, limits_.range_keys_a_step), std::max(bytes, window));
  hold(sending, store, records);
  std::uint64_t held_bytes = 0;
  for (const mvcc::Record record : records) held_bytes += record.size();
  if (!sending.has_begun) scheduler_.promise(sending.cursor, held_bytes);
  return false;
}

void LargeAnswers::hold(const Sending& sending, const mvcc::Store& store, std::span<const mvcc::Record> records) {
  holds_.hold(sending.holder(), store.values(), records);
  if (is_timed(sending)) deadlines_.emplace(sending.asker.timeout_at, sending.asker.id);
}

void LargeAnswers::expire(Instant now, Effects& effects) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const auto found = answers_.find(deadlines_.begin()->second);
    end(found, found->second.asker.deadline <= now ? ErrorCode::deadline_exceeded : ErrorCode::timeout, effects);
  }
}

void LargeAnswers::advance(Found found, const mvcc::Store& store, std::uint64_t granted_bytes, Effects& effects) {
  Sending& sending = found->second;
  kv::Answer& answer = sending.answer;
  const std::uint64_t keys =
      granted_bytes == 0
          ? 0
          : std::max<std::uint64_t>(granted_bytes * limits_.range_keys_a_step / limits_.range_bytes_a_step, 1);
  std::uint64_t left = keys;
  kv::Answer::Part part;
  const bool is_measured = answer.measure(store, left);
  if (const auto [sorted, are_all] = answer.take_sorted(); !is_measured && !sorted.empty()) {
    const Limit limit = memory_.exceeded(Use::reads, store.values().lent_bytes(), &Limits::held_values_bytes_max);
    if (limit != nullptr && mvcc::is_any_missing(sorted)) return refuse_at(limit, found, effects);
    if (are_all) holds_.release(sending.holder());
    holds_.hold(sending.holder(), store.values(), sorted);
  }
  if (is_measured && granted_bytes > 0) {
    const std::uint64_t whole = answer.message_bytes();
    if (!answer.is_stream() && whole > limits_.reply_bytes_max)
      return refuse_at(&Limits::reply_bytes_max, found, effects);
    const bool fits = !answer.is_stream() && !sending.has_begun && whole <= granted_bytes;
    const std::uint64_t bytes = fits ? whole : scheduler_.grant_bytes();
    if (has_values(sending, store, left, bytes)) part = answer.read(store, left, bytes, scheduler_.grant_bytes());
  }
  scheduler_.charge(sending.cursor.connection,
                    std::max(part.size(), (keys - left) * limits_.range_bytes_a_step / limits_.range_keys_a_step));
  scheduler_.report({found->first, (keys - left) * Work::key_bytes});
  if (!part.bytes.empty()) {
    const bool is_finished = answer.is_finished();
    send(found, std::move(part), effects);
    if (is_finished) return;
  }
  answer.pause();
  count_held(sending, answer.held_bytes());
  // A list can be asked for again, and the answer to a proposal cannot.
  const Limit limit =
      memory_.exceeded(Use::reads, held_bytes_ / (sending.asker.was_proposed ? 2 : 1), &Limits::ranges_held_bytes);
  limit != nullptr&& sending.held_bytes > small_answer_bytes ? refuse_at(limit, found, effects) : make_ready(found);
}

void LargeAnswers::refuse_at(Limit limit, Found found, Effects& effects) {
  effects.log_lines.push_back(limit_line(limit));
  end(found, limit == &Limits::reply_bytes_max ? ErrorCode::reply_too_large : ErrorCode::too_many_requests, effects);
}

void LargeAnswers::count_held(Sending& sending, std::uint64_t bytes) {
  replace_part(held_bytes_, std::exchange(sending.held_bytes, bytes), bytes);
}

void LargeAnswers::send(Found found, kv::Answer::Part part, Effects& effects) {
  const RequestId id = found->first;
  Sending& sending = found->second;
  const bool is_finished = sending.answer.is_finished();
  scheduler_.on_sent(sending.cursor, part.size());
  if (is_finished && !sending.has_begun && !sending.answer.is_stream() && part.shared.empty()) {
    effects.replies.push_back({id, std::move(part.bytes)});
    return forget(found);
  }
  if (is_timed(sending)) deadlines_.erase({sending.asker.timeout_at, id});
  sending.has_begun = true;
  effects.chunks.push_back(
      {.id = id, .message_bytes = part.message_bytes, .parts = part.pieces(), .records_hash = part.shared_hash});
  if (is_finished) end(found, std::nullopt, effects);
}

void LargeAnswers::end(Found found, std::optional<ErrorCode> error, Effects& effects) {
  // A refusal would tell the client that a txn or a delete has changed nothing.
  if (error && outcome(*error) == Outcome::refused && !found->second.answer.is_of_range())
    error = ErrorCode::reply_lost;
  if (found->second.has_begun) {
    effects.stream_ends.push_back({found->first, error});
  } else {
    effects.replies.push_back({found->first, *error});
  }
  forget(found);
}

void LargeAnswers::forget(Found found) {
  holds_.release(found->second.holder());
  pins_.erase({found->second.answer.pinned(), found->first});
  deadlines_.erase({found->second.asker.deadline, found->first});
  deadlines_.erase({found->second.asker.timeout_at, found->first});
  scheduler_.withdraw(found->second.cursor);
  scheduler_.promise(found->second.cursor, 0);
  of_proposals_ -= found->second.asker.was_proposed;
  count_held(found->second, 0);
  answers_.erase(found);
}

void LargeAnswers::close(RequestId id) {
  if (const auto found = answers_.find(id); found != answers_.end()) forget(found);
}

bool LargeAnswers::cancel(RequestId id, Effects& effects) {
  const auto found = answers_.find(id);
  if (found == answers_.end()) return false;
  end(found, ErrorCode::deadline_exceeded, effects);
  return true;
}

void LargeAnswers::refuse_for_memory(RequestId id, Effects& effects) {
  // A list can be asked for again, and the answer to a proposal cannot.
  const auto found = answers_.find(id);
  if (!found->second.asker.was_proposed) refuse_at(memory_.limit(Use::answers), found, effects);
}

void LargeAnswers::end_all(ErrorCode error, Effects& effects) {
  while (!answers_.empty()) end(answers_.begin(), error, effects);
}

void LargeAnswers::make_ready(Found found) {
  Sending& sending = found->second;
  if (holds_.is_waiting(sending.holder())) return;
  // An answer of one piece is a small call, which may use the rest of a short pool.
  const kv::Answer& answer = sending.answer;
  const bool is_first =
      !sending.has_begun && (!answer.is_measured() || answer.message_bytes() > scheduler_.grant_bytes());
  // A client that does not read must not take the room of other fetches. A sort still needs its values.
  if (!(is_first ? scheduler_.has_credit(sending.cursor.connection) : scheduler_.has_credit(sending.cursor)))
    sending.answer.is_measured() ? holds_.release(sending.holder()) : holds_.leave_room(sending.holder());
  scheduler_.ask(sending.cursor, {Grant::Of::answer, found->first, is_first});
}

void LargeAnswers::drained(RequestId id, std::uint64_t bytes) {
  const auto found = answers_.find(id);
  if (found == answers_.end()) return;
  found->second.cursor.on_drained(bytes);
  make_ready(found);
}

void LargeAnswers::end_before(Revision revision, Effects& effects) {
  while (pinned() < revision) {
    const auto found = answers_.find(pins_.begin()->second);
    // A client that gets the current value of a key does not expect to hear of a compaction.
    const bool is_get = found->second.answer.is_of_one_current_key() && !found->second.has_begun;
    end(found, is_get ? ErrorCode::too_many_requests : ErrorCode::compacted, effects);
  }
}

void LargeAnswers::check_invariants() const {
  std::uint64_t held = 0;
  std::uint64_t promised = 0;
  for (const auto& [id, sending] : answers_) {
    promised += sending.cursor.promised_bytes;
    ASSERT((sending.cursor.promised_bytes == 0 || holds_.is_waiting(sending.holder())));
    held += sending.held_bytes;
    ASSERT(pins_.contains({sending.answer.pinned(), id}));
    ASSERT((scheduler_.is_queued(sending.cursor) || sending.cursor.undrained_bytes > 0 ||
            holds_.is_waiting(sending.holder())));
  }
  ASSERT(held == held_bytes_);
  ASSERT(promised == scheduler_.promised_bytes());
  ASSERT(pins_.size() == answers_.size());
}

}  // namespace metastore
