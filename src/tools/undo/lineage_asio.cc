#include "tools/undo/lineage_asio.h"

#include <algorithm>
#include <set>
#include <vector>

#include "core/base/text.h"

namespace metastore::tools::undo {
namespace {

/// The comparison reads so much of the selected spans, and so much of the whole store.
constexpr std::size_t sampled_keys_max = 2'000;
constexpr std::size_t sampled_bytes_max = 16 << 20;
/// Two clusters that one script has set up can have a few equal keys.
constexpr std::size_t convincing_keys_min = 100;
/// A restore or a forced start skips more, unless it follows another one closely. Then the source is doubted.
constexpr std::int64_t bump_revisions_min = 500'000'000;

/// What the keys of the store say of the source. Only keys that were created up to the source's revision count.
struct KeyEvidence {
  std::set<std::string> equal;  ///< In value and revisions.
  std::string conflicting;      ///< A key with a write that the source's history cannot contain.
  std::string differing;        ///< A key that the source may have changed or deleted after the store's backup.
  bool has_equal_counts = true;

  void add(const KeyState& stored, const KeyState* saved, Revision point) {
    if (stored.created > point) return;
    const bool is_same_key = saved != nullptr && saved->created == stored.created;
    if (stored.modified > point) {
      if (!is_same_key) differing = stored.key;
    } else if (saved == nullptr || saved->modified > stored.modified) {
      differing = stored.key;
    } else if (is_same_key && saved->modified == stored.modified && saved->value == stored.value) {
      equal.insert(stored.key);
    } else {
      conflicting = stored.key;
    }
  }
};

Step sample_keys(const KeySource& source, const KeySource& store, const std::vector<KeySpan>& spans,
                 KeyEvidence& evidence) {
  std::size_t keys = 0;
  std::size_t bytes = 0;
  for (const KeySpan& span : spans) {
    SpanReader saved(source, span);
    SpanReader stored(store, span);
    for (SpanReader* reader : {&saved, &stored}) {
      TRY(reader->seek(span.from));
    }
    evidence.has_equal_counts &= saved.count() == stored.count();
    while (const KeyState* const one = stored.current()) {
      TRY(saved.seek(one->key));
      evidence.add(*one, saved.at(one->key), source.revision);
      bytes += one->key.size() + one->value.size();
      if (++keys >= sampled_keys_max || bytes >= sampled_bytes_max) return Done{};
      TRY(stored.seek(one->key + '\0'));
    }
  }
  return Done{};
}

Answer<KeyEvidence> compare_keys(const KeySource& source, const Selection& selection, Revision revision,
                                 Cluster& cluster) {
  const KeySource store = history_source(cluster, revision);
  KeyEvidence evidence;
  TRY(sample_keys(source, store, selection.spans(), evidence));
  const KeySpan all = KeySpan::of_prefix("");
  const bool may_read = TRY(cluster.may_read(all));
  TRY(may_read ? sample_keys(source, store, {all}, evidence) : Done{});
  return evidence;
}

}  // namespace

Answer<HistoryDoubt> doubt_common_history(const KeySource& source, const Selection& selection, Revision now,
                                          Cluster& cluster) {
  if (source.revision > now) return HistoryDoubt{"The store has not reached the restore point."};
  // The oldest state has the most keys of the source's time, also those that were deleted since.
  const Revision oldest = TRY(cluster.oldest_readable(selection.spans().front().from, {source.revision, now}));
  Answer<KeyEvidence> compared = compare_keys(source, selection, oldest, cluster);
  const bool is_same_revision = compared && oldest == source.revision;
  // A compaction may have come meanwhile.
  if (!compared) compared = compare_keys(source, selection, Revision(), cluster);
  if (!compared) return compared.error();
  const KeyEvidence& keys = compared.value();

  // A store that was restored from an older backup lacks the last changes of the source.
  const bool is_bumped = oldest.value() - source.revision.value() >= bump_revisions_min;
  if (is_bumped && keys.conflicting.empty() && !keys.equal.empty()) return HistoryDoubt{};
  if (const std::string& key = keys.conflicting.empty() ? keys.differing : keys.conflicting; !key.empty())
    return HistoryDoubt{"The key " + to_notation(key) + " has another past in the store."};
  if (is_same_revision) return HistoryDoubt{keys.has_equal_counts ? "" : "The store had other keys at that revision."};
  if (keys.equal.size() >= convincing_keys_min) return HistoryDoubt{};
  const std::vector<MemberId> ids = TRY(cluster.member_ids());
  const auto is_in_source = [&](MemberId id) { return source.members.find(id) != nullptr; };
  return HistoryDoubt{std::ranges::any_of(ids, is_in_source) ? ""
                                                             : "They share no member, and too few unchanged keys."};
}

}  // namespace metastore::tools::undo
