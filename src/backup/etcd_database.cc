#include "backup/etcd_database.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "backup/etcd_schema.h"
#include "core/base/assert.h"
#include "core/base/memory.h"
#include "core/kv/auth_messages.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/conf_change.h"
#include "core/replica/stored/raise.h"
#include "storage/each_row.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

/// Each take_ function gets the rows of one bucket, and returns whether the row is valid.
class Loader {
 public:
  /// Without `values`, it only surveys the changes.
  Loader(Database& database, const BoltReader& reader, FileValues* values)
      : database_(database),
        reader_(reader),
        values_(values),
        state_(*database.state.applier),
        records_(state_.store()) {}

  bool take_meta(BytesView key, BytesView value) {
    if (key == etcd_keys::applied_index) {
      const std::optional<std::uint64_t> index = decode_number(value);
      database_.state.applied.index = LogIndex(index.value_or(0));
      return index.has_value() && *index <= std::uint64_t{revision_max};
    }
    if (key == etcd_keys::applied_term) database_.state.applied.term = Term(decode_number(value).value_or(0));
    if (key == etcd_keys::storage_version) database_.storage_version = value;
    if (key != etcd_keys::scheduled_compaction && key != etcd_keys::finished_compaction) return true;
    const std::optional<ChangeKey> change = decode_change(value);
    if (change) changes_ = ChangeDecoder(std::max(changes_.compacted(), change->revision.main));
    return change.has_value();
  }

  /// Requires: the buckets meta and lease were read.
  void begin_changes(bool compacts_all) {
    if (values_ == nullptr)
      database_.changes = std::make_unique<FileChanges>(reader_, changes_.compacted(), compacts_all);
  }
  bool take_change(BytesView key, BytesView value) {
    const std::optional<ChangeDecoder::Change> change = changes_.take(key, value);
    if (!change) return false;
    const mvcc::RecordFields& fields = change->fields;
    if (change->message.empty()) {
      // Of several bumps, etcd hashes only the last.
      state_.store().restore_bump(fields.mod.main);
    } else if (values_ != nullptr) {
      if (state_.store().values().is_large(fields.value)) values_->add(fields.mod, reader_.value_offset());
      return records_.add(fields.mod, fields.tombstone, change->message);
    } else {
      if (const auto replaced = database_.changes->survey(*change)) orphans_.erase(*replaced);
      if (fields.lease != LeaseId() && !state_.lessor().exists(fields.lease)) orphans_[fields.mod] = fields.lease;
    }
    return true;
  }

  bool take_lease(BytesView key, BytesView value) {
    LeaseId id;
    std::int64_t ttl = 0;
    std::int64_t remaining = 0;
    if (!kv::read_fields(value, kv::field(proto::Lease::ID, id), kv::field(proto::Lease::TTL, ttl),
                         kv::field(proto::Lease::RemainingTTL, remaining)))
      return false;
    if (id == LeaseId() || decode_number(key) != kv::to_varint(id)) return false;
    if (std::min(ttl, remaining) < 0 || std::max(ttl, remaining) > lease::ttl_seconds_max) return false;
    return state_.lessor().restore(id, ttl, remaining);
  }

  bool take_alarm(BytesView key, BytesView) {
    MemberId member;
    std::uint64_t type = 0;
    if (!kv::read_fields(key, kv::field(proto::AlarmMember::memberID, member),
                         kv::field(proto::AlarmMember::alarm, type)))
      return false;
    // etcd stores alarms of any type, but only the known ones have an effect.
    if (kv::is_known_alarm(type)) state_.alarms().raise({static_cast<kv::AlarmType>(type), member});
    return true;
  }

  bool take_auth(BytesView key, BytesView value) {
    if (key == etcd_keys::auth_enabled) {
      is_auth_enabled_ = value == "\1";
      return is_auth_enabled_ || value == BytesView("\0", 1);
    }
    const std::optional<std::uint64_t> number = decode_number(value);
    auth_revision_ = number.value_or(0);
    return key == etcd_keys::auth_revision && number.has_value() && *number <= std::uint64_t{revision_max};
  }
  bool take_user(BytesView name, BytesView value) { return take_account(name, kv::decode_user(value)); }
  bool take_role(BytesView name, BytesView value) { return take_account(name, kv::decode_role(value)); }

  bool take_cluster(BytesView key, BytesView value) {
    if (key == etcd_keys::cluster_version) database_.state.cluster_version = value;
    return true;
  }
  bool take_member(BytesView, BytesView value) {
    Member member;
    if (!read_etcd_json(value, member) || member.id == MemberId()) return false;
    database_.state.members.restore(std::move(member));
    return true;
  }
  bool take_removed(BytesView key, BytesView) {
    const std::optional<MemberId> id = decode_member_key(key);
    if (id && database_.state.members.find(*id) == nullptr) database_.state.members.restore_removed(*id);
    return id.has_value();
  }

  Revision revision() const { return changes_.revision(); }

  void finish(std::int64_t bump) {
    const Revision current(revision().value() + bump);
    ASSERT(records_.finish(current, bump > 0 ? current : changes_.compacted()));
    auth::Accounts& accounts = state_.accounts();
    // Revision 1 means that there never were any accounts.
    const bool has_accounts = is_auth_enabled_ || !accounts.users().empty() || !accounts.roles().empty();
    accounts.restore(is_auth_enabled_, std::max<std::uint64_t>(auth_revision_, has_accounts ? 2 : 1));
    std::uint64_t missing = 0;
    // etcd keeps a key whose lease is missing, and never deletes it.
    const auto keep = [&](LeaseId id) { missing += state_.lessor().restore(id, lease::ttl_seconds_max, 0) ? 1 : 0; };
    for (const auto& [at, id] : orphans_) keep(id);
    state_.store().range(mvcc::KeyRange::all(), current, [&](mvcc::Record record) {
      if (record.lease() == LeaseId()) return true;
      keep(record.lease());
      state_.lessor().attach(record.lease(), record.key());
      return true;
    });
    if (missing == 0) return;
    database_.notes.push_back("Keys name leases that the database lacks. These leases (" + std::to_string(missing) +
                              ") now exist with the longest time to live; revoke them to delete their keys.");
  }

 private:
  bool take_account(BytesView name, auto account) {
    if (!account.has_value()) return false;
    state_.accounts().restore(name, *std::move(account));
    return true;
  }

  Database& database_;
  const BoltReader& reader_;
  FileValues* const values_;
  kv::Applier& state_;
  mvcc::Restoration records_;
  ChangeDecoder changes_{mvcc::never_compacted};
  std::map<mvcc::RevisionPair, LeaseId> orphans_;  ///< In a survey: the current values whose leases are missing.
  bool is_auth_enabled_ = false;
  std::uint64_t auth_revision_ = 0;
};

struct BucketLoader {
  const char* name;
  bool (Loader::*take)(BytesView key, BytesView value);
};

StorageResult<Database> read_database(BoltReader reader, std::optional<std::uint64_t> bump,
                                      const mvcc::Residence& residence, std::unique_ptr<FileValues> values) {
  Database database{.state = {{.applier = std::make_unique<kv::Applier>(residence)}}};
  Loader loader(database, reader, values.get());
  const BucketLoader all[] = {
      {buckets::meta, &Loader::take_meta},      {buckets::lease, &Loader::take_lease},
      {buckets::key, &Loader::take_change},     {buckets::alarm, &Loader::take_alarm},
      {buckets::auth, &Loader::take_auth},      {buckets::users, &Loader::take_user},
      {buckets::roles, &Loader::take_role},     {buckets::cluster, &Loader::take_cluster},
      {buckets::members, &Loader::take_member}, {buckets::members_removed, &Loader::take_removed},
  };
  for (const BucketLoader& bucket : all) {
    if (bucket.take == &Loader::take_change) loader.begin_changes(bump != 0U);
    std::uint64_t rows = 0;
    storage::EachRow take([&](BytesView key, BytesView value) -> StorageStatus {
      ++rows;
      if ((loader.*bucket.take)(key, value)) return Done{};
      return reader.damaged("row " + std::to_string(rows) + " of the bucket '" + bucket.name +
                            "' is missing or not valid");
    });
    if (const StorageStatus status = reader.read(bucket.name, take); !status) return reader.conclude(status).error();
  }
  TRY(reader.conclude(Done{}));
  database.bump = bump.value_or(offline_bump(loader.revision()));
  if (const std::uint64_t most = bump_max(loader.revision()); database.bump > most)
    return StorageError{"--bump-revision can be at most " + std::to_string(most)};
  loader.finish(static_cast<std::int64_t>(database.bump));
  database.state.values = std::move(values);
  return database;
}

StorageResult<Database> read_snapshot(std::unique_ptr<port::File> file, const std::string& name, HashCheck check,
                                      port::Logger* progress, const auto& read) {
  BoltReader reader = TRY(open_snapshot(*file, name, check, progress));
  StorageResult<Database> database = read(std::move(reader));
  if (database) database.value().state.file = std::move(file);
  return database;
}

}  // namespace

StorageResult<Database> load_database(BoltReader reader, std::uint64_t bump, const mvcc::Residence& residence) {
  auto values = std::make_unique<FileValues>(reader.file(), reader.name());
  return read_database(std::move(reader), bump, residence, std::move(values));
}

StorageResult<Database> survey_snapshot(std::unique_ptr<port::File> file, const std::string& name, HashCheck check,
                                        std::optional<std::uint64_t> bump, port::Logger* progress) {
  return read_snapshot(std::move(file), name, check, progress,
                       [&](BoltReader reader) { return read_database(std::move(reader), bump, {}, nullptr); });
}

StorageResult<Database> load_snapshot(std::unique_ptr<port::File> file, const std::string& name, HashCheck check,
                                      std::uint64_t bump, port::Logger* progress) {
  return read_snapshot(std::move(file), name, check, progress, [&](BoltReader reader) {
    return load_database(std::move(reader), bump, {.small_value_bytes = scarce_small_value_bytes, .has_disk = true});
  });
}

}  // namespace metastore::backup
