#include "archive/moment.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace metastore::archive {
namespace {

/// Members with sound clocks apply an entry within this time, unless a note says otherwise.
constexpr Duration disagreement_max = Duration::seconds(10);

/// Follows the stamps of one member in the order of the log, and notes where their times pass the wanted one.
class StampWalk {
 public:
  StampWalk(const History& files, WallTime time) : files_(files), time_(time) {}

  TimeMatch run() {
    for (const Filed& file : files_.files()) {
      if (file.is_damaged || file.head.kind != FileKind::step) continue;
      const auto [low, high] = std::minmax(file.head.first.time, file.head.last.time);
      if (low < time_ && time_ < high) doubt("has stepped across that time", true);
    }
    for (const Span& span : files_.spans()) {
      visit(span.first, false);
      visit_marks();
      while (const Filed* file = files_.file_after(last_->index)) {
        const WallTime end = file->head.last.time;
        if (end < last_->time || (last_->time <= time_ && time_ < end)) visit_entries(*file);
        visit(file->head.last, true);
        visit_marks();
      }
      if (last_->time == time_) choose(*last_);
    }
    // After a step back, the time may also lie beyond the end.
    if (!moment_.doubt.empty() && last_->time <= time_) choose(*last_);
    // The entries of one turn have one time, even if a gap lies between them.
    if (moment_.is_certain()) moment_.choices = {moment_.choices.back()};
    if (moment_.is_certain()) check_repetitions();
    return std::move(moment_);
  }

 private:
  void visit(const Stamp& stamp, bool follows) {
    if (last_ && last_->time > time_ && stamp.time <= time_) doubt("was set back across that time", true);
    if (follows && last_->time <= time_ && time_ < stamp.time) {
      choose(*last_);
      if (stamp.index > last_->index) check_lateness(stamp);
    }
    last_ = stamp;
  }

  void visit_marks() {
    std::vector<Stamp> marks;
    for (const Filed& file : std::ranges::equal_range(files_.files(), last_->index, {}, last_index)) {
      if (file.head.kind == FileKind::mark && !file.is_damaged) marks.push_back(file.head.last);
    }
    std::ranges::stable_sort(marks, {}, [](const Stamp& mark) { return mark.time; });
    for (const Stamp& mark : marks) visit(mark, true);
  }

  void visit_entries(const Filed& file) {
    auto opened = file.open();
    if (!opened) return doubt(opened.error().message(), false);
    EntryReader reader(std::move(opened).value());
    for (;;) {
      const port::StorageResult<const Entry*> entry = reader.next();
      if (!entry) return doubt(entry.error().message(), false);
      if (entry.value() == nullptr) return;
      if (entry.value()->stamp.index > last_->index) visit(entry.value()->stamp, true);
    }
  }

  void check_lateness(const Stamp& next) {
    for (const Filed& file : files_.files()) {
      const FileHead& head = file.head;
      if (head.kind != FileKind::late || file.is_damaged || head.last.revision <= last_->revision) continue;
      if (next.time < head.first.time || next.time > head.last.time || next.index > head.last.index) continue;
      doubt(name() + " was stopped or cut off then, and has applied the writes of that time later", false);
      choose(head.last);
    }
  }

  /// A restart applies entries again, and stamps them anew. The walk may have followed only those later stamps.
  void check_repetitions() {
    for (const Filed& file : files_.files()) {
      const Stamp& known = file.head.last.time <= time_ ? file.head.last : file.head.first;
      if (file.head.kind != FileKind::entries || known.time > time_ || known.index <= moment_.choices.back().index)
        continue;
      doubt(name() + " has applied the writes of that time again after a restart", false);
      choose(known);
    }
  }

  void choose(const Stamp& stamp) {
    if (moment_.choices.empty() || moment_.choices.back().index != stamp.index) moment_.choices.push_back(stamp);
  }
  void doubt(const std::string& text, bool is_of_clock) {
    if (moment_.doubt.empty()) moment_.doubt = is_of_clock ? "the clock of " + name() + " " + text : text;
  }
  const std::string& name() const { return files_.files().front().name.member; }

  const History& files_;
  const WallTime time_;
  std::optional<Stamp> last_;
  TimeMatch moment_;
};

}  // namespace

TimeMatch find_moment(const History& history, WallTime time) {
  std::map<std::string, std::vector<Filed>> by_member;
  for (const Filed& file : history.files()) {
    if (!file.is_damaged) by_member[file.name.member].push_back(file);
  }
  TimeMatch doubtful;
  std::vector<std::pair<History, Stamp>> certain;
  for (auto& [name, files] : by_member) {
    History member;
    member.add(std::move(files));
    TimeMatch moment = StampWalk(member, time).run();
    if (moment.is_certain()) {
      certain.emplace_back(std::move(member), moment.choices.front());
    } else if (doubtful.choices.empty() && !moment.doubt.empty()) {
      doubtful = std::move(moment);
    }
  }
  if (certain.empty()) return doubtful;
  // The member that was furthest has applied its entries soonest after their commit.
  std::ranges::stable_sort(certain, {}, [](const auto& one) { return one.second.index; });
  const Stamp furthest = certain.back().second;
  for (const auto& [member, stamp] : certain) {
    const std::optional<Stamp> there =
        stamp.revision < furthest.revision ? member.stamp_at(furthest.index) : std::nullopt;
    if (there && there->time.unix_nanoseconds - time.unix_nanoseconds > disagreement_max.nanoseconds())
      return {{stamp, furthest}, "the members' clocks differ, or one member was catching up"};
  }
  return {{furthest}, {}};
}

}  // namespace metastore::archive
