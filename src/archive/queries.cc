#include "archive/queries.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "archive/moment.h"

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
  auto opened = TRY(file.open());
  EntryReader reader(std::move(opened));
  for (;;) {
    const Entry* const entry = TRY(reader.next());
    if (entry == nullptr) return Done{};
  }
}

/// Compares the state with the files of all members that end here.
StorageStatus compare_ends(const History& history, const Stamp& stamp) {
  for (const Filed& file : std::ranges::equal_range(history.files(), stamp.index, {}, last_index)) {
    if (file.head.kind == FileKind::base || file.is_damaged || file.head.last.state_hash == stamp.state_hash) continue;
    return port::StorageError{file.path() + " has another hash after entry " + std::to_string(stamp.index.value()) +
                              " than the other files; its member may have been corrupt"};
  }
  return Done{};
}

/// The base from which a revision or an index can be restored, or null.
const Filed* base_for(const History& history, const Target& target) {
  const std::vector<Span> spans = history.spans();
  const auto span = std::find_if(spans.rbegin(), spans.rend(), [&](const Span& candidate) {
    return candidate.restorable && !target.lies_before(*candidate.restorable) && !target.lies_after(candidate.last);
  });
  if (span == spans.rend()) return nullptr;
  return &*std::find_if(history.files().rbegin(), history.files().rend(), [&](const Filed& file) {
    return is_sound_base(file) && file.head.last.index <= span->last.index && !target.lies_before(file.head.last);
  });
}

/// The first block of a base has all tables but the records.
std::optional<Members> members_in(const Filed& base) {
  auto file = base.open();
  const StorageResult<BytesView> block = file ? file.value().next() : file.error();
  if (!block) return std::nullopt;
  Image image;
  for (Decoder in(block.value()); !in.at_end();) {
    const auto table = static_cast<Table>(in.u64());
    const BytesView key = in.bytes();
    const BytesView value = in.bytes();
    if (!in.ok() || (table == Table::members && !image.take(table, key, value))) return std::nullopt;
  }
  return std::move(image.members);
}

Target after(LogIndex index) { return {Target::Kind::index, static_cast<std::int64_t>(index.value())}; }

}  // namespace

bool covers(const History& history, const Target& target) {
  const auto has_file = [&](auto is_so) {
    return std::ranges::any_of(history.files(), [&](const Filed& file) {
      return !file.is_damaged && (is_so(file.head.first) || is_so(file.head.last));
    });
  };
  return has_file([&](const Stamp& stamp) { return !target.lies_before(stamp); }) &&
         has_file([&](const Stamp& stamp) { return !target.lies_after(stamp); });
}

const Filed* base_before(const History& history, LogIndex index) {
  const auto found = std::find_if(history.files().rbegin(), history.files().rend(),
                                  [&](const Filed& file) { return is_sound_base(file) && last_index(file) <= index; });
  return found == history.files().rend() ? nullptr : &*found;
}

Members newest_members(const History& history) {
  for (const Filed& file : history.files() | std::views::reverse) {
    if (std::optional<Members> members = is_sound_base(file) ? members_in(file) : std::nullopt)
      return *std::move(members);
  }
  return {};
}

std::pair<LogIndex, LogIndex> entries_between(const History& history, const Target& from, const Target& to) {
  // Times need not rise from one file to the next.
  std::pair range(LogIndex(UINT64_MAX), LogIndex(0));
  for (const Filed& file : history.files()) {
    const FileHead& head = file.head;
    if (head.kind != FileKind::entries || file.is_damaged) continue;
    const bool went_back = head.last.time < head.first.time;
    if (went_back || !from.lies_after(head.last)) range.first = std::min(range.first, head.first.index);
    if (went_back || !to.lies_before(head.first)) range.second = head.last.index;
  }
  return range;
}

StorageResult<std::unique_ptr<Replay>> replay_to(History& history, Target target, const Workplace& workplace) {
  if (target.kind == Target::Kind::latest) target = after(last_index(history.files().back()));
  if (target.kind == Target::Kind::time) {
    const TimeMatch moment = find_moment(history, {target.value});
    if (!moment.is_certain()) return std::unique_ptr<Replay>();
    target = after(moment.choices.front().index);
  }
  // Each damaged file changes the spans.
  while (const Filed* const base = base_for(history, target)) {
    auto replay = std::make_unique<Replay>(history, workplace);
    const std::size_t damages = history.damages().size();
    const bool is_loaded = TRY(replay->load(*base));
    if (!is_loaded) continue;
    storage::ProgressMeter progress(workplace.progress, "applying entries", distance(history, *base, target));
    const Entry* entry = replay->peek();
    for (; entry != nullptr && !target.lies_before(entry->stamp); entry = replay->peek()) {
      TRY(replay->apply());
      progress.advance(1);
    }
    const bool is_there = target.kind == Target::Kind::index && !target.lies_after(replay->stamp());
    if (entry != nullptr || is_there) return replay;
    // A note may name an entry that no file has.
    if (history.damages().size() == damages) return target.lies_after(replay->stamp()) ? nullptr : std::move(replay);
  }
  return std::unique_ptr<Replay>();
}

StorageResult<std::uint64_t> verify(History& history, const Workplace& workplace) {
  const std::vector<Filed>& files = history.files();
  storage::ProgressMeter reading(workplace.progress, "reading entries", files.size());
  for (const Filed& file : files) {
    const StorageStatus status = file.head.kind == FileKind::entries && !file.is_damaged ? read_entries(file) : Done{};
    if (!status) history.exclude(file, status.error());
    reading.advance(1);
  }
  storage::ProgressMeter applying(workplace.progress, "applying entries",
                                  files.back().head.last.index.value() - files.front().head.first.index.value());
  std::uint64_t applied = 0;
  for (auto base = std::ranges::find_if(files, is_sound_base); base != files.end();) {
    Replay replay(history, workplace);
    const bool is_loaded = TRY(replay.load(*base));
    base = std::find_if(base + 1, files.end(), is_sound_base);
    const LogIndex end = base == files.end() ? LogIndex(UINT64_MAX) : base->head.last.index;
    for (; is_loaded && replay.stamp().index < end && replay.peek() != nullptr; ++applied) {
      StorageStatus status = replay.apply();
      if (status) status = compare_ends(history, replay.stamp());
      TRY(status);
      applying.advance(1);
    }
  }
  return applied;
}

}  // namespace metastore::archive
