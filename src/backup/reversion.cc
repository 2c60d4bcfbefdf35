#include "backup/reversion.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/database_survey.h"
#include "backup/etcd_entries.h"
#include "backup/etcd_members.h"
#include "backup/etcd_schema.h"
#include "backup/file_swap.h"
#include "backup/snapshot_writer.h"
#include "core/base/crc32c.h"
#include "core/base/encoder.h"
#include "storage/progress_meter.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::backup {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

StorageStatus apply_entry(StoppedMember& member, const raft::Entry& entry) {
  OfflineState& state = member.state;
  if (entry.type == raft::EntryType::normal) {
    // The entry's effect is final here, so a dispute does not matter.
    TRY(apply_undisputed(state, entry.data.view()));
  } else {
    state.members.apply_conf_change(entry);
  }
  state.applied = {entry.index, entry.term, conf_state_of(state.members)};
  return Done{};
}

std::string encode_reverted(const StoppedMember& member) {
  std::string body;
  Encoder out(body);
  out.tagged(member.metadata.member_id);
  out.tagged(member.metadata.cluster_id);
  out.tagged(member.identity.data_id);
  out.tagged(member.identity.incarnation);
  for (const auto& [id, other] : member.state.members.all()) {
    out.tagged(id);
    out.tagged(other.data_id);
    out.bytes(other.version);
  }
  return std::string(NumberKey(crc32c_extend(0, body)).view()) + body;
}

/// Writes etcd's directory member/snap under the name `directory`.
StorageStatus write_snap_directory(port::Files& files, const std::string& directory, const StoppedMember& member,
                                   std::string_view etcd_version, port::Logger* progress) {
  const OfflineState& state = member.state;
  const std::string version = std::string(etcd_version) + ".0";
  Buckets more;
  more[buckets::meta][etcd_keys::applied_term] = NumberKey(state.applied.term.value()).view();
  more[buckets::meta][etcd_keys::conf_state] = conf_state_json(state.applied.conf_state);
  if (etcd_version != "3.5") more[buckets::meta][etcd_keys::storage_version] = version;
  more[buckets::cluster][etcd_keys::cluster_version] = version;

  TRY(files.create_directory(directory));
  const auto database = TRY(files.open(storage::path_in(directory, "db"), port::OpenMode::create));
  TRY(write_database(state, more, *database, progress));
  TRY(database->sync());
  const StorageStatus status = storage::write_file(files, storage::path_in(directory, snap_file_name(state.applied)),
                                                   encode_snap_file(state.applied, state.members, version).view());
  return status ? files.sync_directory(directory) : status;
}

/// The entries are applied too, but only to find disputed ones.
StorageStatus translate_for_etcd(StoppedMember& member) {
  for (raft::Entry& entry : member.tail) {
    const auto dispute =
        TRY(entry.type == raft::EntryType::normal ? apply_undisputed(member.state, entry.data.view())
                                                  : std::optional<std::string>("it changes the members"));
    if (dispute) {
      return StorageError{
          "entry " + std::to_string(entry.index.value()) + " is not applied yet, and cannot be left to etcd (" +
              *dispute + ")",
          "Run this member until it has a leader, and stop it with SIGTERM. If the majority has "
          "gone back to etcd already, remove the member there and add it again on a new, empty directory",
          StorageError::Kind::too_early, '.'};
    }
    entry.data = to_etcd(entry);
  }
  return Done{};
}

/// etcd allocates the next segment of its log at its start. Source: etcd's server/storage/wal/file_pipeline.go.
StorageStatus check_room_for_etcd(port::Files& files) {
  constexpr std::uint64_t segment_bytes = 64'000'000;
  // bbolt grows its file in such steps.
  constexpr std::uint64_t growth_bytes = 16 << 20;
  for (const auto& [directory, bytes] :
       {std::pair(storage::wal_directory, segment_bytes + growth_bytes), {"member", growth_bytes}}) {
    const std::uint64_t free = TRY(files.free_bytes(directory));
    if (free >= bytes) continue;
    return StorageError{"etcd would lack " + mebibytes(bytes - free) + " of disk space for " + std::string(directory),
                        "make room, for example by moving away the files *.etcd-N that a conversion has kept"};
  }
  return Done{};
}

}  // namespace

StorageResult<StoppedMember> read_stopped_member(port::Files& files, port::Engines& engines, port::Logger* sink) {
  storage::Inspection inspected = TRY(storage::inspect(files, engines));
  auto& [identity, metadata, recovered, engine] = inspected;
  StoppedMember member{identity,
                       metadata,
                       recovered.log.hard_state,
                       {recovered.image ? *std::move(recovered.image) : Image(), std::move(engine)},
                       {}};
  OfflineState& state = member.state;
  member.hard_state.commit = std::max(member.hard_state.commit, state.applied.index);
  storage::ProgressMeter progress(sink, "applying the log", recovered.log.entries.size());
  for (raft::Entry& entry : recovered.log.entries) {
    progress.advance(1);
    if (entry.index <= state.applied.index) continue;
    if (entry.index > member.hard_state.commit) {
      member.tail.push_back(std::move(entry));
    } else
      TRY(apply_entry(member, entry));
  }
  if (state.empty())
    return StorageError{"the member has no entry of its cluster yet", {}, StorageError::Kind::too_early};
  return member;
}

StorageStatus apply_tail(StoppedMember& member) {
  for (const raft::Entry& entry : std::exchange(member.tail, {})) {
    TRY(apply_entry(member, entry));
  }
  return Done{};
}

bool can_revert_to(std::string_view etcd_version) {
  return etcd_version == "3.5" || etcd_version == "3.6" || etcd_version == "3.7";
}

StorageResult<std::string> revert(port::Files& files, StoppedMember member, std::string_view etcd_version,
                                  port::Logger* progress) {
  if (member.state.members.find(member.metadata.member_id) == nullptr) {
    return StorageError{
        "the member was removed from its cluster, or has not caught up with it yet", {}, StorageError::Kind::too_early};
  }
  FileSwap swap(files, "metastore");
  const std::string directory = swap.stage(snap_path);
  // An interrupted revert may have left files.
  StorageStatus status = storage::clear_directory(files, directory);
  if (status) status = write_snap_directory(files, directory, member, etcd_version, progress);
  if (status) status = swap.stage_file(reverted_path, encode_reverted(member));
  if (status) status = translate_for_etcd(member);
  if (status) status = swap.stage_log(member.metadata, member.state.applied, member.tail, member.hard_state);
  if (status) status = swap.put_log_aside();
  if (status) status = check_room_for_etcd(files);
  if (!status) return swap.abandon(status.error(), directory);
  for (const std::string_view path : {storage::identity_path, storage::engine_directory,
                                      storage::default_trace_directory, snap_path, reverted_path}) {
    swap.put_aside(path);
  }
  StorageResult<std::string> suffix = swap.commit();
  return suffix ? suffix : swap.abandon(suffix.error(), directory);
}

StorageResult<std::optional<RevertedMember>> read_reverted(port::Files& files, const storage::Metadata& metadata) {
  if (!files.exists(reverted_path)) return std::optional<RevertedMember>();
  const std::string bytes = TRY(storage::read_file(files, reverted_path));
  const BytesView crc = BytesView(bytes).substr(0, 8);
  const BytesView body = BytesView(bytes).substr(crc.size());
  Decoder in(body);
  const storage::Metadata written{in.tagged<MemberId>(), in.tagged<ClusterId>()};
  RevertedMember member{{in.tagged<DataId>(), in.tagged<Incarnation>()}, {}};
  while (in.ok() && !in.at_end()) {
    member.members.restore(
        {.id = in.tagged<MemberId>(), .data_id = in.tagged<DataId>(), .version = std::string(in.bytes())});
  }
  if (!in.ok() || decode_number(crc) != crc32c_extend(0, body)) {
    return StorageError{std::string(reverted_path) + " is damaged",
                        "etcd still opens the directory. Move that file away once no other member runs MetaStore"};
  }
  if (written != metadata) return std::optional<RevertedMember>();
  return std::optional(std::move(member));
}

}  // namespace metastore::backup
