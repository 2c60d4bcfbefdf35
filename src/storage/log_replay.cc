#include "storage/log_replay.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/base/assert.h"

namespace metastore::storage {

using Refusal = std::optional<std::string_view>;

namespace {

/// Entries are dropped only when they exceed the limit by this fraction, so that each one is moved only a few times.
constexpr std::uint64_t excess_part = 4;

}  // namespace

LogReplay::LogReplay(LogIndex first_index, raft::Mark checkpoint, bool covers_beginning, const Limits& limits)
    : checkpoint_(std::move(checkpoint)),
      covers_beginning_(covers_beginning),
      entries_kept_(limits.log_entries_kept),
      bytes_kept_(limits.log_bytes_max),
      based_(first_index == LogIndex(0)) {
  ASSERT(!covers_beginning || first_index <= checkpoint_.index);
  if (!based_) floor_ = first_index.previous();
  log_.compacted.index = floor_;
}

LogIndex LogReplay::last_index() const {
  return log_.entries.empty() ? log_.compacted.index : log_.entries.back().index;
}

const raft::Entry& LogReplay::entry(LogIndex index) const {
  return log_.entries[index.value() - log_.compacted.index.value() - 1];
}

Refusal LogReplay::take(const Record& record) {
  if (const raft::Entry* entry = get_if<raft::Entry>(&record)) return take(*entry);
  if (const raft::HardState* state = get_if<raft::HardState>(&record)) return take(*state);
  if (const raft::Mark* mark = get_if<raft::Mark>(&record)) return take(*mark);
  return std::nullopt;
}

Refusal LogReplay::take(const raft::Entry& added) {
  if (added.index == LogIndex(0) || added.term == Term(0)) return "an entry without index or term";
  if (added.index <= log_.hard_state.commit) return "an entry replaces a committed one";
  if (added.type == raft::EntryType::conf_change && added.data.empty()) return "a configuration change without data";
  // An entry may replace entries of removed segments, whose terms are not known.
  if (!based_ && added.index <= floor_) {
    drop(log_.entries.size());
    floor_ = added.index.previous();
    log_.compacted = {floor_, Term(0), {}};
  }
  if (added.index <= log_.compacted.index) return "an entry lies before the log's mark";
  if (added.index > last_index().next()) return "there is a gap before an entry";
  if (added.index <= last_index() && entry(added.index).term == added.term)
    return "an entry replaces one of the same term";
  const LogIndex before = added.index.previous();
  const Term term_before = before == log_.compacted.index ? log_.compacted.term : entry(before).term;
  if (added.term < term_before) return "an entry's term is lower than the previous entry's";
  while (last_index() > before) {
    bytes_ -= log_.entries.back().data.size();
    log_.entries.pop_back();
  }
  bytes_ += added.data.size();
  log_.entries.push_back(added);
  return std::nullopt;
}

Refusal LogReplay::take(const raft::HardState& state) {
  const raft::HardState& current = log_.hard_state;
  if (state.term < current.term) return "the term falls";
  if (state.term == current.term && current.vote != MemberId(0) && state.vote != current.vote) {
    return "a second vote in one term";
  }
  if (state.commit < current.commit) return "the commit index falls";
  if (based_ && state.commit > last_index()) return "the log ends before its commit index";
  if (!log_.entries.empty() && state.term < log_.entries.back().term) return "the term is lower than the last entry's";
  log_.hard_state = state;
  if (has_excess()) trim();
  return std::nullopt;
}

Refusal LogReplay::take(const raft::Mark& mark) {
  // A later mark allowed the segments to be removed. This mark does not reach to their end.
  if (!based_ && mark.index < floor_) return std::nullopt;
  if (mark.index < marked_) return "a mark is lower than an earlier one";
  const bool was_based = based_;
  based_ = true;
  marked_ = mark.index;
  // The entries before the mark were already dropped.
  if (mark.index < log_.compacted.index) return std::nullopt;
  const bool held =
      mark.index > log_.compacted.index && mark.index <= last_index() && entry(mark.index).term == mark.term;
  if (held) {
    drop(mark.index.value() - log_.compacted.index.value());
  } else if (mark.index != log_.compacted.index || (was_based && mark.term != log_.compacted.term)) {
    drop(log_.entries.size());
  }
  log_.compacted = mark;
  return std::nullopt;
}

void LogReplay::drop(std::size_t count) {
  if (count == 0) return;
  for (std::size_t i = 0; i < count; ++i) bytes_ -= log_.entries[i].data.size();
  const raft::Entry& last = log_.entries[count - 1];
  log_.compacted = {last.index, last.term, {}};
  log_.entries.erase(log_.entries.begin(), log_.entries.begin() + static_cast<std::ptrdiff_t>(count));
}

bool LogReplay::has_excess() const {
  return log_.entries.size() > entries_kept_ + entries_kept_ / excess_part ||
         bytes_ > bytes_kept_ + bytes_kept_ / excess_part;
}

void LogReplay::trim() {
  const LogIndex end = std::min(checkpoint_.index, log_.hard_state.commit);
  std::uint64_t bytes = bytes_;
  std::size_t count = 0;
  while (count < log_.entries.size() && log_.entries[count].index <= end &&
         (log_.entries.size() - count > entries_kept_ || bytes > bytes_kept_)) {
    bytes -= log_.entries[count++].data.size();
  }
  drop(count);
}

raft::Recovered LogReplay::release() {
  trim();
  if (log_.compacted.index > marked_) {
    // The checkpoint knows the configuration, unless an entry up to the checkpoint changes it. The term before the
    // first entry that was read is not known.
    std::size_t count = log_.compacted.term == Term(0) && !log_.entries.empty() ? 1 : 0;
    for (std::size_t i = 0; i < log_.entries.size() && log_.entries[i].index <= checkpoint_.index; ++i) {
      if (log_.entries[i].type != raft::EntryType::normal) count = i + 1;
    }
    drop(count);
    log_.compacted.conf_state = checkpoint_.conf_state;
    log_.unmarked = log_.compacted.index.value() - marked_.value();
  }
  return std::move(log_);
}

Refusal LogReplay::finish() const {
  if (!based_ && !covers_beginning_) return "its first segments are gone and no mark covers them";
  if (log_.hard_state.commit > last_index()) return "the log ends before its commit index";
  return std::nullopt;
}

}  // namespace metastore::storage
