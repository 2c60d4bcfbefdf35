#include "backup/database_survey.h"

#include <algorithm>
#include <utility>

#include "backup/bolt_reader.h"
#include "backup/etcd_schema.h"
#include "backup/restore.h"
#include "core/base/memory.h"
#include "core/kv/auth_messages.h"
#include "core/kv/fields.h"
#include "core/mvcc/store.h"
#include "core/proto/field_numbers.h"
#include "storage/packed_size.h"
#include "storage/recovery.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// The memory of a lease, a user or a role.
constexpr std::uint64_t other_memory_bytes = 200;
/// What an outline has in place of its value: a hash and a size.
constexpr std::uint64_t outline_bytes = 12;

/// The figures of the rows so far. A copy reads the next slice of a bucket, so that a failed slice leaves no trace.
class SurveyTally final : public port::RowVisitor {
 public:
  explicit SurveyTally(const MachineLimits& machine)
      : small_value_bytes_(machine.limits.small_value_bytes), file_(machine.page_bytes) {}

  void begin_bucket(std::string_view bucket) {
    bucket_ = bucket;
    last_key_.clear();
  }
  StorageStatus read_slice(BoltReader& reader, std::uint64_t bytes) {
    bytes_left_ = bytes;
    first_key_ = last_key_ + '\0';
    return reader.read(bucket_, *this);
  }
  /// After a slice: whether the bucket has ended.
  bool wants_more() const override { return bytes_left_ > 0; }
  const DatabaseSurvey& survey() const { return survey_; }

 private:
  BytesView first_key() const override { return first_key_; }
  StorageStatus row(BytesView key, BytesView value) override {
    if (bucket_ == buckets::key) {
      add_record(value);
    } else {
      file_.add(value.size());
      survey_.kept_bytes += other_memory_bytes;
    }
    if (bucket_ == buckets::meta && key == etcd_keys::finished_compaction) {
      if (const std::optional<ChangeKey> change = decode_change(value)) compacted_ = change->revision.main;
    }
    if (bucket_ == buckets::auth && key == etcd_keys::auth_enabled) survey_.has_logins = value == "\1";
    if (bucket_ == buckets::members) survey_.has_peers = !last_key_.empty();
    if (bucket_ == buckets::cluster && key == etcd_keys::cluster_version) survey_.cluster_version = value;
    if (bucket_ == buckets::meta && key == etcd_keys::applied_index)
      survey_.applied = LogIndex(decode_number(value).value_or(0));
    survey_.checkpoint_bytes = file_.bytes();
    last_key_ = key;
    bytes_left_ -= std::min<std::uint64_t>(bytes_left_, key.size() + value.size());
    return bucket_ == buckets::users || bucket_ == buckets::roles ? check_storable(key) : Done{};
  }

  void add_record(BytesView message) {
    BytesView key;
    BytesView value;
    Revision changed;
    std::int64_t version = 0;
    LeaseId lease;
    // The conversion reports a row that is not valid.
    using F = proto::KeyValue;
    if (!kv::read_fields(message, kv::field(F::key, key), kv::field(F::mod_revision, changed),
                         kv::field(F::version, version), kv::field(F::value, value), kv::field(F::lease, lease)))
      value = {};
    const std::uint64_t outline = message.size() - value.size() + outline_bytes;
    value.size() > mvcc::small_value_bytes_max ? file_.add(outline, message.size()) : file_.add(1 + message.size());
    const bool is_large = value.size() > small_value_bytes_;
    survey_.kept_bytes += mvcc::resident_bytes(key.size(), message.size(), is_large, lease != LeaseId());
    const std::uint64_t deletion_bytes = mvcc::deletion_bytes(1, key.size());
    if (version == 0) {
      survey_.deletion_bytes = left_of(survey_.deletion_bytes, deletion_bytes);
    } else if (version == 1 || changed <= compacted_) {
      // This is the first record of a key.
      survey_.kept_bytes += mvcc::index_bytes_a_key;
      survey_.deletion_bytes += deletion_bytes;
    }
  }

  std::uint64_t small_value_bytes_;
  storage::PackedSize file_;
  DatabaseSurvey survey_;
  Revision compacted_;
  std::string_view bucket_;
  std::string first_key_;
  std::string last_key_;
  std::uint64_t bytes_left_ = 0;
};

/// etcd reuses pages after a commit. So a slice counts only if there was none meanwhile; otherwise a smaller one is
/// read.
StorageStatus add_slice(port::File& file, SurveyTally& tally) {
  constexpr std::uint64_t slice_bytes = 1 << 20;
  constexpr std::uint64_t attempts_max = 1'000;
  const std::string name(storage::etcd_database);
  StorageResult<BoltReader> reader = BoltReader::open(file, name, nullptr);
  for (std::uint64_t attempt = 1; attempt <= attempts_max; ++attempt) {
    SurveyTally next = tally;
    StorageStatus status = reader ? next.read_slice(reader.value(), slice_bytes / attempt / attempt) : reader.error();
    const StorageResult<BoltReader> before = std::exchange(reader, BoltReader::open(file, name, nullptr));
    if (!before || !reader || before.value().transaction() != reader.value().transaction()) continue;
    tally = std::move(next);
    return status;
  }
  return reader ? StorageError{name + " changes too fast to be read", "try again"} : reader.error();
}

}  // namespace

StorageResult<DatabaseSurvey> survey_database(port::Files& files, const MachineLimits& machine) {
  const auto file = TRY(files.open(storage::etcd_database, port::OpenMode::read));
  SurveyTally tally(machine);
  // The compaction must be known before the keys, and the applied index after them.
  for (const char* bucket : {buckets::meta, buckets::key, buckets::lease, buckets::auth, buckets::users, buckets::roles,
                             buckets::members, buckets::cluster, buckets::meta}) {
    tally.begin_bucket(bucket);
    do {
      TRY(add_slice(*file, tally));
    } while (!tally.wants_more());
  }
  return tally.survey();
}

std::string mebibytes(std::uint64_t bytes) {
  return std::to_string((bytes >> 20) + (bytes % (1 << 20) > 0 ? 1 : 0)) + " MiB";
}

StorageResult<std::string> check_disk(port::Files& files, const DatabaseSurvey& survey, const MachineLimits& machine,
                                      bool is_written) {
  const std::uint64_t log_bytes = machine.limits.wal_segment_bytes;
  const std::uint64_t growth_bytes = log_bytes / 2;
  const std::uint64_t file_bytes = survey.checkpoint_bytes + growth_bytes;
  if (const std::uint64_t largest = std::max(file_bytes, log_bytes); largest > machine.file_bytes_max) {
    return StorageError{"the member needs files of " + mebibytes(largest),
                        "raise the limit of a file's size (ulimit -f)"};
  }
  if (file_bytes > machine.limits.engine_file_bytes_max) {
    return StorageError{"the checkpoint needs " + mebibytes(file_bytes), "raise engine_file_bytes_max in --limits"};
  }
  // A member that waits for the majority misses writes. It then gets the leader's state, in a second file.
  const std::uint64_t copies = (is_written ? 0U : 1U) + (survey.has_peers ? 1U : 0U);
  const std::uint64_t data_bytes = copies * survey.checkpoint_bytes + growth_bytes;
  std::vector<std::pair<std::string_view, std::uint64_t>> needs = {{"member", data_bytes + log_bytes}};
  if (machine.has_log_disk) needs = {{"member", data_bytes}, {storage::wal_directory, log_bytes}};
  std::string figures;
  for (const auto& [directory, bytes] : needs) {
    const std::uint64_t free = TRY(files.free_bytes(directory));
    figures += (figures.empty() ? "the member needs " : "; its log needs ") + mebibytes(bytes) +
               " of disk space, and " + mebibytes(free) + " are free";
    if (free < bytes) return StorageError{figures, "make room, or compact and defragment etcd"};
  }
  return figures;
}

StorageResult<std::string> check_memory(const DatabaseSurvey& survey, const MachineLimits& machine,
                                        std::vector<std::string>& notes) {
  const std::uint64_t needed = memory_needed_for(survey.kept_bytes, survey.deletion_bytes);
  std::string figures = "the member needs about " + mebibytes(needed) + " of memory to take writes, and may use " +
                        mebibytes(machine.memory_bytes);
  // The conversion also lists the records, and where their values lie in etcd's file.
  const Limits limits{.memory_bytes_max = machine.memory_bytes};
  if (survey.kept_bytes + survey.kept_bytes / 4 > Memory(limits).loadable())
    return StorageError{figures, "give it more, or compact etcd"};
  if (needed > machine.memory_bytes) {
    notes.push_back("The member would be full after the swap, and raise NOSPACE. Give it more than " +
                    mebibytes(needed) + " of memory, or compact etcd.");
  }
  return figures;
}

}  // namespace metastore::backup
