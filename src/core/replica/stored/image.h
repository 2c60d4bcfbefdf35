// Rebuilds the replicated state from rows. At boot they come from the engine's checkpoint, later from a leader's
// snapshot. A row that no member could have written is refused with a sentence that names it; nothing is guessed.
// docs/internals/disk_format.md describes the rows, and state_rows.h writes them.
#ifndef METASTORE_CORE_REPLICA_STORED_IMAGE_H_
#define METASTORE_CORE_REPLICA_STORED_IMAGE_H_

#include <memory>
#include <string>

#include "core/base/result.h"
#include "core/kv/applier.h"
#include "core/raft/types.h"
#include "core/replica/stored/checkpoint.h"
#include "core/replica/stored/members.h"

namespace metastore {

/// The replicated state after one entry.
struct StoredState {
  /// Whether no entry has been applied.
  bool empty() const { return applied.index == LogIndex(); }

  /// The last entry whose changes the state includes, and the configuration there.
  raft::Mark applied = {};
  std::unique_ptr<kv::Applier> applier = {};
  Members members = {};
  std::string cluster_version = {};
};

struct RowError {
  enum class Kind : std::uint8_t {
    invalid,  ///< No version writes such a row.
    unknown,  ///< A newer version may have written it.
  };

  std::string cause;
  Kind kind = Kind::invalid;
};

class Image : public StoredState {
 public:
  enum class Source : std::uint8_t {
    checkpoint,  ///< Rows come by table number, and within a table by key. Records may be outlines.
    snapshot,    ///< Rows come in the order of ImageReader.
  };
  explicit Image(Source source = Source::checkpoint, const mvcc::Residence& residence = {});

  /// Adds the next row.
  [[nodiscard]] Status<RowError> take(Table table, BytesView key, BytesView value);
  /// Completes the state after the last row. The state may be used only after that.
  [[nodiscard]] Status<std::string> finish();
  /// The same in slices of about `keys` keys. Returns true once the state is complete.
  [[nodiscard]] Result<bool, std::string> finish_some(std::uint64_t keys);

  /// From the rows so far.
  Revision compacted() const { return compacted_; }

 private:
  [[nodiscard]] Status<RowError> take_state_row(BytesView key, BytesView value);
  [[nodiscard]] Status<RowError> take_record(BytesView key, BytesView value);
  [[nodiscard]] Status<RowError> take_lease(BytesView key, BytesView value);
  [[nodiscard]] Status<RowError> take_member(BytesView key, BytesView value);
  [[nodiscard]] Status<RowError> take_alarm(BytesView key, BytesView value);

  Source source_;
  Revision current_{1};
  Revision compacted_ = mvcc::never_compacted;
  std::unique_ptr<mvcc::Restoration> records_;
  std::string next_key_;  ///< finish_some() attaches keys to their leases from here on.
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_STORED_IMAGE_H_
