// ReadIndex rounds (thesis 6.4): a leader proves that it still leads before it serves a read. One round serves many
// reads. A round begins when the previous one is done, and takes all waiting reads. Appends carry its number, and a
// quorum confirms it by repeating the number in this term. No round begins before the leader has committed an entry of
// its own term, because until then its commit index may be behind what earlier leaders acknowledged. Followers ask
// their leader, for one batch of reads at a time, and repeat the request until an answer comes.
#ifndef METASTORE_CORE_RAFT_READ_INDEX_H_
#define METASTORE_CORE_RAFT_READ_INDEX_H_

#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/raft/raft.h"

namespace metastore::raft {

/// A read that waits for a round: the member that asked, which may be the leader itself, and its context.
struct ReadAsked {
  MemberId by;
  std::uint64_t context = 0;
  bool operator==(const ReadAsked&) const = default;
  METASTORE_FIELDS(by, context);
};

/// The rounds of one leadership, numbered from 1.
class ReadRounds {
 public:
  /// The number of the newest round; 0 before the first.
  std::uint64_t number() const { return number_; }

  void add(ReadAsked read) { waiting_.push_back(read); }
  /// As add(), but keeps only the newest read of each member, because its answer also counts for earlier ones.
  void add_of_peer(ReadAsked read);
  bool can_begin() const { return reading_.empty() && !waiting_.empty(); }
  /// Requires: can_begin(), and `commit` covers an entry of the leader's own term.
  void begin(LogIndex commit);
  /// A quorum has repeated `number`. Returns the reads that this confirms; they may be served at index().
  std::vector<ReadAsked> confirm(std::uint64_t number);
  LogIndex index() const { return index_; }
  /// The leadership has ended. Returns all unconfirmed reads.
  std::vector<ReadAsked> take_all();

 private:
  std::uint64_t number_ = 0;
  LogIndex index_;                  ///< The reads of the current round wait until this index is applied.
  std::vector<ReadAsked> reading_;  ///< The reads of the current round.
  std::vector<ReadAsked> waiting_;  ///< The reads of the next round, which came after the current one began.
  METASTORE_FIELDS(number_, index_, reading_, waiting_);
};

/// The reads that a follower has forwarded to its leader.
class ForwardedReads {
 public:
  void add(std::uint64_t context) { waiting_.push_back(context); }
  bool can_ask() const { return asked_.empty() && !waiting_.empty(); }
  /// Starts a request for all waiting reads. Returns the context that identifies it. Requires: can_ask().
  std::uint64_t ask(Instant ask_again_at);
  /// When the request or its answer counts as lost.
  Instant ask_again_at() const { return asked_.empty() ? Instant::never() : ask_again_at_; }
  /// Repeats the request. Returns the context that identifies it. Requires: a request is under way.
  std::uint64_t ask_again(Instant ask_again_at);
  /// Confirms the reads of the request if `context` identifies it. Any other answer is late or repeated, and is
  /// ignored.
  void confirm(std::uint64_t context, LogIndex index, Output& out);
  bool is_asked(std::uint64_t context) const { return !asked_.empty() && asked_.back() == context; }
  /// The leader has changed or is unknown: all reads fail.
  void fail(Output& out);

 private:
  std::vector<std::uint64_t> asked_;
  std::vector<std::uint64_t> waiting_;
  Instant ask_again_at_;
  METASTORE_FIELDS(asked_, waiting_, ask_again_at_);
};

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_READ_INDEX_H_
