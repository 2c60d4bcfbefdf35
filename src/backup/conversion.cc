#include "backup/conversion.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backup/etcd_log.h"
#include "backup/etcd_members.h"
#include "backup/restore.h"
#include "backup/reversion.h"
#include "backup/snapshot_file.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/replica/stored/cluster_version.h"
#include "core/replica/stored/conf_change.h"
#include "storage/identity.h"
#include "storage/progress_meter.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr const char* start_etcd_once = "start etcd, write a key, and stop it with SIGTERM";

StorageError lacks_log() {
  return {"it has a database but no log",
          "if etcd ran with --wal-dir, give the same flag. If member/snap/db is a backup, make a new data directory "
          "from it with 'metastore snapshot restore'"};
}

/// What etcd would start from.
struct EtcdMember {
  OfflineState& state() { return database.state; }

  Database database;
  EtcdLog log;
  Members stored_members;  ///< Those in the database's file. The state has those from which etcd starts.
  LogIndex members_at;     ///< The entries after this one may change the members of the state.
  V2Keys v2_keys;
};

StorageResult<Database> load_file(port::Files& files, const std::string& path, port::Logger* progress) {
  auto file = TRY(files.open(path, port::OpenMode::read));
  return load_snapshot(std::move(file), path, HashCheck::skipped, 0, progress);
}

/// The newest valid file *.snap that the database includes. Without one, the members begin with the log.
StorageResult<SnapFile> newest_snap_file(port::Files& files, LogIndex applied) {
  const std::vector<std::string> names = TRY(files.list(snap_path));
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (!name->ends_with(".snap")) continue;
    const std::string bytes = TRY(storage::read_file(files, storage::path_in(snap_path, *name)));
    std::optional<SnapFile> file = decode_snap_file(bytes);
    if (file && file->index <= applied) return *std::move(file);
  }
  return SnapFile{};
}

/// Adds what etcd keeps outside its database.
StorageResult<EtcdMember> read_beside(port::Files& files, Database database) {
  StorageResult<SnapFile> snap = SnapFile{database.state.applied.index, database.state.members};
  if (database.state.cluster_version.empty() || is_newer("3.6.0", database.state.cluster_version)) {
    snap = newest_snap_file(files, database.state.applied.index);
    if (!snap) return snap.error();
  }
  EtcdLog log = TRY(read_etcd_log(files, storage::wal_directory, snap.value().index, database.state.applied.index));
  SnapFile& file = snap.value();
  for (const raft::Entry& entry : log.entries) {
    if (entry.index <= file.index || entry.type != raft::EntryType::normal) continue;
    if (const std::optional<V2Request> request = v2_request(entry.data.view())) file.v2_keys.apply(*request);
  }
  Members stored = std::exchange(database.state.members, std::move(file.members));
  return EtcdMember{std::move(database), std::move(log), std::move(stored), file.index, std::move(file.v2_keys)};
}

StorageResult<EtcdMember> read_member(port::Files& files, const std::string& path, port::Logger* progress) {
  Database loaded = TRY(load_file(files, path, progress));
  return read_beside(files, std::move(loaded));
}

StorageStatus check_v2_keys(const EtcdMember& etcd, const ConversionOptions& options, Conversion& conversion) {
  const std::optional<std::string> first = etcd.v2_keys.first();
  if (!first) return Done{};
  const std::string keys = "keys of the v2 API, such as " + url_encoded(*first);
  conversion.notes.push_back("The " + keys + ", are not converted.");
  if (options.discards_v2_keys) return Done{};
  return StorageError{"it has " + keys + ", and MetaStore serves only v3",
                      "move their clients to v3 first, then give --discard-v2-keys to accept the loss of these keys"};
}

StorageResult<DatabaseSurvey> check_machine(port::Files& files, const MachineLimits& machine, Conversion& conversion) {
  StorageResult<DatabaseSurvey> survey = survey_database(files, machine);
  if (!survey) return survey;
  conversion.has_logins = survey.value().has_logins;
  const std::string& version = survey.value().cluster_version;
  conversion.etcd_version = version.substr(0, version.rfind('.'));
  for (const auto& need :
       {check_disk(files, survey.value(), machine, false), check_memory(survey.value(), machine, conversion.notes)}) {
    if (!need) return need.error();
    conversion.needs.push_back(need.value());
  }
  return survey;
}

/// Also finds the term of the database's last entry, and drops a log that the database has overtaken.
StorageResult<EtcdMember> open_member(port::Files& files, port::Logger* progress) {
  StorageResult<EtcdMember> read = read_member(files, std::string(storage::etcd_database), progress);
  if (read && read.value().log.snapshot.index > read.value().database.state.applied.index) {
    // etcd was stopped before it gave a snapshot from the leader the name of its database.
    const std::string name = snap_file_name(read.value().log.snapshot);
    const std::string received = storage::path_in(snap_path, name.substr(name.find('-') + 1) + ".db");
    if (files.exists(received)) read = read_member(files, received, progress);
  }
  if (!read) return read;
  auto& [database, log, stored_members, members_at, v2_keys] = read.value();
  raft::Mark& applied = database.state.applied;
  const std::optional<Term> logged = log.term_at(applied.index);
  // A follower applies committed entries while it still writes them to its log.
  const bool is_overtaken =
      applied.index > log.end().index || (logged && applied.index > log.hard_state.commit && applied.term > *logged);
  if (!is_overtaken) {
    applied.term = logged.value_or(applied.term);
    if (!logged && applied.term == Term()) return lacks_entries(applied.index);
  } else if (log.hard_state.commit > applied.index) {
    return lacks_entries(applied.index);
  } else if (applied.term == Term()) {
    return StorageError{"etcd's database is ahead of its log", start_etcd_once};
  } else {
    log.entries.clear();
    database.state.members = stored_members;
    members_at = applied.index;
  }
  for (const LogIndex index : {applied.index, members_at}) {
    if (!log.continues(index)) return lacks_entries(index);
  }
  return read;
}

/// etcd logs a change of members before it judges it, and skips one that is not valid.
StorageStatus apply_change(EtcdMember& etcd, const raft::Entry& entry) {
  const std::string named = "entry " + std::to_string(entry.index.value());
  const std::optional<MembershipChange> change = decode_membership_change(entry.data.view());
  if (!change) return StorageError{named + " is not a valid change of members"};
  const std::optional<ErrorCode> objected = objection(etcd.state().members, *change, 1);
  bool is_valid = !objected;
  if (objected == ErrorCode::too_many_learners) {
    // The limit is a flag of etcd's, so only its database knows the verdict.
    const Members& known = etcd.stored_members;
    is_valid = known.find(change->member.id) != nullptr || known.removed().contains(change->member.id);
    if (!is_valid && entry.index > etcd.database.state.applied.index) {
      return StorageError{named + " adds a second learner, which etcd has not judged yet", start_etcd_once};
    }
  }
  if (is_valid) etcd.state().members.apply_conf_change(entry);
  return Done{};
}

/// The entry up to which the checkpoint reaches. It includes all changes of members: etcd counts one from its apply on
/// and MetaStore from its append on, which is the same only for a committed one.
StorageResult<LogIndex> checkpoint_index(const EtcdMember& etcd) {
  LogIndex index = etcd.database.state.applied.index;
  for (const raft::Entry& entry : etcd.log.entries) {
    if (entry.type == raft::EntryType::normal || entry.index <= index) continue;
    if (entry.index > etcd.log.hard_state.commit) {
      return StorageError{
          "entry " + std::to_string(entry.index.value()) + " changes the members, and etcd has not applied it",
          start_etcd_once};
    }
    index = entry.index;
  }
  if (index == LogIndex()) return StorageError{"the member has not joined its cluster yet", start_etcd_once};
  return index;
}

/// Marks the members that cannot come back with an empty directory.
void set_data_ids(Members& members, const Members& reverted, bool is_restored) {
  const Members former = members;
  for (auto [id, member] : former.all()) {
    const Member* known = reverted.find(id);
    if (known != nullptr && known->data_id.is_known()) {
      member.data_id = known->data_id;
      member.version = known->version;
    } else if (is_restored || !member.client_urls.empty()) {
      member.data_id = DataId::under_etcd();
      member.version = version_under_etcd;
    }
    members.restore(std::move(member));
  }
}

/// Such as "3.5". A cluster has the version 3.0 until all its members have told theirs.
std::string release_of(const Database& database) {
  for (const std::string& version : {database.state.cluster_version, database.storage_version}) {
    if (is_newer(version, "3.0.0")) return version.substr(0, version.rfind('.'));
  }
  return "";
}

/// Applies the entries up to `last`. Those that the database holds count only for the members.
StorageStatus advance(EtcdMember& etcd, LogIndex last, const EtcdSettings& settings) {
  OfflineState& state = etcd.state();
  for (const raft::Entry& entry : etcd.log.entries) {
    if (entry.index <= etcd.members_at || entry.index > last) continue;
    if (entry.type != raft::EntryType::normal) {
      TRY(apply_change(etcd, entry));
    } else
      TRY(apply_etcd_entry(state, entry, settings));
  }
  return Done{};
}

CommittedState committed_state(const kv::Applier& state, LogIndex index) {
  return {index, state.store().current_revision(), state.lessor().list()};
}

/// Translates the entries behind `first`. They are applied too, but only to find disputed ones.
StorageResult<std::vector<raft::Entry>> translate_tail(EtcdMember& etcd, LogIndex first, const EtcdSettings& settings,
                                                       CommittedState& committed, port::Logger* sink) {
  OfflineState& state = etcd.state();
  storage::ProgressMeter progress(sink, "translating the log", etcd.log.entries.size());
  std::vector<raft::Entry> tail;
  committed = committed_state(*state.applier, first);
  for (const raft::Entry& entry : etcd.log.entries) {
    progress.advance(1);
    if (entry.index <= first) continue;
    Bytes data = TRY(apply_etcd_entry(state, entry, settings));
    tail.push_back({entry.term, entry.index, entry.type, std::move(data)});
    if (entry.index == etcd.log.hard_state.commit) committed = committed_state(*state.applier, entry.index);
  }
  return tail;
}

struct Destination {
  port::Engines& engines;
  FileSwap& swap;
  DataId data_id;
};

/// Without a destination, it only checks.
StorageResult<Conversion> stage_member(port::Files& files, const std::optional<Destination>& to,
                                       const ConversionOptions& options, port::Logger* progress) {
  const EtcdSettings& settings = options.settings;
  Conversion conversion{.has_member = true};
  const DatabaseSurvey survey = TRY(check_machine(files, options.machine, conversion));
  EtcdMember etcd = TRY(open_member(files, progress));
  TRY(check_v2_keys(etcd, options, conversion));
  const Database& database = etcd.database;
  OfflineState& state = etcd.state();
  const LogIndex index = TRY(checkpoint_index(etcd));
  const std::optional<RevertedMember> reverted = TRY(read_reverted(files, etcd.log.metadata));
  // etcdutl removes the version. The other members of a restored cluster need the same data.
  const bool is_restored = state.cluster_version.empty() && state.store().current_revision() > Revision(1);

  TRY(advance(etcd, index, settings));
  TRY(check_storable(*state.applier));
  set_data_ids(state.members, reverted ? reverted->members : Members(), is_restored);
  state.members.restore_provisional();
  const Term term = index == state.applied.index ? state.applied.term : *etcd.log.term_at(index);
  const raft::Mark mark{index, term, conf_state_of(state.members)};
  if (mark.conf_state.voters.empty()) return StorageError{"etcd's files name no member", start_etcd_once};
  TRY(!to ? Done{} : write_checkpoint(state, state.members, state.cluster_version, mark, to->engines, progress));
  conversion.revision = state.store().current_revision();

  CommittedState committed;
  const std::vector<raft::Entry> tail = TRY(translate_tail(etcd, mark.index, settings, committed, progress));
  conversion.etcd_version = release_of(database);
  conversion.checkpoint = mark.index;
  conversion.entries = tail.size();
  conversion.notes.append_range(database.notes);
  conversion.metadata = etcd.log.metadata;
  for (const auto& [id, member] : state.members.all()) conversion.members.push_back(member);
  // etcdctl 3.4 keeps the version in a restore. A member publishes its client URLs before it serves.
  const Member* self = state.members.find(etcd.log.metadata.member_id);
  if (!is_restored && self != nullptr && !self->client_urls.empty()) {
    committed.state = std::move(state);
    conversion.committed = std::move(committed);
  }
  if (!to) return conversion;

  raft::HardState hard_state = etcd.log.hard_state;
  hard_state.commit = std::max(hard_state.commit, mark.index);
  // etcd writes the hard state behind the entries, and sends no vote of a term before that is durable.
  const Term last_term = tail.empty() ? term : tail.back().term;
  if (hard_state.term < last_term) hard_state = {last_term, MemberId(), hard_state.commit};
  storage::Identity identity = reverted ? reverted->identity : storage::Identity{to->data_id, {}};
  identity.incarnation = identity.incarnation.converted();

  FileSwap& swap = to->swap;
  StorageStatus staged = swap.stage_log(etcd.log.metadata, mark, tail, hard_state);
  if (staged) staged = swap.stage_guard(conversion.etcd_version);
  if (staged) staged = swap.stage_file(storage::identity_path, storage::encode_identity(identity));
  if (!staged) return staged.error();
  // The first check had only an estimate.
  TRY(check_disk(files, survey, options.machine, true));
  return conversion;
}

/// etcd makes its database before it asks the other members, so a failed first start leaves an empty one.
StorageStatus check_never_begun(port::Files& files, bool may_know_members = false) {
  if (!files.exists(storage::etcd_database)) return Done{};
  const auto file = TRY(files.open(storage::etcd_database, port::OpenMode::read));
  auto reader = TRY(BoltReader::open(*file, std::string(storage::etcd_database), nullptr));
  const Database database = TRY(load_database(std::move(reader), 0, {.has_disk = true}));
  const OfflineState& found = database.state;
  const bool has_keys = found.store().current_revision() > Revision(1);
  if (found.empty() && !has_keys && found.members.all().empty()) return Done{};
  if (may_know_members && !has_keys && found.applied.index == LogIndex()) return Done{};
  return lacks_log();
}

/// An etcd that was added to a cluster of ours gets no further. It has promised nothing, so it can begin anew.
bool has_never_joined(port::Files& files) { return has_empty_log(files) && check_never_begun(files, true).ok(); }

}  // namespace

bool belongs_to_etcd(port::Files& files) { return has_snap_directory(files) && !files.exists(storage::identity_path); }

StorageResult<Conversion> convert(port::Files& files, port::Engines& engines, DataId data_id,
                                  const ConversionOptions& options, port::Logger* progress) {
  FileSwap swap(files, "etcd");
  Conversion staged = TRY(stage_conversion(files, engines, swap, data_id, options, progress));
  return commit_conversion(swap, std::move(staged));
}

StorageResult<Conversion> stage_conversion(port::Files& files, port::Engines& engines, FileSwap& swap, DataId data_id,
                                           const ConversionOptions& options, port::Logger* progress) {
  const bool has_log = TRY(storage::holds_member(files));
  // An interrupted conversion may have left a checkpoint.
  TRY(storage::clear_directory(files, storage::engine_directory));
  StorageResult<Conversion> conversion = Conversion{};
  if (has_log) {
    TRY(swap.put_log_aside());
    if (!has_never_joined(files))
      conversion = stage_member(files, Destination{engines, swap, data_id}, options, progress);
  } else
    TRY(check_never_begun(files));
  if (!conversion) return abandon_conversion(swap, conversion.error());
  return conversion;
}

StorageResult<Conversion> commit_conversion(FileSwap& swap, Conversion staged) {
  staged.committed.reset();
  swap.put_aside(snap_path);
  swap.put_aside(reverted_path);
  StorageResult<std::string> suffix = swap.commit();
  if (!suffix) return abandon_conversion(swap, suffix.error());
  staged.kept_suffix = std::move(suffix).value();
  return staged;
}

StorageError abandon_conversion(FileSwap& swap, const StorageError& reason) {
  return swap.abandon(reason, storage::engine_directory);
}

StorageResult<Conversion> try_conversion(port::Files& files, const ConversionOptions& options, bool is_etcd_running) {
  const bool has_log = TRY(storage::holds_member(files));
  if (!has_log) {
    TRY(is_etcd_running ? lacks_log() : check_never_begun(files));
    return Conversion{};
  }
  if (!is_etcd_running && has_never_joined(files)) return Conversion{};
  if (!is_etcd_running) return stage_member(files, std::nullopt, options, nullptr);
  Conversion conversion{.has_member = true, .is_etcd_running = true};
  const DatabaseSurvey survey = TRY(check_machine(files, options.machine, conversion));
  const auto read = [&] {
    Database surveyed;
    surveyed.state.applied.index = survey.applied;
    surveyed.state.cluster_version = survey.cluster_version;
    return read_beside(files, std::move(surveyed));
  };
  // A log that is being written can look damaged for a moment, and etcd removes old files.
  constexpr int attempts_max = 10;
  StorageResult<EtcdMember> etcd = read();
  for (int attempt = 1; !etcd && attempt < attempts_max; ++attempt) etcd = read();
  if (!etcd) return etcd.error();
  TRY(check_v2_keys(etcd.value(), options, conversion));
  TRY(read_reverted(files, etcd.value().log.metadata));
  conversion.metadata = etcd.value().log.metadata;
  return conversion;
}

StorageStatus check_log_is_ours(port::Files& files) {
  if (!has_snap_directory(files)) return Done{};
  const bool has_log = TRY(storage::holds_member(files));
  // Recovery explains a missing log.
  if (!has_log) return Done{};
  const StorageResult<EtcdLog> log = read_etcd_log(files, storage::wal_directory, LogIndex(), LogIndex());
  if (!log) return log.error().prefixed("etcd was started on this data directory, and ");
  const std::vector<raft::Entry>& entries = log.value().entries;
  const auto first = std::ranges::find_if(entries, is_written_by_etcd);
  if (first == entries.end()) return Done{};
  return StorageError{"etcd was started on this data directory, and has appended the entries " +
                          std::to_string(first->index.value()) + " to " + std::to_string(entries.back().index.value()) +
                          " to its log",
                      "nothing was changed. If other members have a quorum, remove this one from the "
                      "cluster and add it again on a new, empty directory. A lone member can go on with what etcd has "
                      "served, which may lack earlier writes: keep a copy of the directory, and remove " +
                          std::string(storage::identity_path)};
}

}  // namespace metastore::backup
