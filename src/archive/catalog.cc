#include "archive/catalog.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "storage/progress_meter.h"

namespace metastore::archive {
namespace {

WallTime start_time(const History& history) { return history.spans().front().first.time; }
WallTime end_time(const History& history) { return history.spans().back().last.time; }
auto series_of(const Filed& file) { return std::tie(file.name.member, file.name.series, file.name.data_id); }

port::StorageResult<FileHead> head_of(const Filed& file) {
  const auto reader = TRY(file.open());
  const FileHead& head = reader.head();
  if (head.kind == file.name.kind && head.first.index == file.name.first && head.last.index == file.name.last)
    return head;
  return reader.damaged("its name does not match its head");
}

/// A stored series may have notes whose entries and bases are pruned.
void drop_leftover_notes(std::vector<Filed>& series) {
  std::optional<LogIndex> first;
  for (const Filed& file : series) {
    if (!is_note(file.name.kind)) first = std::min(first.value_or(file.name.first), file.name.first);
  }
  std::erase_if(series, [&](const Filed& file) { return file.name.last < first; });
}

/// The archive of a quiet store may have only a base and marks. The head of a base has no hashes.
std::optional<Stamp> stamp_or_mark_at(const History& history, LogIndex index) {
  for (const Filed& file : std::ranges::equal_range(history.files(), index, {}, last_index)) {
    if (file.head.kind == FileKind::mark && !file.is_damaged) return file.head.last;
  }
  return history.stamp_at(index);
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
  std::ranges::stable_sort(files_, {}, last_index);
  earliest_.resize(files_.size());
  LogIndex earliest(UINT64_MAX);
  for (std::size_t i = files_.size(); i-- > 0;)
    earliest_[i] = earliest = std::min(earliest, files_[i].head.first.index);
}

void History::exclude(const Filed& file, const port::StorageError& damage) {
  files_[static_cast<std::size_t>(&file - files_.data())].is_damaged = true;
  damages_.push_back(damage.message());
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
      if (!is_note(file.head.kind) && history->file_after(last_index(file)) == nullptr) ends.insert(last_index(file));
    }
  }
  for (const LogIndex index : ends) {
    const std::optional<Stamp> ours = stamp_or_mark_at(*this, index);
    const std::optional<Stamp> theirs = ours ? stamp_or_mark_at(other, index) : std::nullopt;
    if (theirs) return *ours == *theirs;
  }
  return std::nullopt;
}

std::vector<Span> History::spans() const {
  std::vector<const Filed*> sound;
  for (const Filed& file : files_) {
    if (!file.is_damaged) sound.push_back(&file);
  }
  std::ranges::stable_sort(sound, {}, [](const Filed* file) {
    return std::tuple(file->head.first.index, is_note(file->head.kind), file->head.kind == FileKind::base);
  });
  std::vector<Span> spans;
  std::set<decltype(series_of(files_.front()))> seen;
  std::size_t explained = 1;  // The spans before this one have their cause.
  // The series of which a file after a start or a gap was seen. Such a file expires before the base that follows it.
  decltype(seen) started;
  for (const Filed* file : sound) {
    const FileHead& head = file->head;
    if (spans.empty() || head.first.index > spans.back().last.index) spans.push_back({head.first, {}, head.last, {}});
    Span& span = spans.back();
    if (head.last.index > span.last.index) span.last = head.last;
    const bool is_known = !seen.insert(series_of(*file)).second;
    if (head.kind == FileKind::base) {
      if (!span.restorable) span.restorable = head.last;
      continue;
    }
    // The first entries after a gap tell its cause.
    for (; explained < spans.size(); ++explained) {
      spans[explained].lacks_a_file = is_known && head.gap.empty();
      if (is_known) spans[explained].gap = head.gap;
      if (spans[explained].lacks_a_file) spans[explained].gap = "the file before " + file->path() + " is missing";
    }
    // A restart without a gap needs no base.
    if (!head.gap.empty() && (!is_known || head.first.index == span.first.index)) started.insert(series_of(*file));
    if (head.kind != FileKind::mark) continue;
    if (head.last.index == span.last.index) span.last.time = std::max(span.last.time, head.last.time);
    // A member writes a mark only after a base. The oldest base may have expired in a bucket before its entries.
    if (!span.restorable && started.contains(series_of(*file))) span.lacks_a_base = true;
  }
  // A stored base may have the time at which it was written, which is later than that of its state.
  for (Span& span : spans) {
    if (span.restorable) span.restorable->time = std::min(span.restorable->time, span.last.time);
  }
  return spans;
}

History* Catalog::newest() {
  const Stamp first = histories.back().spans().front().first;
  const auto is_continued = [&](const History& history) {
    const Stamp last = history.spans().back().last;
    return last.time < first.time && last.revision <= first.revision;
  };
  return std::all_of(histories.begin(), histories.end() - 1, is_continued) ? &histories.back() : nullptr;
}

port::StorageResult<Catalog> read_catalog(std::span<const Source> sources, port::Logger* sink) {
  std::vector<Filed> files;
  for (const Source& source : sources) {
    const auto names = TRY(source.files->list(""));
    for (const std::string& text : names) {
      const std::optional<FileName> name = FileName::parse(text);
      if (name && name->text() == text) files.push_back({&source, *name, {}});
    }
  }
  Catalog catalog;
  std::map<std::tuple<std::string, std::uint64_t, DataId>, std::vector<Filed>> by_series;
  storage::ProgressMeter progress(sink, "reading the heads of the files", files.size());
  for (Filed& file : files) {
    progress.advance(1);
    const port::StorageResult<FileHead> head = head_of(file);
    // Its member has pruned a file that is gone by now.
    if (!head && !file.source->files->exists(file.name.text())) continue;
    file.is_damaged = !head;
    if (head) {
      file.head = head.value();
    } else {
      catalog.damages.push_back(head.error().message());
      file.head.kind = file.name.kind;
      file.head.first.index = file.name.first;
      file.head.last.index = file.name.last;
    }
    by_series[series_of(file)].push_back(file);
  }
  std::vector<History> rest;
  for (auto& [key, series] : by_series) {
    drop_leftover_notes(series);
    if (std::ranges::all_of(series, &Filed::is_damaged)) {
      catalog.has_unknown_series = true;
    } else {
      rest.emplace_back().add(std::move(series));
    }
  }
  std::ranges::stable_sort(rest, {}, end_time);
  while (!rest.empty()) catalog.histories.push_back(gather(rest));
  std::ranges::reverse(catalog.histories);
  std::ranges::stable_sort(catalog.histories, {}, start_time);
  return catalog;
}

}  // namespace metastore::archive
