#include "core/replica/requests/trail.h"

#include <algorithm>

namespace metastore {

void Trail::on_applied(const raft::Entry& entry, std::optional<Waiting::Key> key, const kv::Applied& result,
                       const mvcc::Store& store, Revision before) {
  Command command{entry, key, std::nullopt, store.current_revision()};
  if (!result.reply.ok()) command.error = result.reply.error();
  store.history(std::max(before.next(), store.compact_revision()), [&command](mvcc::Record record) {
    command.changes.push_back({record.tombstone(), Bytes::copy_of(record.encoded())});
    return true;
  });
  applied.push_back(std::move(command));
}

}  // namespace metastore
