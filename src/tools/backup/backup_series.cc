#include "tools/backup/backup_series.h"

#include <algorithm>
#include <map>

#include "backup/etcd_schema.h"
#include "backup/snapshot_file.h"
#include "core/base/crc32c.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "storage/each_row.h"
#include "storage/whole_files.h"

namespace metastore::tools {
namespace {

std::string mark_for(const std::string& name) { return name + ".keep"; }

/// So many of the oldest changes of a file are looked up in the earlier one.
constexpr std::size_t compared_changes_max = 1'000;

/// Calls `visit(bucket, key, value)` for each member and each change of a snapshot, the oldest change first.
template <typename Visit>
port::StorageStatus visit_snapshot(port::Files& files, const std::string& name, Visit visit) {
  const auto file = files.open(name, port::OpenMode::read);
  if (!file) return file.error();
  auto reader = backup::open_snapshot(*file.value(), name, backup::HashCheck::skipped, nullptr);
  if (!reader) return reader.error();
  for (const BytesView bucket : {backup::buckets::members, backup::buckets::members_removed, backup::buckets::key}) {
    storage::EachRow take([&](BytesView key, BytesView value) -> port::StorageStatus {
      visit(bucket, key, value);
      return Done{};
    });
    if (const port::StorageStatus read = reader.value().read(bucket, take); !read) return read;
  }
  return Done{};
}

/// Whether both files are of one cluster. A snapshot has no cluster id, and an emptied cluster may have its former id.
/// But a cluster remembers each member that it has had, and gains no change below a revision that it has reached.
port::StorageResult<bool> continues(port::Files& files, const std::string& later, const std::string& earlier,
                                    Revision earlier_revision) {
  std::set<std::string, std::less<>> members;
  std::map<std::string, std::uint32_t, std::less<>> changes;
  port::StorageStatus status = visit_snapshot(files, later, [&](BytesView bucket, BytesView key, BytesView value) {
    const auto change = backup::decode_change(key);
    if (bucket != backup::buckets::key) {
      members.emplace(key);
    } else if (change && change->revision.main <= earlier_revision && changes.size() < compared_changes_max) {
      changes.emplace(key, crc32c_extend(0, value));
    }
  });
  if (!status) return status.error();
  bool has_members = true;
  status = visit_snapshot(files, earlier, [&](BytesView bucket, BytesView key, BytesView value) {
    if (bucket != backup::buckets::key) has_members &= members.contains(key);
    if (const auto found = changes.find(key); found != changes.end() && found->second == crc32c_extend(0, value))
      changes.erase(found);
  });
  if (!status) return status.error();
  return has_members && changes.empty();
}

}  // namespace

port::StorageStatus rename_durably(port::Files& files, const std::string& from, const std::string& to) {
  const port::StorageStatus status = files.rename(from, to);
  return status ? files.sync_directory("") : status;
}

std::optional<Revision> BackupSeries::revision_in(std::string_view name) const {
  constexpr std::string_view form = "00000000T000000Z-r";
  if (!name.starts_with(prefix_)) return std::nullopt;
  name.remove_prefix(prefix_.size());
  const auto shape = [](char letter) { return letter >= '0' && letter <= '9' ? '0' : letter; };
  if (!std::ranges::equal(name.substr(0, form.size()), form, {}, shape) || !name.ends_with(extension_))
    return std::nullopt;
  const auto number = to_integer<std::int64_t>(name.substr(form.size(), name.size() - form.size() - extension_.size()));
  return number ? std::optional(Revision(*number)) : std::nullopt;
}

port::StorageStatus BackupSeries::read() {
  const auto names = files_.list("");
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    if (const auto revision = revision_in(name)) earlier_.emplace(*revision, name);
  }
  return Done{};
}

port::StorageStatus BackupSeries::admit(Revision revision, const std::string& endpoint) const {
  if (earlier_.empty() || earlier_.rbegin()->first <= revision) return Done{};
  const port::StorageError fallen{
      "at " + endpoint + ", the revision has fallen to " + std::to_string(revision.value()) + " since " +
          earlier_.rbegin()->second,
      "nothing was saved or removed. If all members have lost their data, restore them, or save under another name"};
  const port::StorageStatus marked = mark_last();
  return marked ? fallen : fallen.followed_by(". Then: " + marked.error().message());
}

port::StorageStatus BackupSeries::mark_last() const {
  return earlier_.empty() ? Done{} : storage::write_atomically(files_, mark_for(earlier_.rbegin()->second), "");
}

port::StorageResult<std::string> BackupSeries::mark_last_unless_continued(const std::string& name) const {
  // A file that cannot be read is of no use, so the one before it is the last good one.
  for (auto one = earlier_.rbegin(); one != earlier_.rend(); ++one) {
    const port::StorageResult<bool> is_continued = continues(files_, name, one->second, one->first);
    if (!is_continued) continue;
    if (is_continued.value() || files_.exists(mark_for(one->second))) break;
    if (const auto marked = storage::write_atomically(files_, mark_for(one->second), ""); !marked)
      return marked.error();
    return one->second;
  }
  return std::string();
}

port::StorageStatus BackupSeries::prune_to(std::uint64_t count) {
  const auto is_unmarked = [this](const auto& one) { return !files_.exists(mark_for(one.second)); };
  for (auto left = std::ranges::count_if(earlier_, is_unmarked); std::cmp_greater(left, count); --left) {
    const auto oldest = earlier_.extract(std::ranges::find_if(earlier_, is_unmarked));
    if (oldest.empty()) break;
    if (const port::StorageStatus status = files_.remove(oldest.value().second); !status) return status;
  }
  return Done{};
}

port::StorageResult<std::string> BackupSeries::add(const std::string& unfinished, Revision revision, WallTime now,
                                                   bool is_doubtful) {
  std::string time;
  append_time(time, now);
  std::erase_if(time, [](char letter) { return letter == '-' || letter == ':'; });
  const std::string name = prefix_ + time.substr(0, time.find('.')) + "Z-r" + std::to_string(revision.value()) +
                           (is_doubtful ? "-doubtful" : "") + extension_;
  if (const port::StorageStatus status = rename_durably(files_, unfinished, name); !status) return status.error();
  // Two runs in one second share a name.
  earlier_.erase({revision, name});
  return name;
}

}  // namespace metastore::tools
