#include "server/undo/sources_asio.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/etcd_database.h"
#include "backup/stored_values.h"

namespace metastore::server::undo {
namespace {

/// A page of a snapshot ends with the key that reaches this size.
constexpr std::size_t snapshot_page_bytes = 1 << 20;

Answer<Page> read_snapshot(const backup::Database& database, Revision revision, const KeySpan& span) {
  const mvcc::Store& store = database.state->store();
  const mvcc::KeyRange range{span.from, span.end};
  Page page{.keys = {}, .has_more = false, .count = store.count(range, revision)};
  std::size_t bytes = 0;
  std::string buffer;
  std::optional<std::string> error;
  store.range(range, revision, [&](mvcc::Record record) {
    page.has_more = bytes >= snapshot_page_bytes;
    if (page.has_more) return false;
    const auto message = backup::message_of(record, database.values.get(), buffer);
    if (!message) {
      error = message.error().message;
      return false;
    }
    // The message was parsed when the file was loaded, and its hash has just been checked.
    mvcc::RecordFields fields;
    ASSERT(mvcc::parse(message.value(), fields));
    page.keys.push_back({std::string(fields.key), std::string(fields.value), record.create_revision(),
                         record.mod_revision(), record.lease()});
    bytes += record.size();
    return true;
  });
  if (error) return *error;
  return page;
}

}  // namespace

Source history_source(Cluster& cluster, Revision revision) {
  return {"the store's history", revision,
          [&cluster, revision](const KeySpan& span) { return cluster.read(span, revision); }};
}

Answer<Source> snapshot_source(port::StorageResult<std::unique_ptr<port::File>> file, const std::string& path,
                               backup::HashCheck check, std::optional<Revision> revision, port::Logger& progress) {
  if (!file) return file.error().message;
  auto loaded = backup::load_snapshot(std::move(file).value(), path, check, 0, &progress);
  if (!loaded) return loaded.error().message;
  const auto database = std::make_shared<backup::Database>(std::move(loaded).value());
  const mvcc::Store& store = database->state->store();
  const Revision point = revision.value_or(store.current_revision());
  if (!store.check_readable(point)) {
    return path + " has the revisions " + std::to_string(std::max(store.compact_revision(), Revision(1)).value()) +
           " to " + std::to_string(store.current_revision().value()) + ", and not " + std::to_string(point.value());
  }
  return Source{path, point, [database, point](const KeySpan& span) { return read_snapshot(*database, point, span); }};
}

}  // namespace metastore::server::undo
