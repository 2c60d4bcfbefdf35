// Encodes turns and anchors as blocks. Times are relative to their turn, and payloads stand apart (payloads.h). An
// anchor also has the names and shapes of its fields, so that a build with other fields can load it.
#ifndef METASTORE_RECORDER_BLOCK_WRITER_H_
#define METASTORE_RECORDER_BLOCK_WRITER_H_

#include <span>
#include <vector>

#include "core/replica/replica.h"
#include "recorder/format.h"
#include "recorder/payloads.h"
#include "recorder/shapes.h"

namespace metastore::recorder {

class BlockWriter : public Buffer {
 public:
  /// With a `raft`, payloads may refer to its log.
  explicit BlockWriter(const raft::Raft* raft = nullptr) : raft_(raft) {}

  void add_turn(std::span<const Input> inputs, const Effects& effects);
  /// The turn in which the process failed. `state`: see state_digest(); 0 if it is unknown.
  void add_unfinished_turn(std::span<const Input> inputs, std::uint32_t state);
  std::size_t block_bytes() const { return size() + payloads_.size(); }
  Block take_turns();
  /// `pages`: the form of those that a backup has not sent yet.   Requires: no turn was added since take_turns().
  Block anchor(const Replica& replica, BytesForm pages = BytesForm::whole);

  /// For write_value().
  void put(const Instant* instant);
  void put(const Bytes* value);
  void put(const auth::Caller* caller);
  /// By its key and revision, because an anchor has no records.
  void put(const mvcc::Record* record);
  /// Only which messages were found, because a replay has them.
  void put(const Fetched* fetched);
  /// A turn has only the size of its pages. They would push all else out of the ring, and no decision depends on them.
  void put(const BackupRead* slice);
  void put(const raft::Entry* entry);
  void put(const ClientRequest* request);
  void put(const StreamOpened* stream);
  void put(const ProposalForward* forward);
  template <typename... Types>
  void describe(std::string_view names, const Types&...) {
    if (is_anchor_) name({names, std::string_view(shapes_of<Types...>)});
  }

 private:
  /// The names and the shapes of an object's fields.
  using Description = std::pair<std::string_view, std::string_view>;

  void add_inputs(std::span<const Input> inputs);
  /// Writes the fields of `value`. If `apart` is one of them, it gets this form.
  void put_without(const auto& value, const Bytes* apart, BytesForm form = BytesForm::payload);
  void name(Description description);

  const raft::Raft* raft_;
  Payloads payloads_;
  Instant now_;
  Bytes address_;  ///< Of the block's last caller.
  const Bytes* apart_ = nullptr;
  BytesForm apart_form_ = BytesForm::payload;
  bool is_anchor_ = false;
  BytesForm pages_ = BytesForm::size_only;
  std::vector<Description> described_;
};

/// What a head says about the replica. The caller adds the times and the place in the run.
TraceHead head_of(const Replica& replica);
/// A digest of all saved fields and the current keys, even within a step. Never 0.
std::uint32_t state_digest(const Replica& replica);

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BLOCK_WRITER_H_
