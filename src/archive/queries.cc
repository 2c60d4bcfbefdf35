#include "archive/queries.h"

#include <algorithm>
#include <utility>

namespace metastore::archive {

using port::StorageResult;
using port::StorageStatus;

namespace {

bool is_sound_base(const Filed& file) { return file.head.kind == FileKind::base && !file.is_damaged; }

/// About how many entries lie between the base and the target.
std::uint64_t distance(const History& history, const Filed& base, const Target& target) {
  const auto is_behind = [&](const Filed& file) { return &file > &base && target.lies_before(file.head.last); };
  const auto found = std::ranges::find_if(history.files(), is_behind);
  const Filed& end = found == history.files().end() ? history.files().back() : *found;
  return end.head.last.index.value() - base.head.last.index.value();
}

StorageStatus read_entries(const Filed& file) {
  auto opened = file.open();
  if (!opened) return opened.error();
  EntryReader reader(std::move(opened).value());
  for (;;) {
    const StorageResult<const Entry*> entry = reader.next();
    if (!entry) return entry.error();
    if (entry.value() == nullptr) return Done{};
  }
}

/// Compares the state with the files of all members that end here.
StorageStatus compare_ends(const History& history, const Stamp& stamp) {
  for (const Filed& file : std::ranges::equal_range(history.files(), stamp.index, {}, last_index)) {
    if (file.head.kind == FileKind::base || file.head.last.state_hash == stamp.state_hash) continue;
    return port::StorageError{file.path() + " has another hash after entry " + std::to_string(stamp.index.value()) +
                              " than the other files; its member may have been corrupt"};
  }
  return Done{};
}

}  // namespace

const Filed* base_for(const History& history, const Target& target) {
  const std::vector<Span> spans = history.spans();
  const auto span = std::find_if(spans.rbegin(), spans.rend(), [&](const Span& candidate) {
    return candidate.restorable && !target.lies_before(*candidate.restorable) &&
           (target.kind == Target::Kind::latest || !target.lies_after(candidate.last));
  });
  if (span == spans.rend()) return nullptr;
  return &*std::find_if(history.files().rbegin(), history.files().rend(), [&](const Filed& file) {
    return is_sound_base(file) && file.head.last.index <= span->last.index && !target.lies_before(file.head.last);
  });
}

StorageResult<std::unique_ptr<Replay>> replay_to(History& history, const Target& target, const Workplace& workplace) {
  // Each damaged file changes the spans.
  while (const Filed* const base = base_for(history, target)) {
    auto replay = std::make_unique<Replay>(history, workplace);
    const std::size_t damages = history.damages().size();
    const StorageResult<bool> is_loaded = replay->load(*base);
    if (!is_loaded) return is_loaded.error();
    if (!is_loaded.value()) continue;
    backup::Progress progress(workplace.progress, "applying entries", distance(history, *base, target));
    const Entry* entry = replay->peek();
    for (; entry != nullptr && !target.lies_before(entry->stamp); entry = replay->peek()) {
      if (const StorageStatus status = replay->apply(); !status) return status.error();
      progress.advance(1);
    }
    if (entry != nullptr || history.damages().size() == damages) return replay;
  }
  return std::unique_ptr<Replay>();
}

StorageResult<std::uint64_t> verify(History& history, const Workplace& workplace) {
  const std::vector<Filed>& files = history.files();
  backup::Progress reading(workplace.progress, "reading entries", files.size());
  for (const Filed& file : files) {
    const StorageStatus status = file.head.kind == FileKind::entries ? read_entries(file) : Done{};
    if (!status) history.exclude(file, status.error());
    reading.advance(1);
  }
  backup::Progress applying(workplace.progress, "applying entries",
                            files.back().head.last.index.value() - files.front().head.first.index.value());
  std::uint64_t applied = 0;
  for (auto base = std::ranges::find_if(files, is_sound_base); base != files.end();) {
    Replay replay(history, workplace);
    const StorageResult<bool> is_loaded = replay.load(*base);
    if (!is_loaded) return is_loaded.error();
    base = std::find_if(base + 1, files.end(), is_sound_base);
    const LogIndex end = base == files.end() ? LogIndex(UINT64_MAX) : base->head.last.index;
    for (; is_loaded.value() && replay.stamp().index < end && replay.peek() != nullptr; ++applied) {
      StorageStatus status = replay.apply();
      if (status) status = compare_ends(history, replay.stamp());
      if (!status) return status.error();
      applying.advance(1);
    }
  }
  return applied;
}

}  // namespace metastore::archive
