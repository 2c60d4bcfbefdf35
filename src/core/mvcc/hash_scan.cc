#include "core/mvcc/hash_scan.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/mvcc/etcd_key.h"
#include "core/mvcc/holds.h"
#include "core/mvcc/key_range.h"

namespace metastore::mvcc {
namespace {

/// Looking at a key or hashing a record costs about as much as hashing this many bytes, in addition to its own.
constexpr std::uint64_t look_bytes = 256;

/// In etcd, the message of a tombstone contains only the key.
BytesView message_of(Record record) {
  const BytesView message = record.encoded();
  if (!record.tombstone()) return message;
  const BytesView key = record.key();
  return message.substr(0, static_cast<std::size_t>(key.data() + key.size() - message.data()));
}

}  // namespace

HashScan::HashScan(const Store& store, Revision revision)
    : result_{revision, store.compact_revision(), crc32c_extend(0, "key")},
      phase_(result_.compacted == never_compacted ? Phase::following : Phase::selecting),
      selected_at_(revision),
      bump_(store.bump_revision()),
      found_any_(bump_ != Revision()),
      next_key_(KeyRange::all().key),
      next_{result_.compacted.next()} {
  if (revision < Revision(0)) {
    phase_ = Phase::finished;
  } else {
    ASSERT(store.check_readable(revision).ok());
  }
}

bool HashScan::go_on(const Store& store, std::uint64_t bytes) {
  ASSERT(store.compact_revision() == result_.compacted);
  if (!due_.empty()) bytes = 0;
  while (bytes > 0 && phase_ != Phase::finished) {
    if (phase_ == Phase::selecting) {
      select(store, bytes);
    } else if (phase_ == Phase::merging) {
      merge(bytes);
    } else {
      follow(store, bytes);
    }
  }
  if (is_any_missing(due_)) return false;
  for (const Record record : due_) {
    hash_bump_before(record.mod_revision());
    const EtcdKey key(record.revision(), record.tombstone());
    result_.hash = crc32c_extend(crc32c_extend(result_.hash, key.view()), message_of(record));
  }
  due_.clear();
  if (phase_ == Phase::finished) hash_bump_before(result_.revision);
  return phase_ == Phase::finished;
}

void HashScan::hash_bump_before(Revision next) {
  if (bump_ == Revision() || bump_ > next) return;
  result_.hash = crc32c_extend(result_.hash, EtcdKey({std::exchange(bump_, Revision())}, false).view());
}

void HashScan::select(const Store& store, std::uint64_t& bytes) {
  const std::uint64_t given = bytes / look_bytes + 1;
  std::uint64_t keys = given;
  Run run;
  const auto rest = store.range_some({next_key_, KeyRange::all().end}, selected_at_, keys, [&](Record record) {
    found_any_ = true;
    if (record.mod_revision() <= result_.compacted) run.selected.push_back({record.revision(), record});
    return true;
  });
  bytes -= std::min(bytes, (given - keys) * look_bytes);
  // Each change has its own revision pair, so this is a total order.
  const auto precedes = [](const Selected& a, const Selected& b) { return a.revision < b.revision; };
  std::sort(run.selected.begin(), run.selected.end(), precedes);
  if (!run.selected.empty()) runs_.push_back(std::move(run));
  if (rest.has_value()) {
    next_key_ = *rest;
    return;
  }
  if (!found_any_ && selected_at_ != result_.compacted) {
    // If no key exists at the revision, etcd includes everything that the compaction has kept.
    selected_at_ = result_.compacted;
    next_key_ = KeyRange::all().key;
    return;
  }
  phase_ = Phase::merging;
}

void HashScan::merge(std::uint64_t& bytes) {
  const auto goes_later = [](const Run& a, const Run& b) { return b.front().revision < a.front().revision; };
  std::make_heap(runs_.begin(), runs_.end(), goes_later);
  while (!runs_.empty()) {
    if (bytes == 0) return;
    std::pop_heap(runs_.begin(), runs_.end(), goes_later);
    Run& run = runs_.back();
    add(run.front().record, bytes);
    if (++run.next == run.selected.size()) {
      runs_.pop_back();
    } else {
      std::push_heap(runs_.begin(), runs_.end(), goes_later);
    }
  }
  runs_ = {};
  phase_ = Phase::following;
}

void HashScan::follow(const Store& store, std::uint64_t& bytes) {
  bool is_finished = true;
  const auto visit = [&](Record record) {
    const RevisionPair revision = record.revision();
    if (revision.main > result_.revision) return false;
    if (bytes == 0) {
      next_ = revision;
      is_finished = false;
      return false;
    }
    add(record, bytes);
    return true;
  };
  store.history(next_.main, visit, next_.sub);
  if (is_finished) phase_ = Phase::finished;
}

void HashScan::add(Record record, std::uint64_t& bytes) {
  due_.push_back(record);
  bytes -=
      std::min<std::uint64_t>(bytes, look_bytes + (record.tombstone() ? message_of(record).size() : record.size()));
}

std::uint32_t hash_kv(const Store& store, Revision revision) {
  HashScan scan(store, revision);
  ASSERT(scan.go_on(store, std::numeric_limits<std::uint64_t>::max()));
  return scan.result().hash;
}

}  // namespace metastore::mvcc
