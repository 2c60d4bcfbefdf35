#include "backup/restore.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "core/replica/stored/image_reader.h"
#include "core/replica/stored/state_rows.h"
#include "storage/identity.h"
#include "storage/marks.h"
#include "storage/progress_meter.h"
#include "storage/recovery.h"
#include "storage/wal.h"

namespace metastore::backup {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// Writes in the order of the revisions, because the engine appends faster than it inserts.
StorageStatus append_store(const OfflineState& state, RecordAppender& appender, port::Logger* sink) {
  const auto records = records_by_revision(state.store(), state.store().compact_revision());
  storage::ProgressMeter progress(sink, RecordAppender::work, records.size());
  std::string buffer;
  for (const auto& [revision, record] : records) {
    const BytesView message = TRY(state.message_of(record, buffer));
    TRY(appender.add(revision, record.tombstone(), message));
    progress.advance(1);
  }
  return Done{};
}

}  // namespace

StorageStatus check_storable(BytesView account_name) {
  if (account_name.size() <= auth::name_bytes_max) return Done{};
  return port::StorageError{"a user or role has a name of more than " + std::to_string(auth::name_bytes_max) + " bytes",
                            "replace it in etcd first"};
}

StorageStatus check_storable(const kv::Applier& state) {
  for (const auto& [name, user] : state.accounts().users()) {
    TRY(check_storable(name));
  }
  for (const auto& [name, role] : state.accounts().roles()) {
    TRY(check_storable(name));
  }
  return Done{};
}

StorageStatus write_checkpoint(const OfflineState& state, const Members& members, std::string_view cluster_version,
                               const raft::Mark& mark, port::Engines& engines, port::Logger* progress,
                               const FileChanges* changes) {
  const std::unique_ptr<port::Engine> engine = TRY(engines.open());
  RecordAppender records(*engine);
  StorageStatus appended =
      changes != nullptr ? changes->append_to(records, progress) : append_store(state, records, progress);
  if (appended) appended = records.flush();
  TRY(appended);
  RowWriter applied;
  put_applied(applied, mark);
  for (const Bytes& rows : {small_tables(*state.applier, members, cluster_version), applied.take()}) {
    TRY(engine->write({mark.index, rows}));
  }
  return Done{};
}

StorageStatus restore(const OfflineState& state, const RestoredMember& member, port::Files& files,
                      port::Engines& engines, port::Logger* progress, const FileChanges* changes) {
  TRY(check_storable(*state.applier));
  Members members;
  for (const Member& one : member.members) members.restore(one);
  // A member that starts empty with the same flags has one entry for each member. The mark lies behind these, so that
  // such a member gets the state instead of passing for up to date.
  raft::Mark mark{LogIndex(member.members.size() + 1), Term(1), {}};
  for (const auto& [id, one] : members.all()) mark.conf_state.voters.push_back(id);

  TRY(storage::make_member_directories(files));
  TRY(storage::write_identity(files, {member.data_id, Incarnation().next()}));
  TRY(write_checkpoint(state, members, "", mark, engines, progress, changes));
  TRY(member.asks_for_raise ? storage::mark(files, storage::raise_path) : Done{});

  raft::LogWrite first;
  first.hard_state = raft::HardState{mark.term, MemberId(), mark.index};
  first.mark = mark;
  return storage::Wal::create(files, std::string(storage::wal_directory), member.metadata, first);
}

}  // namespace metastore::backup
