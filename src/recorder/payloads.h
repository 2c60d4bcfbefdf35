// The payloads of a block, in their order. One that is durable in the log is written as its place there. Any other is
// written whole. So a payload waits here for its log write, but never beyond the end of its block.
#ifndef METASTORE_RECORDER_PAYLOADS_H_
#define METASTORE_RECORDER_PAYLOADS_H_

#include <deque>

#include "core/raft/raft.h"
#include "recorder/buffer.h"

namespace metastore::recorder {

class Payloads {
 public:
  /// `raft` may be null, here and below: then nothing counts as durable.
  void add(const raft::Entry& entry, const raft::Raft* raft);
  /// A proposal, which would begin at `offset` of its entry.
  void add(const Bytes& proposal, std::size_t offset) { waiting_.push_back({proposal, offset}); }
  /// Looks for the proposal that became this entry.
  void on_appended(const raft::Entry& entry);
  /// Writes the payloads whose fate is known.
  void end_turn(const raft::Raft& raft);
  /// Writes all others too.
  void write_all(const raft::Raft* raft);
  std::size_t size() const { return out_.size(); }
  /// Writes all payloads, and returns the bytes.
  std::string take(const raft::Raft* raft);

 private:
  struct Waiting {
    Bytes bytes;
    std::size_t offset = 0;
    LogIndex index = {};  ///< 0: no entry is known.
    Term term = {};
  };
  void write(BytesView bytes, std::size_t offset, LogIndex index, Term term, const raft::Raft* raft);
  void write_first(const raft::Raft* raft);

  Buffer out_;
  LogIndex last_index_;
  std::deque<Waiting> waiting_;
  std::size_t searched_ = 0;  ///< Later entries are not compared with so many payloads at the front.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_PAYLOADS_H_
