#include "tools/undo/writer.h"

#include <algorithm>

namespace metastore::tools::undo {
namespace {

/// Above the tags, lengths and numbers of one comparison and one operation.
constexpr std::size_t framing_bytes = 64;

}  // namespace

PlanWriter::PlanWriter(const UndoPlan& plan, std::size_t txn_ops_max)
    : has_windows_(txn_ops_max == 1), size_max_(has_windows_ ? window_calls_max : txn_ops_max) {
  for (const Difference& one : plan.differences) {
    if (one.verdict == Verdict::write) writes_.push_back(&one);
  }
  advance();
}

void PlanWriter::on_written() { advance(); }

void PlanWriter::on_refused(const std::string& reason) {
  if (size_ > 1) {
    size_ /= 2;
    return;
  }
  unwritten_.push_back({writes_[done_]->key, reason});
  advance();
}

void PlanWriter::on_window(const std::vector<bool>& are_written) {
  std::vector<const Difference*> left;
  for (std::size_t i = 0; i < size_; ++i) {
    if (!are_written[i]) left.push_back(writes_[done_ + i]);
  }
  if (left.empty()) return advance();
  done_ += size_ - left.size();
  std::copy_n(left.begin(), left.size(), &writes_[done_]);
  size_ = 1;
}

void PlanWriter::skip_deleted(const Changes& changes, Revisions among) {
  const std::size_t first = done_;
  std::vector<const Difference*> left;
  for (std::size_t i = first; i < writes_.size(); ++i) {
    const Difference* one = writes_[i];
    if (one->change != Change::deleted || !changes.has_deletion(one->key, among)) {
      left.push_back(one);
    } else {
      unwritten_.push_back({one->key, "it was deleted again meanwhile"});
      ++done_;
    }
  }
  if (done_ == first) return;
  std::copy_n(left.begin(), left.size(), writes_.begin() + static_cast<std::ptrdiff_t>(done_));
  size_ = std::min<std::size_t>(left.size(), 1);
}

void PlanWriter::advance() {
  // The size grows slowly after a refusal, because the next keys are likely to be refused too.
  const std::size_t ops_max = done_ + size_ == 0 ? size_max_ : std::min(size_max_, 2 * size_);
  done_ += size_;
  size_ = 0;
  for (std::size_t bytes = 0; done_ + size_ < writes_.size() && size_ < ops_max; ++size_) {
    const Difference& one = *writes_[done_ + size_];
    bytes += 2 * one.key.size() + one.value_bytes + framing_bytes;
    // Two waiters of a lock that share the revision of their creation would both hold it.
    const bool needs_own_revision = one.lease != LeaseId() || writes_[done_]->lease != LeaseId();
    if (size_ > 0 && (bytes > txn_bytes_max || needs_own_revision)) break;
  }
}

}  // namespace metastore::tools::undo
