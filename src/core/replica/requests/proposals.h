// This member's proposals until they are applied. A proposal that this member appended is found by (index, term). One
// that it forwarded to a leader is found by the sequence number in its entry (kv/origin.h). Each applied entry is one
// of these proposals, or may prove that some of them can never be applied. Only those may be proposed again (law 5).
// Ids inside requests are not used for this, because ids of different members could collide.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_PROPOSALS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_PROPOSALS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/raft/types.h"
#include "core/replica/requests/waiting.h"

namespace metastore {

struct Proposal {
  Waiting::Key key = 0;
  Bytes command;
  raft::EntryType type = raft::EntryType::normal;
  std::uint64_t rewritten_bytes = 0;  ///< See kv::rewritten_bytes().
  bool keeps_values = false;          ///< It is a txn with puts that have ignore_value.
  METASTORE_FIELDS(key, command, type, rewritten_bytes, keeps_values);
};

class Proposals {
 public:
  /// Sequence numbers follow `base`.
  explicit Proposals(std::uint64_t base = 0) : last_sequence_(base) {}

  /// Requires: (term, index) rise from call to call; an index may fall only with a larger term.
  void add(LogIndex index, Term term, Proposal proposal);
  /// Adds a proposal that is forwarded to the leader of `term`. Returns its sequence number. Requires: terms never fall
  /// from call to call.
  std::uint64_t hand_on(Term term, Proposal proposal);

  /// Takes out the proposal that became the entry (index, term), which is now applied. `sequence`: the entry's sequence
  /// number, if this member forwarded it since its last start. Proposals that this entry proves lost are moved to
  /// `lost`, in the order in which they were proposed.
  std::optional<Waiting::Key> take(LogIndex index, Term term, std::optional<std::uint64_t> sequence,
                                   std::vector<Proposal>& lost);
  /// Takes out a proposal that the leader of `term` has refused and will never append.
  std::optional<Proposal> take_refused(Term term, std::uint64_t sequence);

  /// Forgets all proposals. The log can no longer show their outcome, so they must not be proposed again.
  void forget_all() {
    appended_.clear();
    handed_on_.clear();
  }

  bool has_handed_on() const { return !handed_on_.empty(); }

  struct HandedOn {
    std::uint64_t sequence = 0;
    Term term;
    Proposal proposal;
    METASTORE_FIELDS(sequence, term, proposal);
  };
  /// Sequences rise, terms never fall.
  const std::deque<HandedOn>& handed_on() const { return handed_on_; }

 private:
  struct Appended {
    LogIndex index;
    Term term;
    Proposal proposal;
    METASTORE_FIELDS(index, term, proposal);
  };
  std::deque<Appended> appended_;
  std::deque<HandedOn> handed_on_;
  std::uint64_t last_sequence_;
  METASTORE_FIELDS(appended_, handed_on_, last_sequence_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_PROPOSALS_H_
