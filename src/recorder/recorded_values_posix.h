// The large values of a trace, for a replay that leaves them on disk. It looks for each in all files of records,
// because a snapshot may have replaced the file that the anchor used. A row counts only if it has the record's hash.
#ifndef METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_
#define METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_

#include <map>
#include <vector>

#include "recorder/trace_directory_posix.h"

namespace metastore::recorder {

class RecordedValues final : public port::RecordSource {
 public:
  /// `directory` must outlive it.
  explicit RecordedValues(const TraceDirectory& directory) : directory_(directory) {}
  port::StorageStatus fetch(std::span<port::RecordRead> reads, Lane) override;

 private:
  using Reads = std::multimap<mvcc::RevisionPair, port::RecordRead*>;
  /// Where the value of each row begins in a file of rows, by revision.
  using Offsets = std::vector<std::pair<mvcc::RevisionPair, std::uint64_t>>;

  port::StorageStatus fetch_from_engine(const std::string& name, const Reads& reads);
  port::StorageStatus fetch_from_rows(const std::string& name, const Reads& reads);
  port::StorageResult<Offsets> offsets_in(const std::string& name) const;

  const TraceDirectory& directory_;
  std::map<std::string, Offsets> offsets_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_RECORDED_VALUES_POSIX_H_
