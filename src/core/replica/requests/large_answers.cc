#include "core/replica/requests/large_answers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/base/limit_line.h"
#include "core/base/quiet_time.h"

namespace metastore {
namespace {

/// One answer gets about a quarter of a step's budget, so that several make progress in each step.
constexpr std::uint64_t turns_a_step = 4;
/// While clients are proposing, answers use only this fraction of a step's budget.
constexpr std::uint64_t yields_a_step = 16;
/// How long after a proposal clients count as proposing.
constexpr Duration proposing = Duration::milliseconds(2);
/// In the quiet time, large answers rest this long after a proposal. A slower proposal waits for the disk, not for the
/// loop.
constexpr Duration rest_time = Duration::milliseconds(1);
/// An answer of this size is served, however much the other answers hold.
constexpr std::uint64_t small_answer_bytes = 4'096;
/// Looking at this many keys costs about as much as the request itself.
constexpr std::uint64_t small_answer_keys = 256;
/// Without a client's deadline, an answer up to this size waits for the disk no longer than a get. A longer one may
/// take any time.
constexpr std::uint64_t timed_answer_bytes = 131'072;

}  // namespace

LargeAnswers::LargeAnswers(const Limits& limits, mvcc::Holds& holds)
    : limits_(limits),
      holds_(holds),
      chunk_bytes_(std::min({limits.range_chunk_bytes, limits.range_bytes_a_step, limits.stream_credit_bytes})),
      keys_left_(limits.range_keys_a_step),
      bytes_left_(limits.range_bytes_a_step) {}

void LargeAnswers::begin(const mvcc::Store& store, const Asker& asker, kv::Answer answer, Effects& effects) {
  // The usual txn must not queue behind lists. Its caller counts the reply toward the budget of its own step.
  std::uint64_t keys = std::min(small_answer_keys, limits_.range_keys_a_step);
  const bool is_small =
      !answer.is_of_range() && answer.measure(store, keys) &&
      (answer.message_bytes() <= (is_paused_ ? small_answer_bytes : chunk_bytes_) || answer.pinned() == mvcc::unpinned);
  const auto shown = is_small && store.values().has_missing() ? answer.ahead(store) : std::vector<mvcc::Record>();
  if (is_small && !mvcc::is_any_missing(shown)) return effects.replies.push_back({asker.id, answer.whole(store)});

  pins_.emplace(answer.pinned(), asker.id);
  if (asker.deadline != Instant::never()) deadlines_.emplace(asker.deadline, asker.id);
  of_proposals_ += asker.was_proposed;
  const auto [found, is_new] = answers_.try_emplace(asker.id, Sending{asker, std::move(answer)});
  ASSERT(is_new);
  found->second.is_small = is_small;
  if (is_small) return hold(found->second, shown);
  if (advance(found, store, keys_left_, effects)) make_ready(found);
}

void LargeAnswers::on_fetched(const mvcc::Store& store, RequestId id, Effects& effects) {
  const auto found = answers_.find(id);
  if (found->second.is_small) return send(found, {0, found->second.answer.whole(store)}, effects);
  // Its first part does not queue behind lists, as in begin().
  if (found->second.has_begun || advance(found, store, keys_left_, effects)) make_ready(found);
}

bool LargeAnswers::is_timed(const Sending& sending) {
  return sending.asker.deadline == Instant::never() && !sending.has_begun &&
         sending.answer.message_bytes() <= timed_answer_bytes;
}

bool LargeAnswers::has_values(const Sending& sending, const mvcc::Store& store, std::uint64_t keys,
                              std::uint64_t bytes) {
  // A message that has begun cannot time out, so all its values are fetched before it begins.
  if (is_timed(sending)) bytes = timed_answer_bytes;
  if (!store.values().has_missing() || !mvcc::is_any_missing(sending.answer.ahead(store, keys, bytes))) return true;
  const std::uint64_t credit = credit_bytes() - std::min(credit_bytes(), sending.undrained_bytes);
  const std::uint64_t window = std::min(credit, limits_.fetch_bytes) / chunk_bytes_ * chunk_bytes_;
  holds_.release(sending.holder());
  hold(sending, sending.answer.ahead(store, std::max(keys, limits_.range_keys_a_step), std::max(bytes, window)));
  return false;
}

void LargeAnswers::hold(const Sending& sending, std::span<const mvcc::Record> records) {
  holds_.hold(sending.holder(), records);
  if (is_timed(sending)) deadlines_.emplace(sending.asker.timeout_at, sending.asker.id);
}

void LargeAnswers::run(const mvcc::Store& store, Instant now, Instant proposed_at, Effects& effects) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const auto found = answers_.find(deadlines_.begin()->second);
    end(found, found->second.asker.deadline <= now ? ErrorCode::deadline_exceeded : ErrorCode::timeout, effects);
  }
  const bool yields = now < proposed_at + proposing;
  const std::uint64_t keys_max = yields ? limits_.range_keys_a_step / yields_a_step + 1 : limits_.range_keys_a_step;
  const std::uint64_t keys_a_turn = keys_max / turns_a_step + 1;
  // Answers that began in this turn have used a part of the budget. The waiting ones get a minimum all the same.
  keys_left_ = std::clamp(keys_left_, keys_a_turn, keys_max);
  bytes_left_ = std::max(bytes_left_, chunk_bytes_);
  rests_until_ = rest_end(now, proposed_at + rest_time, limits_);
  while (can_go_on() && rests_until_ <= now && keys_left_ > 0 && bytes_left_ >= chunk_bytes_) {
    const auto found = answers_.find(ready_.front());
    ready_.pop_front();
    if (found == answers_.end()) continue;
    found->second.is_ready = false;
    if (advance(found, store, keys_a_turn, effects)) make_ready(found);
  }
  keys_left_ = keys_max;
  bytes_left_ = yields ? chunk_bytes_ : limits_.range_bytes_a_step;
}

bool LargeAnswers::advance(Found found, const mvcc::Store& store, std::uint64_t keys, Effects& effects) {
  kv::Answer& answer = found->second.answer;
  const std::uint64_t given = std::min(keys, keys_left_);
  std::uint64_t left = given;
  kv::Answer::Part part;
  const bool is_measured = answer.measure(store, left);
  if (const std::vector<mvcc::Record> sorted = answer.take_sorted(); !is_measured && !sorted.empty()) {
    if (mvcc::is_any_missing(sorted) && store.values().lent_bytes() > limits_.held_values_bytes_max) {
      effects.log_lines.push_back(limit_line(&Limits::held_values_bytes_max));
      end(found, ErrorCode::too_many_requests, effects);
      return false;
    }
    holds_.hold(found->second.holder(), sorted);
  }
  if (is_measured && bytes_left_ >= chunk_bytes_) {
    const std::uint64_t whole = answer.message_bytes();
    if (!answer.is_stream() && whole > limits_.reply_bytes_max) {
      effects.log_lines.push_back(limit_line(&Limits::reply_bytes_max));
      end(found, ErrorCode::reply_too_large, effects);
      return false;
    }
    const bool fits = !answer.is_stream() && !found->second.has_begun && whole <= bytes_left_;
    const std::uint64_t bytes = fits ? whole : chunk_bytes_;
    if ((!is_paused_ || (fits && whole <= small_answer_bytes)) && has_values(found->second, store, left, bytes))
      part = answer.read(store, left, bytes);
  }
  keys_left_ -= given - left;
  bytes_left_ -= std::min<std::uint64_t>(bytes_left_, part.size());
  if (!part.bytes.empty()) {
    const bool is_finished = answer.is_finished();
    send(found, std::move(part), effects);
    if (is_finished) return false;
  }
  answer.pause();
  count_held(found->second, answer.held_bytes());
  // A list can be asked for again, and the answer to a proposal cannot.
  const std::uint64_t held_bytes_max = limits_.ranges_held_bytes * (found->second.asker.was_proposed ? 4 : 1);
  if (held_bytes_ <= held_bytes_max || found->second.held_bytes <= small_answer_bytes) return true;
  effects.log_lines.push_back(limit_line(&Limits::ranges_held_bytes));
  end(found, ErrorCode::too_many_requests, effects);
  return false;
}

void LargeAnswers::count_held(Sending& sending, std::uint64_t bytes) {
  held_bytes_ += bytes - std::exchange(sending.held_bytes, bytes);
}

void LargeAnswers::send(Found found, kv::Answer::Part part, Effects& effects) {
  const RequestId id = found->first;
  Sending& sending = found->second;
  const bool is_finished = sending.answer.is_finished();
  if (is_finished && !sending.has_begun && !sending.answer.is_stream()) {
    effects.replies.push_back({id, std::move(part.bytes)});
    return forget(found);
  }
  if (is_timed(sending)) deadlines_.erase({sending.asker.timeout_at, id});
  sending.has_begun = true;
  sending.undrained_bytes += part.size();
  undrained_bytes_ += part.size();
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
  undrained_bytes_ -= found->second.undrained_bytes;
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

void LargeAnswers::end_all(ErrorCode error, Effects& effects) {
  while (!answers_.empty()) end(answers_.begin(), error, effects);
}

std::uint64_t LargeAnswers::credit_bytes() const {
  // The more bytes all answers have under way, the less credit each gets. So many stalled clients cannot block one that
  // reads.
  const std::uint64_t free = limits_.ranges_credit_bytes - std::min(limits_.ranges_credit_bytes, undrained_bytes_);
  return std::min(limits_.stream_credit_bytes, free / 8);
}

bool LargeAnswers::has_credit(const Sending& sending) const {
  return sending.undrained_bytes == 0 || sending.undrained_bytes + chunk_bytes_ <= credit_bytes();
}

void LargeAnswers::make_ready(Found found) {
  if (found->second.is_ready || holds_.is_waiting(found->second.holder())) return;
  // A client that does not read must not take the room of others.
  if (!has_credit(found->second)) return holds_.release(found->second.holder());
  found->second.is_ready = true;
  ready_.push_back(found->first);
}

Instant LargeAnswers::wake_at() const {
  return std::min(deadlines_.empty() ? Instant::never() : deadlines_.begin()->first,
                  can_go_on() ? rests_until_ : Instant::never());
}

void LargeAnswers::drained(RequestId id, std::uint64_t bytes) {
  const auto found = answers_.find(id);
  if (found == answers_.end()) return;
  ASSERT(bytes <= found->second.undrained_bytes);
  found->second.undrained_bytes -= bytes;
  undrained_bytes_ -= bytes;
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
  std::uint64_t undrained = 0;
  for (const auto& [id, sending] : answers_) {
    held += sending.held_bytes;
    undrained += sending.undrained_bytes;
    ASSERT(pins_.contains({sending.answer.pinned(), id}));
    ASSERT((sending.is_ready || sending.undrained_bytes > 0 || holds_.is_waiting(sending.holder())));
  }
  ASSERT(held == held_bytes_);
  ASSERT(undrained == undrained_bytes_);
  ASSERT(pins_.size() == answers_.size());
}

}  // namespace metastore
