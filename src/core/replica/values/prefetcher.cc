#include "core/replica/values/prefetcher.h"

#include <algorithm>

#include "core/kv/command.h"

namespace metastore {

void Prefetcher::add_key(BytesView key) {
  // One txn can need far more. It fetches the rest itself, one value at a time.
  if (is_full()) return;
  const mvcc::Record record = state_.store().get(key, state_.store().current_revision());
  if (record && record.is_missing()) bytes_ += missing_.emplace_back(record).size();
}

void Prefetcher::add(const kv::PutRequest& put) {
  if (put.ignore_value || watches_.wants_previous(put.key)) add_key(put.key);
}

void Prefetcher::add(const kv::DeleteRangeRequest& erase) {
  if (erase.range.is_single() && watches_.wants_previous(erase.range.key)) add_key(erase.range.key);
}

void Prefetcher::add(const kv::TxnRequest& txn) {
  for (const kv::Compare& compare : txn.compare) {
    if (compare.target == kv::CompareTarget::value && compare.range.is_single()) add_key(compare.range.key);
  }
  for (const std::vector<kv::Operation>* branch : {&txn.success, &txn.failure}) {
    for (const kv::Operation& operation : *branch) {
      visit([this](const auto& request) { this->add(request); }, operation.request);
    }
  }
}

void Prefetcher::run() {
  const raft::Raft& raft = state_.raft;
  // A new leader may have shortened the log.
  for (; !batches_.empty() && std::min(batches_.front().last, raft.last_index()) <= state_.applied_index;
       batches_.pop_front()) {
    state_.holds.release({mvcc::Holder::Kind::later_entries, batches_.front().id});
    bytes_ -= batches_.front().bytes;
  }
  if (!state_.store().values().has_missing()) return;

  const Limits& limits = state_.config.limits;
  const std::uint64_t bytes_before = bytes_;
  seen_ = std::min(std::max({seen_, state_.applied_index, raft.compacted_index()}), raft.last_index());
  for (std::uint64_t read = 0; seen_ < raft.last_index() && read < limits.apply_bytes_a_step && !is_full();) {
    seen_ = seen_.next();
    const raft::Entry& entry = raft.entry(seen_);
    read += entry.data.size() + 1;
    const auto command = entry.type == raft::EntryType::normal ? kv::decode_command(entry.data.view()) : std::nullopt;
    if (command) visit([this](const auto& body) { this->add(body); }, command->body);
  }
  if (missing_.empty()) return;
  batches_.push_back({++last_id_, seen_, bytes_ - bytes_before});
  state_.holds.hold({mvcc::Holder::Kind::later_entries, last_id_}, state_.store().values(), missing_);
  missing_.clear();
}

}  // namespace metastore
