#include "archive/catalog.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "backup/progress.h"
#include "core/base/stable_sort.h"

namespace metastore::archive {
namespace {

WallTime end_time(const History& history) { return history.files().back().head.last.time; }
auto series_of(const Filed& file) { return std::tie(file.name.member, file.name.series, file.name.data_id); }

port::StorageResult<Head> head_of(const Filed& file) {
  const auto reader = file.open();
  if (!reader) return reader.error();
  const Head& head = reader.value().head();
  if (head.kind == file.name.kind && head.first.index == file.name.first && head.last.index == file.name.last)
    return head;
  return reader.value().damaged("its name does not match its head");
}

/// Moves one history out of `rest`. A series joins it if it agrees with one of its series, and disagrees with none.
History gather(std::vector<History>& rest) {
  std::vector<History> taken;
  taken.push_back(std::move(rest.back()));
  rest.pop_back();
  for (std::size_t i = rest.size(); i-- > 0;) {
    std::set<std::optional<bool>> verdicts;
    for (const History& series : taken) verdicts.insert(series.agrees_with(rest[i]));
    if (!verdicts.contains(true) || verdicts.contains(false)) continue;
    taken.push_back(std::move(rest[i]));
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
    // It may link a series that was passed over.
    i = rest.size();
  }
  History history;
  for (const History& series : taken) history.add(series.files());
  return history;
}

}  // namespace

void History::add(std::vector<Filed> series) {
  std::move(series.begin(), series.end(), std::back_inserter(files_));
  sort_stably(files_, last_index);
  earliest_.resize(files_.size());
  LogIndex earliest(UINT64_MAX);
  for (std::size_t i = files_.size(); i-- > 0;)
    earliest_[i] = earliest = std::min(earliest, files_[i].head.first.index);
}

void History::exclude(const Filed& file, const port::StorageError& damage) {
  files_[static_cast<std::size_t>(&file - files_.data())].is_damaged = true;
  damages_.push_back(damage.message);
}

template <typename Visit>
void History::files_with(LogIndex index, Visit&& visit) const {
  auto i = static_cast<std::size_t>(std::ranges::lower_bound(files_, index, {}, last_index) - files_.begin());
  for (; i < files_.size() && earliest_[i] <= index; ++i) {
    const Filed& file = files_[i];
    if (file.head.kind == FileKind::entries && !file.is_damaged && file.head.first.index <= index) visit(file);
  }
}

const Filed* History::file_after(LogIndex index) const {
  const Filed* best = nullptr;
  files_with(index, [&](const Filed& file) {
    if (last_index(file) > index && (best == nullptr || file.head.last.time < best->head.last.time)) best = &file;
  });
  return best;
}

std::optional<Stamp> History::stamp_at(LogIndex index) const {
  std::optional<Stamp> found;
  files_with(index, [&](const Filed& file) {
    if (index == file.head.first.index) found = file.head.first;
    if (index == file.head.last.index) found = file.head.last;
  });
  files_with(index, [&](const Filed& file) {
    // A replay names the damage that is passed over here.
    auto opened = found ? port::StorageError{} : file.open();
    if (!opened) return;
    EntryReader reader(std::move(opened).value());
    for (auto entry = reader.next(); !found && entry && entry.value() != nullptr; entry = reader.next()) {
      if (entry.value()->stamp.index == index) found = entry.value()->stamp;
    }
  });
  return found;
}

std::optional<bool> History::agrees_with(const History& other) const {
  // Histories that have parted never meet again, so the newest common point decides. It is the end of a span.
  std::set<LogIndex, std::greater<>> ends;
  for (const History* history : {this, &other}) {
    for (const Filed& file : history->files_) {
      if (history->file_after(last_index(file)) == nullptr) ends.insert(last_index(file));
    }
  }
  for (const LogIndex index : ends) {
    const std::optional<Stamp> ours = stamp_at(index);
    const std::optional<Stamp> theirs = ours ? other.stamp_at(index) : std::nullopt;
    if (theirs) return *ours == *theirs;
  }
  return std::nullopt;
}

std::vector<Span> History::spans() const {
  std::vector<const Filed*> sound;
  for (const Filed& file : files_) {
    if (!file.is_damaged) sound.push_back(&file);
  }
  sort_stably(sound, [](const Filed* file) { return file->head.first.index; });
  std::vector<Span> spans;
  std::set<decltype(series_of(files_.front()))> seen;
  std::size_t explained = 1;  // The spans before this one have their cause.
  for (const Filed* file : sound) {
    const Head& head = file->head;
    if (spans.empty() || head.first.index > spans.back().last.index) spans.push_back({head.first, {}, head.last, {}});
    Span& span = spans.back();
    if (head.last.index > span.last.index) span.last = head.last;
    if (head.kind == FileKind::base) {
      if (!span.restorable) span.restorable = head.last;
      if (head.last.index == span.last.index) span.last.time = std::max(span.last.time, head.last.time);
      continue;
    }
    // The first entries after a gap tell its cause.
    const bool is_known = !seen.insert(series_of(*file)).second;
    for (; explained < spans.size(); ++explained) {
      spans[explained].lacks_a_file = is_known && head.gap.empty();
      if (is_known) spans[explained].gap = head.gap;
      if (spans[explained].lacks_a_file) spans[explained].gap = "the file before " + file->path() + " is missing";
    }
  }
  return spans;
}

port::StorageResult<Catalog> read_catalog(std::span<const Source> sources, port::Logger* sink) {
  std::vector<Filed> files;
  for (const Source& source : sources) {
    const auto names = source.files->list("");
    if (!names) return names.error();
    for (const std::string& text : names.value()) {
      const std::optional<FileName> name = FileName::parse(text);
      if (name && name->text() == text) files.push_back({&source, *name, {}});
    }
  }
  Catalog catalog;
  std::map<std::tuple<std::string, std::uint64_t, std::uint64_t>, std::vector<Filed>> by_series;
  backup::Progress progress(sink, "reading the heads of the files", files.size());
  for (Filed& file : files) {
    progress.advance(1);
    const port::StorageResult<Head> head = head_of(file);
    if (!head) {
      // Its member has pruned a file that is gone by now.
      if (file.source->files->exists(file.name.text())) catalog.damages.push_back(head.error().message);
      continue;
    }
    file.head = head.value();
    by_series[series_of(file)].push_back(file);
  }
  std::vector<History> rest;
  for (auto& [key, series] : by_series) rest.emplace_back().add(std::move(series));
  sort_stably(rest, end_time);
  while (!rest.empty()) catalog.histories.push_back(gather(rest));
  std::ranges::reverse(catalog.histories);
  return catalog;
}

}  // namespace metastore::archive
