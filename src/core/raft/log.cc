#include "core/raft/log.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace metastore::raft {

std::uint64_t size_bytes(const Entry& entry) {
  constexpr std::uint64_t overhead = 64;
  return overhead + entry.data.size();
}

Log::Log(LogIndex compacted_index, Term compacted_term, std::vector<Entry> entries)
    : compacted_index_(compacted_index), compacted_term_(compacted_term), applied_(compacted_index) {
  for (Entry& entry : entries) append(std::move(entry));
  written_ = persisted_ = last_index();
}

Term Log::term_at(LogIndex index) const {
  if (index < compacted_index_) return index == floor() ? spilled_.front().previous_term : span_of(index).term;
  return index == compacted_index_ ? compacted_term_ : entry(index).term;
}

const Log::Span& Log::span_of(LogIndex index) const {
  ASSERT(index > floor());
  ASSERT(index <= compacted_index_);
  return *std::ranges::lower_bound(spilled_, index, {}, &Span::last);
}

LogRead Log::read_from(LogIndex first, MemberId peer) const {
  const Span& span = span_of(first);
  return {peer, span.term, first, span.last};
}

void Log::forget_spilled(LogIndex index) {
  for (; floor() < index; spilled_.pop_front()) spilled_bytes_ -= spilled_.front().bytes;
}

const Entry& Log::entry(LogIndex index) const {
  ASSERT(index > compacted_index_);
  ASSERT(index <= last_index());
  return entries_[index.value() - compacted_index_.value() - 1];
}

bool Log::matches(LogIndex index, Term term) const {
  return index >= compacted_index_ && index <= last_index() && term_at(index) == term;
}

LogIndex Log::newest_not_above(LogIndex limit, Term term) const {
  const auto above =
      std::partition_point(entries_.begin(), entries_.end(), [term](const Entry& entry) { return entry.term <= term; });
  const LogIndex newest = compacted_index_.plus(static_cast<std::uint64_t>(above - entries_.begin()));
  return std::min(std::max(limit, compacted_index_), newest);
}

std::vector<Entry> Log::slice(LogIndex first, LogIndex last, std::uint64_t bytes_max) const {
  std::vector<Entry> entries;
  std::uint64_t bytes = 0;
  for (LogIndex index = first; index <= last; index = index.next()) {
    const Entry& next = entry(index);
    bytes += size_bytes(next);
    if (!entries.empty() && bytes > bytes_max) break;
    entries.push_back(next);
  }
  return entries;
}

void Log::append(Entry entry) {
  ASSERT(entry.index == last_index().next());
  ASSERT(entry.term >= last_term());
  bytes_ += size_bytes(entry);
  entries_.push_back(std::move(entry));
}

void Log::truncate_from(LogIndex first) {
  ASSERT(first > applied_);
  ASSERT(first <= last_index());
  for (; last_index() >= first; entries_.pop_back()) bytes_ -= size_bytes(entries_.back());
  const LogIndex kept = first.previous();
  written_ = std::min(written_, kept);
  persisted_ = std::min(persisted_, kept);
  for (Batch& batch : batches_) batch.last = std::min(batch.last, kept);
}

std::vector<Entry> Log::take_unwritten(LogWriteId id) {
  std::vector<Entry> entries(
      entries_.begin() + static_cast<std::ptrdiff_t>(written_.value() - compacted_index_.value()), entries_.end());
  written_ = last_index();
  batches_.push_back({id, written_});
  return entries;
}

void Log::on_written(LogWriteId id) {
  while (!batches_.empty() && batches_.front().id <= id) {
    persisted_ = std::max(persisted_, batches_.front().last);
    batches_.pop_front();
  }
}

LogWriteId Log::write_of(LogIndex index, LogWriteId next) const {
  if (index <= persisted_) return LogWriteId();
  for (const Batch& batch : batches_) {
    if (batch.last >= index) return batch.id;
  }
  return next;
}

void Log::on_applied(LogIndex index, LogIndex checkpointed, LogIndex held, const Limits& limits,
                     std::uint64_t bytes_max, bool spills) {
  ASSERT(checkpointed <= index);
  ASSERT(index >= applied_);
  ASSERT(index <= last_index());
  for (; applied_ < index; applied_ = applied_.next()) applied_bytes_ += size_bytes(entry(applied_.next()));
  compact(checkpointed, held, limits, bytes_max, spills);
  while (!spilled_.empty() && (spilled_.front().last <= held || spilled_bytes_ > limits.pinned_bytes_max))
    forget_spilled(spilled_.front().last);
}

bool Log::is_kept_after(LogIndex index, const Limits& limits, std::uint64_t bytes_max) const {
  if (index < compacted_index_ || index.plus(limits.log_entries_kept / 2) < last_index()) return false;
  std::uint64_t bytes = 0;
  const std::uint64_t half = std::min(bytes_max, limits.log_bytes_max) / 2;
  while (index < last_index() && bytes <= half) bytes += size_bytes(entry(index = index.next()));
  return bytes <= half;
}

void Log::restart_at(LogIndex index, Term term) {
  ASSERT(!matches(index, term));
  ASSERT(index > applied_);
  entries_.clear();
  forget_spilled(compacted_index_);
  // The snapshot replaces the entries of these batches.
  batches_.clear();
  compacted_index_ = applied_ = written_ = persisted_ = index;
  compacted_term_ = term;
  bytes_ = applied_bytes_ = 0;
}

void Log::spill_oldest(const Limits& limits) {
  const Entry& oldest = entries_.front();
  // A span is forgotten as a whole, so it must be a small part of the limit.
  const std::uint64_t span_bytes = std::min(limits.append_message_bytes_max, limits.pinned_bytes_max / 8);
  if (spilled_.empty() || oldest.term != compacted_term_ || spilled_.back().bytes + size_bytes(oldest) > span_bytes)
    spilled_.push_back({.previous = compacted_index_, .previous_term = compacted_term_, .term = oldest.term});
  spilled_.back().last = oldest.index;
  spilled_.back().bytes += size_bytes(oldest);
  spilled_bytes_ += size_bytes(oldest);
}

void Log::compact(LogIndex checkpointed, LogIndex held, const Limits& limits, std::uint64_t bytes_max, bool spills) {
  if (held >= compacted_index_) forget_spilled(compacted_index_);
  while (compacted_index_ < std::min(checkpointed, persisted_)) {
    const bool is_held = compacted_index_ >= held;
    if (is_held && !spills && applied_bytes_ <= limits.pinned_bytes_max && applied_bytes_ / 4 <= bytes_max) return;
    const std::uint64_t applied_entries = applied_.value() - compacted_index_.value();
    if (applied_entries <= limits.log_entries_kept && applied_bytes_ <= std::min(bytes_max, limits.log_bytes_max))
      return;
    if (is_held && spills) spill_oldest(limits);
    applied_bytes_ -= size_bytes(entries_.front());
    bytes_ -= size_bytes(entries_.front());
    compacted_bytes_ += size_bytes(entries_.front());
    compacted_term_ = entries_.front().term;
    compacted_index_ = compacted_index_.next();
    entries_.pop_front();
    // Freeing an old entry waits for memory.
    if (entries_.size() > 8) __builtin_prefetch(entries_[8].data.data());
  }
}

void Log::on_loaded() {
  bytes_ = 0;
  for (const Entry& entry : entries_) bytes_ += size_bytes(entry);
}

void Log::check_invariants() const {
  ASSERT(spilled_.empty() ? spilled_bytes_ == 0 : spilled_.back().last == compacted_index_);
  ASSERT(compacted_index_ <= applied_);
  ASSERT(applied_ <= last_index());
  ASSERT(compacted_index_ <= persisted_);
  ASSERT(persisted_ <= written_);
  ASSERT(written_ <= last_index());
  LogIndex index = compacted_index_;
  Term term = compacted_term_;
  std::uint64_t bytes = 0;
  for (const Entry& entry : entries_) {
    ASSERT(entry.index == index.next());
    ASSERT(entry.term >= term);
    index = entry.index;
    term = entry.term;
    if (index <= applied_) bytes += size_bytes(entry);
  }
  ASSERT(bytes == applied_bytes_);
  LogWriteId id;
  LogIndex last;
  for (const Batch& batch : batches_) {
    ASSERT(batch.id > id);
    ASSERT(batch.last >= last);
    ASSERT(batch.last <= written_);
    id = batch.id;
    last = batch.last;
  }
}

}  // namespace metastore::raft
