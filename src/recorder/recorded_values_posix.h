// The large values of a trace, for a replay that leaves them on disk. It looks for each in the engine's files, the log
// and the bases. A value counts only if it has the record's hash.
#ifndef METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_
#define METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_

#include <map>
#include <vector>

#include "recorder/logged_values.h"
#include "recorder/trace_directory_posix.h"

namespace metastore::recorder {

class RecordedValues final : public port::RecordSource {
 public:
  /// For the replay from the anchor of the file `number`. `directory` and `log` must outlive it.
  RecordedValues(const TraceDirectory& directory, LogEntries& log, std::uint64_t number)
      : directory_(directory), log_(log), number_(number) {}
  /// The replica has stepped a turn of the file `number`. It must outlive the later fetches.
  void on_turn(const Replica& replica, std::uint64_t number);
  port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane) override;

 private:
  using Reads = std::multimap<mvcc::RevisionPair, port::RecordRead*>;
  /// Where the value of each row begins in a file of rows, by revision.
  using Offsets = std::vector<std::pair<mvcc::RevisionPair, std::uint64_t>>;

  void fetch_from_log(const Reads& reads);
  port::StorageStatus fetch_from_bases(Reads& reads);
  port::StorageStatus fetch_from_engine(const std::string& name, const Reads& reads);
  port::StorageStatus fetch_from_rows(const std::string& name, const Reads& reads);
  port::StorageResult<Offsets> offsets_in(const std::string& name) const;

  const TraceDirectory& directory_;
  LogEntries& log_;
  std::uint64_t number_;
  const Replica* replica_ = nullptr;
  LoggedValues logged_;
  std::map<std::string, Offsets> offsets_;
  std::string base_;  ///< The only one in offsets_.
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_
