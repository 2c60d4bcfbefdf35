#include "recorder/logged_values.h"

#include "core/kv/command.h"

namespace metastore::recorder {
namespace {

using PutValues = std::multimap<BytesView, BytesView>;

void find_puts(const auto& request, PutValues& puts) {
  if (const auto* put = get_if<kv::PutRequest>(&request)) puts.emplace(put->key, put->value);
  const auto* txn = get_if<kv::TxnRequest>(&request);
  if (txn == nullptr) return;
  for (const auto* branch : {&txn->success, &txn->failure}) {
    for (const kv::Operation& operation : *branch) find_puts(operation.request, puts);
  }
}

}  // namespace

void LoggedValues::on_turn(const Replica& replica) {
  const mvcc::Store& store = replica.store();
  for (const Trail::Command& command : replica.trail().applied) add(command, store.values());
  if (store.freed_records() <= freed_records_ + (places_.size() + copies_.size()) / 8) return;
  freed_records_ = store.freed_records();
  const auto is_freed = [&store](const auto& one) { return !store.values().find(one.first); };
  absl::erase_if(places_, is_freed);
  std::erase_if(copies_, is_freed);
}

void LoggedValues::add(const Trail::Command& command, const mvcc::Values& values) {
  const raft::Entry& entry = command.entry;
  PutValues puts;
  std::int64_t sub = 0;
  for (const Trail::Change& change : command.changes) {
    const mvcc::RevisionPair revision{command.revision, sub++};
    mvcc::RecordFields fields;
    ASSERT(mvcc::parse(change.record.view(), fields));
    if (!values.is_large(fields.value)) continue;
    if (puts.empty()) find_puts(kv::decode_command(entry.data.view())->body, puts);
    const auto [begin, end] = puts.equal_range(fields.key);
    const auto put = std::ranges::find(begin, end, fields.value, &PutValues::value_type::second);
    if (put == end) {
      copies_[revision] = change.record;
    } else {
      places_[revision] = {entry.index, entry.term, static_cast<std::uint32_t>(put->second.data() - entry.data.data()),
                           static_cast<std::uint32_t>(fields.value.size())};
    }
  }
}

std::optional<Bytes> LoggedValues::message_of(mvcc::Record record, LogEntries& log) const {
  if (const auto copy = copies_.find(record.revision()); copy != copies_.end()) return copy->second;
  const auto found = places_.find(record.revision());
  if (found == places_.end()) return std::nullopt;
  const Place& place = found->second;
  const Result<Bytes, std::string> data = log.find(place.index, place.term);
  if (!data || place.offset > data.value().size()) return std::nullopt;
  return mvcc::encode({record.key(), record.create_revision(), record.revision(), record.version(),
                       data.value().view().substr(place.offset, place.size), record.lease()});
}

}  // namespace metastore::recorder
