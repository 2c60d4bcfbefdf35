// Decodes what a BlockWriter wrote. An anchor becomes a replica again, together with the records of the engine.
#ifndef METASTORE_RECORDER_BLOCK_READER_H_
#define METASTORE_RECORDER_BLOCK_READER_H_

#include <memory>
#include <vector>

#include "core/host/port/engine.h"
#include "core/replica/replica.h"
#include "recorder/format.h"
#include "recorder/log_entries.h"

namespace metastore::recorder {

class Redaction;

struct Turn {
  std::vector<Input> inputs;
  bool is_finished = true;
  std::uint32_t digest = 0;  ///< Of its effects. If it is unfinished: of the state at the failure, or 0.
};

/// Appends the turns of the block, up to an error. `redaction` may be null, here and below.
Status<std::string> read_turns(const Block& block, LogEntries& log, Redaction* redaction, std::deque<Turn>& turns);

/// Whether a build that has none of the anchor's fields could skip them all.
bool can_skip(const Block& anchor, LogEntries& log);

/// The messages of these records. Missing values come from `disk`, unless the store keeps copies. Only then may `disk`
/// be null. None if it no longer has one of them.
port::StorageResult<std::optional<std::vector<Bytes>>> recall_messages(const mvcc::Values& values,
                                                                       std::span<const mvcc::Record> records,
                                                                       port::RecordSource* disk);

/// A trace does not have the messages of fetches. This recalls them for the replica that is about to step the turn.
/// Returns false if `disk` no longer has one of them.
port::StorageResult<bool> recall_values(const Replica& replica, Turn& turn, port::RecordSource* disk);

/// Passes the records of `store` to `visitor`, as an engine would.
port::StorageStatus visit_records(const mvcc::Store& store, port::RowVisitor& visitor);

/// Takes the rows of Table::records first. Those that are newer than the anchor or compacted there do not matter.
class AnchorLoader final : public port::RowVisitor {
 public:
  /// `anchor` and `log` must outlive it. With `disk`, the replica has only the values that the member had in memory.
  /// Without it, or if the trace is redacted, it keeps copies of the others.
  AnchorLoader(const TraceHead& head, const Block& anchor, LogEntries& log, Redaction* redaction = nullptr,
               port::RecordSource* disk = nullptr);
  port::StorageStatus row(BytesView key, BytesView value) override;
  bool wants_more() const override { return !has_all_; }
  bool wants_outlines() const override { return image_.applier->store().values().residence().has_disk; }
  /// How many of the anchor's rows it has taken.
  std::uint64_t rows() const { return rows_; }
  /// Whether the rows were those of the anchor. Call either this or load().
  bool finish_records();
  /// Errors: why the anchor cannot be used, as part of a sentence.
  Result<std::unique_ptr<Replica>, std::string> load();
  /// After load(): the anchor's fields that this build does not have, between commas.
  const std::string& skipped_fields() const { return skipped_fields_; }

 private:
  const TraceHead head_;
  const Block& anchor_;
  LogEntries& log_;
  Redaction* const redaction_;
  port::RecordSource* const disk_;
  Image image_;
  mvcc::Restoration records_;
  std::uint64_t rows_ = 0;
  bool has_all_ = false;
  std::string skipped_fields_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BLOCK_READER_H_
