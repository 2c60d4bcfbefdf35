#include "sim/oracles/archive/archives.h"

#include <algorithm>
#include <utility>

#include "archive/moment.h"
#include "archive/queries.h"
#include "backup/etcd_database.h"
#include "backup/offline_state.h"
#include "backup/snapshot_writer.h"
#include "storage/files_memory.h"

namespace metastore::sim {
namespace {

constexpr int exports_a_history = 2;
constexpr int times_a_history = 8;

using Keys = std::map<std::string, KeyValue>;

Keys model_keys_at(const Model& model, std::int64_t revision) {
  Keys keys;
  for (const Model::Change& change : model.changes()) {
    if (change.kv.mod_revision > revision) break;
    change.is_delete ? void(keys.erase(change.kv.key)) : void(keys.insert_or_assign(change.kv.key, change.kv));
  }
  return keys;
}

Keys keys_of_snapshot(const backup::Database& database) {
  Keys keys;
  std::string buffer;
  const mvcc::Store& store = database.state.store();
  store.range(mvcc::KeyRange::all(), store.current_revision(), [&](mvcc::Record record) {
    mvcc::RecordFields fields;
    ASSERT(mvcc::parse(database.state.message_of(record, buffer).value(), fields));
    const std::string key(record.key());
    keys[key] = {key,
                 std::string(fields.value),
                 record.create_revision().value(),
                 record.mod_revision().value(),
                 record.version(),
                 record.lease().value()};
    return true;
  });
  return keys;
}

}  // namespace

std::string ArchiveOracle::check(std::span<ArchiveDisk* const> disks, const Model& model) {
  std::vector<archive::Source> sources;
  bool has_lost_files = false;
  for (ArchiveDisk* disk : disks) {
    if (!disk->fault().empty()) return disk->fault();
    sources.push_back({&disk->files(), "."});
    has_lost_files = has_lost_files || disk->vanished_files() > 0;
  }
  auto catalog = archive::read_catalog(sources, nullptr);
  if (!catalog) return catalog.error().message();
  if (!catalog.value().damages.empty()) return catalog.value().damages.front();
  for (archive::History& history : catalog.value().histories) {
    const auto is_of_other = [&](const auto& file) { return file.source != history.files().front().source; };
    joined_ += std::ranges::any_of(history.files(), is_of_other);
    if (std::string fault = check_history(history, has_lost_files, model); !fault.empty()) return fault;
    if (std::string fault = disks.size() == 1 ? check_time(history, *disks.front()) : ""; !fault.empty()) return fault;
    if (!history.damages().empty()) return history.damages().front();
  }
  const std::string fault = check_marks(catalog.value(), sources, disks);
  return fault.empty() ? check_latest(catalog.value()) : fault;
}

std::string ArchiveOracle::check_marks(const archive::Catalog& catalog, std::span<const archive::Source> sources,
                                       std::span<ArchiveDisk* const> disks) {
  for (const archive::History& history : catalog.histories) {
    for (const archive::Filed& file : history.files()) {
      const ArchiveDisk& own = *disks[static_cast<std::size_t>(file.source - sources.data())];
      if (file.head.kind != archive::FileKind::mark) continue;
      ++marks_;
      const std::vector<Instant> moments = own.moments_of(file.head.last.time);
      if (moments.empty()) return file.path() + " vouches for a time that its clock has never shown";
      for (const ArchiveDisk* disk : disks) {
        const std::optional<Instant> next = disk->applied_at(last_index(file).next());
        if (next && *next < moments.front())
          return file.path() + " vouches for a time at which a later entry was applied";
      }
    }
  }
  return "";
}

std::string ArchiveOracle::check_time(const archive::History& history, const ArchiveDisk& disk) {
  for (const archive::Filed& file : history.files()) {
    if (file.head.kind != archive::FileKind::step) continue;
    ++steps_;
    const auto [low, high] = std::minmax(file.head.first.time.unix_nanoseconds, file.head.last.time.unix_nanoseconds);
    if (low == high || archive::find_moment(history, {prng_.between(low + 1, high - 1)}).is_certain())
      return "a time within " + file.path() + " counts as certain";
  }
  for (int i = 0; i < times_a_history; ++i) {
    const archive::Filed& file = history.files()[prng_.below(history.files().size())];
    if (file.head.kind != archive::FileKind::entries || file.head.first.index == file.head.last.index) continue;
    const archive::TimeMatch moment = archive::find_moment(history, file.head.last.time);
    if (!moment.is_certain()) continue;
    ++times_;
    if (moment.choices.front().index < last_index(file))
      return "the time at the end of " + file.path() + " lacks its entry";
    const std::vector<Instant> moments = disk.moments_of(file.head.last.time);
    if (moments.empty()) return file.path() + " ends at a time that its clock has never shown";
    if (disk.applied_at(moment.choices.front().index) > moments.back() + Duration::microseconds(1))
      return "the time at the end of " + file.path() + " has a later entry";
  }
  return "";
}

std::string ArchiveOracle::check_latest(archive::Catalog& catalog) {
  archive::History* const newest = catalog.histories.empty() ? nullptr : catalog.newest();
  if (newest == nullptr) return "";
  Revision highest;
  for (const archive::History& history : catalog.histories) {
    for (const archive::Filed& file : history.files()) highest = std::max(highest, file.head.last.revision);
  }
  newest->exclude(newest->files()[prng_.below(newest->files().size())], {"it is left out"});
  storage::MemoryFiles files;
  const auto scratch = files.open("scratch", port::OpenMode::create);
  const auto replay = archive::replay_to(*newest, {}, {*scratch.value()});
  if (!replay) return "the export of latest fails: " + replay.error().message();
  if (replay.value() == nullptr) return "";
  ++latest_;
  return replay.value()->stamp().revision < highest ? "the export of latest lacks later revisions" : "";
}

std::string ArchiveOracle::check_history(archive::History& history, bool has_lost_files, const Model& model) {
  const std::vector<archive::Span> spans = history.spans();
  gaps_ += spans.size() - 1;
  // To keep its size, a member also prunes entries behind a gap.
  const bool prunes_entries = draw_archive_options(plan_).bytes_max != UINT64_MAX;
  for (const archive::Span& span : spans) {
    if (prunes_entries || has_lost_files) break;
    if (span.lacks_a_file) return "a gap was not reported: " + span.gap;
    if (span.lacks_a_base) return "a mark has no base";
  }
  // The model ends with the last reply. Leases may have ended since.
  const std::int64_t first = spans.front().first.revision.value();
  const std::int64_t last = std::min(spans.back().last.revision.value(), model.revision());
  for (int i = 0; i < exports_a_history && first <= last; ++i) {
    const auto revision = first + static_cast<std::int64_t>(prng_.below(static_cast<std::uint64_t>(last - first + 1)));
    if (const std::string fault = check_export(history, revision, model); !fault.empty())
      return "the export at revision " + std::to_string(revision) + " " + fault;
  }
  return "";
}

std::string ArchiveOracle::check_export(archive::History& history, std::int64_t revision, const Model& model) {
  storage::MemoryFiles files;
  const auto scratch = files.open("scratch", port::OpenMode::create);
  const archive::Workplace workplace{*scratch.value(), nullptr, prng_.below(4'096), plan_.limits.small_value_bytes};
  const auto replay = archive::replay_to(history, {archive::Target::Kind::revision, revision}, workplace);
  if (!replay) return "fails: " + replay.error().message();
  if (replay.value() == nullptr) {
    ++refusals_;
    const auto has_it = [&](const archive::Span& span) {
      return span.restorable && span.restorable->revision.value() <= revision && revision <= span.last.revision.value();
    };
    return std::ranges::any_of(history.spans(), has_it) ? "is refused, though it lies in no gap" : "";
  }
  ++exports_;
  auto file = files.open("snapshot", port::OpenMode::create);
  if (const auto status = backup::write_snapshot(replay.value()->state(), *file.value(), nullptr); !status)
    return status.error().message();
  const auto database = backup::load_snapshot(std::move(file).value(), "it", backup::HashCheck::required, 0, nullptr);
  if (!database) return "cannot be restored: " + database.error().message();
  const kv::Applier& state = *database.value().state.applier;
  if (state.store().current_revision().value() != revision) return "has another revision";
  if (keys_of_snapshot(database.value()) != model_keys_at(model, revision)) return "differs from the model";
  const kv::Applier& replayed = *replay.value()->state().applier;
  if (state.lessor().list() != replayed.lessor().list() || state.accounts().hash() != replayed.accounts().hash())
    return "has lost leases or users";
  return "";
}

void ArchiveOracle::count(Counts& counts) const {
  counts.add("judged: archive, exports", exports_);
  counts.add("judged: archive, exports refused for a gap", refusals_);
  counts.add("judged: archive, exports of latest", latest_);
  counts.add("judged: archive, times", times_);
  counts.add("judged: archive, steps of the clock", steps_);
  counts.add("judged: archive, marks", marks_);
  counts.add("mark: gaps in archives", gaps_);
  if (plan_.machines() > 1) counts.add("mark: archives of several members joined", joined_);
}

}  // namespace metastore::sim
