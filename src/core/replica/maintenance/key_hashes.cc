#include "core/replica/maintenance/key_hashes.h"

#include <algorithm>
#include <utility>

#include "core/replica/requests/responses.h"

namespace metastore {
namespace {

constexpr mvcc::Holder hash_holder{mvcc::Holder::Kind::key_hash};
/// As many as etcd keeps.
constexpr std::size_t hashes_kept = 10;

}  // namespace

void KeyHashes::begin(Instant now, const ClientRequest& client, const kv::HashKvRequest& request, Effects& effects) {
  const mvcc::Store& store = state_.store();
  const auto reply = [&](const mvcc::HashOfKeys& hash) {
    effects.replies.push_back({client.id, hash_kv_response(state_.header(), store.current_revision(), hash)});
  };
  if (request.revision < 0) return reply(mvcc::HashScan(store, Revision(request.revision)).result());
  const Revision revision = request.revision == 0 ? store.current_revision() : Revision(request.revision);
  if (const Status<> readable = store.check_readable(revision); !readable) {
    return effects.replies.push_back({client.id, readable.error()});
  }
  if (calls_.refuse_if_crowded(Waiting::For::read, client.id, effects)) return;
  const auto known = std::find_if(results_.begin(), results_.end(), [&](const mvcc::HashOfKeys& hash) {
    return hash.revision == Revision(request.revision) && hash.revision == store.compact_revision();
  });
  if (known != results_.end()) return reply(*known);
  pending_.push_back({.key = calls_.waiting.add(client.id, Waiting::For::read, now, client.deadline),
                      .scan = mvcc::HashScan(store, revision),
                      .current = store.current_revision()});
}

Instant KeyHashes::wake_at(Instant now) const {
  return pending_.empty() || calls_.scheduler.is_queued(cursor_) || state_.holds.is_waiting(hash_holder)
             ? Instant::never()
             : now;
}

void KeyHashes::run(Instant now) {
  // A large store takes longer than a request may wait.
  if (!pending_.empty()) pending_.front().key = calls_.waiting.prolong(pending_.front().key, now);
  if (wake_at(now) == now) calls_.scheduler.ask(cursor_, {Grant::Of::hash});
}

void KeyHashes::produce(Effects& effects) {
  state_.holds.release(hash_holder);
  while (!pending_.empty() && !calls_.waiting.contains(pending_.front().key)) pending_.pop_front();
  if (pending_.empty()) return;
  Pending& first = pending_.front();
  const mvcc::Store& store = state_.store();
  const Revision revision = first.scan.result().revision;
  if (const Status<> readable = store.check_readable(revision); !readable) {
    calls_.answer(first.key, readable.error(), effects);
    return pending_.pop_front();
  }
  // A compaction has removed records since the scan began, so it starts again with the remaining ones.
  if (store.compact_revision() != first.scan.result().compacted) first.scan = mvcc::HashScan(store, revision);
  // A slice is also a fetch, which must be worth its wait.
  const std::uint64_t bytes =
      std::max(state_.config.limits.range_bytes_a_step, store.values().has_missing() ? 4 * small_answer_bytes : 0);
  calls_.scheduler.charge(cursor_.connection, bytes);
  if (!first.scan.go_on(store, bytes)) {
    calls_.report_work(first.key, bytes);
    return state_.holds.hold(hash_holder, store.values(), first.scan.due());
  }
  results_.push_back(first.scan.result());
  if (results_.size() > hashes_kept) results_.pop_front();
  calls_.answer(first.key, hash_kv_response(state_.header(), first.current, results_.back()), effects);
  pending_.pop_front();
}

void KeyHashes::end_all(ErrorCode error, Effects& effects) {
  for (const Pending& pending : std::exchange(pending_, {})) calls_.answer(pending.key, error, effects);
}

}  // namespace metastore
