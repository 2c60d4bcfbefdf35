#include "tools/undo/report.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "core/base/text.h"

namespace metastore::tools::undo {
namespace {

/// The differences with this verdict, and with this change if there is one.
struct Section {
  Verdict verdict;
  std::optional<Change> change;
  std::string title;
};

std::string rest_line(std::size_t count, std::size_t rows) {
  return count > rows ? "  and " + std::to_string(count - rows) + " more; --rows=0 lists all\n" : "";
}

std::string line_of(const Difference& one) {
  if (one.verdict != Verdict::write && one.change != Change::changed) return "  " + to_notation(one.key) + "\n";
  const std::string_view mark = one.verdict != Verdict::write   ? "  "
                                : one.change == Change::deleted ? "+ "
                                : one.change == Change::changed ? "~ "
                                                                : "- ";
  return std::string(mark) + to_notation(one.key) + "  " + one.excerpt +
         (one.lease != LeaseId() ? "  (lease)\n" : "\n");
}

}  // namespace

std::string keys_text(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " key" : " keys"); }

std::string number_text(Revision revision) { return std::to_string(revision.value()); }

std::string time_text(WallTime time) {
  if (time == WallTime()) return "";
  std::string text = " at ";
  append_time(text, time);
  return text;
}

std::string flags_text(Revision revision, std::optional<Revision> until) {
  return "--revision=" + number_text(revision) + (until ? " --until=" + number_text(*until) : "");
}

std::string describe(const std::string& title, const std::vector<Offer>& offers, const std::string& more_flags) {
  std::string text = offers.empty() ? "" : "\n" + title + ":\n";
  for (const Offer& offer : offers) {
    text += "  " + flags_text(offer.revision, offer.until) + more_flags + "  " + keys_text(offer.keys) + ", such as " +
            to_notation(offer.key) + time_text(offer.time) + "\n";
  }
  return text;
}

std::vector<Warning> losses(const UndoPlan& plan, const Wishes& wishes, const Changes& changes, Revisions undone) {
  const std::string point = "revision " + number_text(undone.first.previous());
  const auto is_undone = [&](const Event& one) { return one.revision >= undone.first && one.revision <= undone.last; };
  const auto is_missed = [&](const Event& one) {
    return is_undone(one) && one.kind != Event::Kind::deletion && !wishes.is_mark(one.mark, one.revision);
  };
  const auto is_creation = [&](const Event& one) {
    return is_undone(one) && one.kind == Event::Kind::creation && (wishes.includes_leased || !one.has_lease);
  };
  Warning stale{"These keys come back stale. They were changed after " + point + ", and that change is lost."};
  Warning lost{"These keys stay lost. They were created after " + point + ", and deleted again."};
  std::set<std::string_view> planned;
  for (const Difference& one : plan.differences) {
    planned.insert(one.key);
    const bool is_stale_on_purpose =
        one.change == Change::created || (one.change == Change::changed && wishes.reverts_changed);
    if (one.verdict == Verdict::write && !is_stale_on_purpose && std::ranges::any_of(changes.of(one.key), is_missed))
      stale.keys.push_back(one.key);
  }
  for (const auto& [key, events] : changes.by_key()) {
    const bool is_gone = events.back().kind == Event::Kind::deletion && is_undone(events.back());
    if (is_gone && !planned.contains(key) && std::ranges::any_of(events, is_creation)) lost.keys.push_back(key);
  }
  std::vector<Warning> warnings;
  for (Warning* warning : {&stale, &lost}) {
    if (!warning->keys.empty()) warnings.push_back(std::move(*warning));
  }
  if (const std::optional<Revisions> gap = changes.unknown(undone)) {
    warnings.push_back({"The changes of the revisions " + number_text(gap->first) + " to " + number_text(gap->last) +
                        " are not known. Keys of that time may stay lost or come back stale."});
  }
  return warnings;
}

std::string describe(const std::vector<Warning>& warnings, std::size_t rows) {
  std::string text;
  for (const auto& [sentences, keys, flag] : warnings) {
    text += "\nWarning: " + sentences + (flag.empty() ? "" : " To write all the same, give " + flag + ".") + "\n";
    for (std::size_t i = 0; i < std::min(rows, keys.size()); ++i) text += "  " + to_notation(keys[i]) + "\n";
    text += rest_line(keys.size(), rows);
  }
  return text;
}

std::string describe(const UndoPlan& plan, Revision until, std::size_t rows) {
  const Section sections[] = {
      {Verdict::write, Change::deleted, "To bring back"},
      {Verdict::write, Change::changed, "To set to the earlier value"},
      {Verdict::write, Change::created, "To delete"},
      {Verdict::skip_leased, {}, "Skipped because of a lease (--with-leased includes them)"},
      {Verdict::skip_later, {}, "Skipped because of a change after revision " + number_text(until)},
      {Verdict::not_asked, Change::changed, "Changed, and left as they are (--revert-changed includes them)"},
      {Verdict::not_asked, Change::created, "Created, and left as they are (--delete-created includes them)"}};
  std::string text;
  for (const Section& section : sections) {
    std::string lines;
    std::size_t count = 0;
    for (const Difference& one : plan.differences) {
      const bool belongs = one.verdict == section.verdict && one.change == section.change.value_or(one.change);
      if (belongs && ++count <= rows) lines += line_of(one);
    }
    if (count > 0) text += "\n" + section.title + ": " + keys_text(count) + "\n" + lines + rest_line(count, rows);
  }
  if (plan.equal_keys > 0) text += "\nAlready as they were: " + keys_text(plan.equal_keys) + "\n";
  return text;
}

std::string describe(const std::vector<Unwritten>& unwritten, std::size_t rows) {
  if (unwritten.empty()) return "";
  std::string text = "Not written: " + keys_text(unwritten.size()) + "\n";
  for (std::size_t i = 0; i < std::min(rows, unwritten.size()); ++i) {
    text += "  " + to_notation(unwritten[i].key) + "  (" + unwritten[i].reason + ")\n";
  }
  return text + rest_line(unwritten.size(), rows);
}

void write_json(JsonText& json, const UndoPlan& plan, const std::vector<Warning>& warnings, const PlanWriter& writer) {
  json.table("differences", plan.differences, [&](const Difference& one) {
    // In the order of Change and of Verdict.
    constexpr std::string_view changes[] = {"deleted", "changed", "created"};
    constexpr std::string_view actions[] = {"write", "skip_leased", "skip_changed_later", "leave"};
    json.string("key", to_notation(one.key)).string("change", changes[static_cast<std::size_t>(one.change)]);
    json.string("action", actions[static_cast<std::size_t>(one.verdict)]);
  });
  json.table("warnings", warnings, [&](const Warning& one) {
    json.string("text", one.text).string("flag", one.flag);
    json.array("keys", one.keys, [&](const std::string& key) { json.string({}, to_notation(key)); });
  });
  json.number("equal", plan.equal_keys).number("planned", plan.writes()).number("written", writer.written());
  json.table("unwritten", writer.unwritten(),
             [&](const Unwritten& one) { json.string("key", to_notation(one.key)).string("reason", one.reason); });
}

}  // namespace metastore::tools::undo
