#include "recorder/payloads.h"

#include <algorithm>

namespace metastore::recorder {
namespace {

/// Proposals reach the log in their order. An entry is compared with so many, since some never reach it.
constexpr std::size_t proposals_compared = 16;
/// With so many payloads behind it, a forwarded proposal is not expected any more.
constexpr std::size_t waiting_payloads_max = 2'048;

}  // namespace

void Payloads::add(const raft::Entry& entry, const raft::Raft* raft) {
  if (waiting_.empty() && (raft == nullptr || entry.index <= raft->persisted_index())) {
    return write(entry.data.view(), 0, entry.index, entry.term, raft);
  }
  waiting_.push_back({entry.data, 0, entry.index, entry.term});
}

void Payloads::on_appended(const raft::Entry& entry) {
  auto next = waiting_.begin() + static_cast<std::ptrdiff_t>(searched_);
  for (; next != waiting_.end() && next->index != LogIndex(); ++next) ++searched_;
  for (std::size_t tried = 1; tried <= proposals_compared && next != waiting_.end(); ++tried, ++next) {
    if (next->index != LogIndex() || next->offset > entry.data.size()) continue;
    if (!entry.data.view().substr(next->offset).starts_with(next->bytes.view())) continue;
    // The request's own memory is free for the next one.
    next->bytes = entry.data.slice(next->offset, next->bytes.size());
    next->index = entry.index;
    next->term = entry.term;
    searched_ += tried;
    return;
  }
}

void Payloads::end_turn(const raft::Raft& raft) {
  if (waiting_.empty()) return;
  // A leader appends a proposal in the turn in which it arrives.
  if (raft.role() == raft::Role::leader) searched_ = waiting_.size();
  const LogIndex persisted = raft.persisted_index();
  const LogIndex last = raft.last_index();
  while (!waiting_.empty()) {
    const LogIndex index = waiting_.front().index;
    const bool is_expected = index == LogIndex() && searched_ == 0 && waiting_.size() < waiting_payloads_max;
    if (is_expected || (index > persisted && index <= last)) return;
    write_first(&raft);
  }
}

void Payloads::write_all(const raft::Raft* raft) {
  while (!waiting_.empty()) write_first(raft);
}

std::string Payloads::take(const raft::Raft* raft) {
  write_all(raft);
  last_index_ = LogIndex();
  return out_.take();
}

void Payloads::write_first(const raft::Raft* raft) {
  const Waiting& first = waiting_.front();
  write(first.bytes.view(), first.offset, first.index, first.term, raft);
  waiting_.pop_front();
  searched_ -= std::min<std::size_t>(searched_, 1);
}

void Payloads::write(BytesView bytes, std::size_t offset, LogIndex index, Term term, const raft::Raft* raft) {
  const bool is_durable = raft != nullptr && index > raft->compacted_index() && index <= raft->persisted_index() &&
                          raft->entry(index).term == term;
  out_.u64(is_durable ? term.value() : 0);
  if (!is_durable) return out_.bytes(bytes);
  out_.i64(static_cast<std::int64_t>(index.value() - std::exchange(last_index_, index).value()));
  out_.u64(offset);
  out_.u64(bytes.size());
}

}  // namespace metastore::recorder
