#include "tools/undo/sources_asio.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/etcd_database.h"
#include "backup/offline_state.h"
#include "storage/posix/files_posix.h"
#include "tools/archive/archive_command_posix.h"

namespace metastore::tools::undo {
namespace {

/// A page of a snapshot or an archive ends with the key that reaches this size.
constexpr std::size_t offline_page_bytes = 1 << 20;

Answer<KeyState> state_of(mvcc::Record record, const backup::OfflineState& offline) {
  std::string buffer;
  const auto message = offline.message_of(record, buffer);
  if (!message) return message.error().message();
  // The message was parsed when the file was loaded, and its hash has just been checked.
  mvcc::RecordFields fields;
  ASSERT(mvcc::parse(message.value(), fields));
  return KeyState{std::string(fields.key), std::string(fields.value), record.create_revision(), record.mod_revision(),
                  record.lease()};
}

/// Continues `changes` with the store's revisions from `first` on.
Step add_changes(const backup::OfflineState& offline, Revision first, WallTime time, const Selection& selection,
                 Changes& changes) {
  const mvcc::Store& store = offline.store();
  changes.skip_to(first.previous());
  Step status = Done{};
  store.history(changes.end().next(), [&](mvcc::Record record) {
    if (!selection.contains(record.key())) return true;
    Event event{.revision = record.mod_revision(), .time = time};
    if (!record.tombstone()) {
      const Answer<KeyState> state = state_of(record, offline);
      if (!state) {
        status = state.error();
        return false;
      }
      event.kind = record.version() == 1 ? Event::Kind::creation : Event::Kind::update;
      event.mark = mark_of(state.value().value);
      event.has_lease = record.lease() != LeaseId();
    }
    changes.add(std::string(record.key()), event);
    return true;
  });
  changes.complete_to(store.current_revision());
  return status;
}

Answer<Page> read_page(const backup::OfflineState& offline, Revision revision, const KeySpan& span) {
  const mvcc::Store& store = offline.store();
  const mvcc::KeyRange range{span.from, span.end};
  Page page{.keys = {}, .has_more = false, .count = store.count(range, revision)};
  std::size_t bytes = 0;
  std::optional<std::string> error;
  store.range(range, revision, [&](mvcc::Record record) {
    page.has_more = bytes >= offline_page_bytes;
    if (page.has_more) return false;
    Answer<KeyState> state = state_of(record, offline);
    if (!state) {
      error = state.error();
      return false;
    }
    page.keys.push_back(std::move(state).value());
    bytes += record.size();
    return true;
  });
  if (error) return *error;
  return page;
}

KeySource offline_source(const std::string& name, Revision point, backup::OfflineState state) {
  const auto kept = std::make_shared<const backup::OfflineState>(std::move(state));
  const auto read = [kept](const KeySpan& span, Revision at) { return read_page(*kept, at, span); };
  const auto read_changes = [kept](const Selection& selection, Changes& changes) {
    return add_changes(*kept, kept->store().compact_revision().next(), {}, selection, changes);
  };
  return {name, point, read, read_changes, kept->members};
}

}  // namespace

KeySource history_source(Cluster& cluster, Revision revision) {
  return {"the store's history", revision,
          [&cluster](const KeySpan& span, Revision at) { return cluster.read(span, at); }};
}

Answer<KeySource> snapshot_source(const std::string& path, backup::HashCheck check, std::optional<Revision> revision,
                                  port::Logger& progress) {
  auto file = storage::PosixFiles::open_to_read(path);
  if (!file) return file.error().message();
  auto loaded = backup::load_snapshot(std::move(file).value(), path, check, 0, &progress);
  if (!loaded) return loaded.error().message();
  const mvcc::Store& store = loaded.value().state.store();
  const Revision point = revision.value_or(store.current_revision());
  if (!store.check_readable(point)) {
    return path + " has the revisions " + std::to_string(std::max(store.compact_revision(), Revision(1)).value()) +
           " to " + std::to_string(store.current_revision().value()) + ", and not " + std::to_string(point.value());
  }
  return offline_source(path, point, std::move(loaded.value().state));
}

Answer<KeySource> archive_source(const ArchiveCommand& command) {
  auto state = read_archived_state(command);
  if (!state) return state.error().message();
  const Revision point = state.value().store().current_revision();
  return offline_source("the archive", point, std::move(state).value());
}

Answer<std::size_t> read_archived_changes(ArchiveCommand command, const Selection& selection, Changes& changes) {
  command.from = {archive::Target::Kind::revision, changes.end().next().value()};
  Step status = Done{};
  const auto history = visit_archive(command, [&](const archive::Replay& replay, const archive::Entry& entry) {
    if (status) status = add_changes(replay.state(), entry.stamp.revision, entry.stamp.time, selection, changes);
  });
  if (!history) return history.error().message();
  TRY(status);
  return history.value();
}

}  // namespace metastore::tools::undo
