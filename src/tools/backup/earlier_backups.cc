#include "tools/backup/earlier_backups.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "backup/etcd_schema.h"
#include "backup/snapshot_file.h"
#include "core/base/crc32c.h"
#include "core/base/integer.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "storage/each_row.h"

namespace metastore::tools {
namespace {

/// So many of the oldest puts of a file are looked up in the earlier one.
constexpr std::size_t compared_puts_max = 1'000;
constexpr std::size_t former_files_max = 4;

/// A revision, and the checksum of what it has written.
using WriteMark = std::pair<Revision, std::uint32_t>;

struct SnapshotOutline {
  std::set<std::string> members;  ///< With the removed ones.
  Revision revision{1};
  std::uint64_t index = 0;  ///< Of the last applied entry.
  bool has_puts = false;
};

/// Calls `visit(put, creation)` for each put, the oldest first. `creation` stands for the put that has created its key.
template <typename Visit>
port::StorageResult<SnapshotOutline> outline_snapshot(port::Files& files, const std::string& name, Visit visit) {
  namespace buckets = backup::buckets;
  const auto file = TRY(files.open(name, port::OpenMode::read));
  auto reader = TRY(backup::open_snapshot(*file, name, backup::HashCheck::skipped, nullptr));
  SnapshotOutline outline;
  for (const BytesView bucket : {buckets::members, buckets::members_removed, buckets::meta, buckets::key}) {
    storage::EachRow take([&](BytesView key, BytesView value) -> port::StorageStatus {
      if (bucket == buckets::members || bucket == buckets::members_removed) outline.members.emplace(key);
      if (key == backup::etcd_keys::applied_index) outline.index = decode_number(value).value_or(0);
      const auto change = backup::decode_change(key == backup::etcd_keys::scheduled_compaction ? value : key);
      if (change) outline.revision = std::max(outline.revision, change->revision.main);
      // A bump leaves an empty row.
      if (bucket != buckets::key || !change || change->is_tombstone || value.empty()) return Done{};
      BytesView written;
      Revision created;
      if (!kv::read_fields(value, kv::field(proto::KeyValue::key, written),
                           kv::field(proto::KeyValue::create_revision, created)))
        return reader.damaged("a change is not valid");
      outline.has_puts = true;
      visit(WriteMark(change->revision.main, crc32c_extend(0, value)), WriteMark(created, crc32c_extend(0, written)));
      return Done{};
    });
    TRY(reader.read(bucket, take));
  }
  return outline;
}

/// A file that cannot be opened may be one.
bool may_be_snapshot(port::Files& files, const std::string& name) {
  if (!files.exists(name)) return false;
  const auto file = files.open(name, port::OpenMode::read);
  return !file || backup::open_snapshot(*file.value(), name, backup::HashCheck::skipped, nullptr).ok();
}

/// A file that cannot be read has no keys.
backup::SnapshotStatus status_of_former(port::Files& files, const std::string& name) {
  const auto file = files.open(name, port::OpenMode::read);
  auto reader = file ? backup::open_snapshot(*file.value(), name, backup::HashCheck::skipped, nullptr) : file.error();
  auto status = reader ? backup::status_of(std::move(reader).value()) : reader.error();
  return status ? std::move(status).value() : backup::SnapshotStatus();
}

/// Leaves the newest of the `formers`, which begin with the oldest, and the one with the most keys. Files with the
/// alarm CORRUPT go first, so that they do not displace the last good one. Returns the names of the removed files.
port::StorageResult<std::string> prune_formers(port::Files& files, const std::vector<std::string>& formers) {
  if (formers.size() <= former_files_max) return std::string();
  struct Former {
    std::string name;
    std::uint64_t keys = 0;
    bool has_corrupt_alarm = false;
  };
  std::vector<Former> spare;
  for (const std::string& name : formers) {
    const backup::SnapshotStatus status = status_of_former(files, name);
    spare.push_back({name, status.keys, status.has_corrupt_alarm});
  }
  const auto fullest = std::ranges::max_element(spare, {}, &Former::keys);
  if (fullest->name != formers.back()) spare.pop_back();
  spare.erase(fullest);
  std::vector<std::string> removed;
  while (formers.size() - removed.size() > former_files_max) {
    const auto doubtful = std::ranges::find(spare, true, &Former::has_corrupt_alarm);
    const auto next = doubtful != spare.end() ? doubtful : spare.begin();
    TRY(files.remove(next->name));
    removed.push_back(next->name);
    spare.erase(next);
  }
  return joined(removed);
}

}  // namespace

port::StorageStatus rename_durably(port::Files& files, const std::string& from, const std::string& to) {
  const port::StorageStatus status = files.rename(from, to);
  return status ? files.sync_directory("") : status;
}

port::StorageResult<bool> continues(port::Files& files, const std::string& later, const std::string& earlier) {
  std::set<WriteMark> unmatched;
  std::size_t puts = 0;
  const auto read_later = TRY(outline_snapshot(files, later, [&](const WriteMark& put, const WriteMark& creation) {
    if (++puts <= compared_puts_max) unmatched.insert({put, creation});
  }));
  const auto read_earlier = outline_snapshot(files, earlier, [&](const WriteMark& put, const WriteMark& creation) {
    unmatched.erase(put);
    unmatched.erase(creation);
  });
  if (!read_earlier) return read_earlier.error();
  const SnapshotOutline& now = read_later;
  const SnapshotOutline& then = read_earlier.value();
  if (now.revision < then.revision || (then.has_puts && !now.has_puts)) return false;
  // A snapshot has no cluster id, and an emptied cluster may have its former id. But a cluster remembers each member
  // that it has had, and gains no change below a revision that it has reached.
  if (!std::ranges::includes(now.members, then.members)) return false;
  if (!unmatched.empty() && unmatched.begin()->first <= then.revision) return false;
  // Each revision takes an entry, except in the bump of a restore or of a forced start.
  const auto revisions = static_cast<std::uint64_t>(now.revision.value() - then.revision.value());
  return revisions == 0 || now.index >= then.index + revisions;
}

port::StorageResult<std::string> replace_backup(port::Files& files, const std::string& unfinished,
                                                const std::string& name, bool is_doubtful) {
  const bool is_present = may_be_snapshot(files, name);
  const port::StorageResult<bool> is_continued =
      is_present && !is_doubtful ? continues(files, unfinished, name) : false;
  if (!is_present || (is_continued && is_continued.value())) {
    TRY(rename_durably(files, unfinished, name));
    return std::string();
  }
  const auto names = TRY(files.list(""));
  const std::string prefix = name + ".former-";
  std::map<std::uint64_t, std::string> by_number;
  for (const std::string& one : names) {
    const auto number = one.starts_with(prefix) ? to_integer<std::uint32_t>(one.substr(prefix.size())) : std::nullopt;
    if (number) by_number.emplace(*number, one);
  }
  std::vector<std::string> formers;
  for (const auto& [number, one] : by_number) formers.push_back(one);
  formers.push_back(prefix + std::to_string(by_number.empty() ? 1 : by_number.rbegin()->first + 1));
  TRY(files.rename(name, formers.back()));
  const std::string kept = "the former file is kept as " + formers.back();
  if (const port::StorageStatus status = rename_durably(files, unfinished, name); !status)
    return status.error().followed_by("; " + kept);
  const std::string reason = is_doubtful     ? ""
                             : !is_continued ? ", because the files cannot be compared: " + is_continued.error().cause
                                             : ", because this is another cluster, or it was restored or has lost data";
  const port::StorageResult<std::string> removed = prune_formers(files, formers);
  if (!removed) return removed.error().followed_by(". The snapshot was saved, and " + kept);
  return kept + reason + (removed.value().empty() ? "" : "; removed " + removed.value());
}

}  // namespace metastore::tools
