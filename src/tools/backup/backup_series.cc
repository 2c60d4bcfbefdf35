#include "tools/backup/backup_series.h"

#include <algorithm>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "storage/whole_files.h"
#include "tools/backup/earlier_backups.h"

namespace metastore::tools {
namespace {

std::string mark_for(const std::string& name) { return name + ".keep"; }

}  // namespace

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
  const auto names = TRY(files_.list(""));
  for (const std::string& name : names) {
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
    const port::StorageResult<bool> is_continued = continues(files_, name, one->second);
    if (!is_continued) continue;
    if (is_continued.value() || files_.exists(mark_for(one->second))) break;
    TRY(storage::write_atomically(files_, mark_for(one->second), ""));
    return one->second;
  }
  return std::string();
}

port::StorageStatus BackupSeries::prune_to(std::uint64_t count) {
  const auto is_unmarked = [this](const auto& one) { return !files_.exists(mark_for(one.second)); };
  for (auto left = std::ranges::count_if(earlier_, is_unmarked); std::cmp_greater(left, count); --left) {
    const auto oldest = earlier_.extract(std::ranges::find_if(earlier_, is_unmarked));
    if (oldest.empty()) break;
    TRY(files_.remove(oldest.value().second));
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
  TRY(rename_durably(files_, unfinished, name));
  // Two runs in one second share a name.
  earlier_.erase({revision, name});
  return name;
}

}  // namespace metastore::tools
