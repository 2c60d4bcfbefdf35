// Divides the writes of a plan into transactions, and decides what follows from the result of each. A transaction that
// fails for one key, or for its size, is halved until that key stands alone. So it never holds up other keys, and the
// order of the plan is kept. If each key gets its own transaction, a window of transactions can be sent at once
// instead.
#ifndef METASTORE_TOOLS_UNDO_WRITER_H_
#define METASTORE_TOOLS_UNDO_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tools/undo/plan.h"

namespace metastore::tools::undo {

inline constexpr std::size_t window_calls_max = 256;
/// Keys and values of a transaction or window. It leaves room below the default of --max-request-bytes, 1.5 MiB.
inline constexpr std::size_t txn_bytes_max = 1 << 20;

struct Unwritten {
  std::string key;
  std::string reason;
};

class PlanWriter {
 public:
  /// `plan` must outlive this.
  PlanWriter(const UndoPlan& plan, std::size_t txn_ops_max);

  /// The writes of the next transaction or window. Empty at the end.
  std::span<const Difference* const> next() const { return std::span(writes_).subspan(done_, size_); }
  bool is_window() const { return has_windows_ && size_ > 1; }
  /// One of these two follows each transaction.
  void on_written();
  void on_refused(const std::string& reason);
  /// Takes the result of each write of the window. The first one that is not written then goes alone, which tells why.
  void on_window(const std::vector<bool>& are_written);
  /// Gives up the remaining writes of missing keys that `changes` has deleted in these revisions.
  void skip_deleted(const Changes& changes, Revisions among);

  std::size_t written() const { return done_ - unwritten_.size(); }
  const std::vector<Unwritten>& unwritten() const { return unwritten_; }

 private:
  void advance();

  bool has_windows_;
  std::size_t size_max_;
  std::vector<const Difference*> writes_;
  std::size_t done_ = 0;
  std::size_t size_ = 0;
  std::vector<Unwritten> unwritten_;
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_WRITER_H_
