#include "server/undo/report.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>

#include "core/base/stable_sort.h"
#include "server/commands/notation.h"

namespace metastore::server::undo {
namespace {

/// With the preview, they fit on one screen.
constexpr std::size_t earlier_deletions_max = 5;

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

std::string describe_earlier(const std::vector<Deletion>& deletions, Revision last) {
  struct Sum {
    const Deletion* first = nullptr;
    std::uint64_t keys = 0;
  };
  std::map<Revision, Sum> by_revision;
  for (const Deletion& one : deletions) {
    if (one.revision < last) ++by_revision.emplace(one.revision, Sum{&one}).first->second.keys;
  }
  std::vector<Sum> sums;
  for (const auto& [revision, sum] : by_revision) sums.push_back(sum);
  sort_stably(sums, [](const Sum& sum) { return sum.keys; });
  std::ranges::reverse(sums);
  sums.resize(std::min(sums.size(), earlier_deletions_max));
  std::string text = sums.empty() ? "" : "\nThis is the last deletion. The largest earlier ones:\n";
  for (const auto& [first, keys] : sums) {
    text += "  --revision=" + std::to_string(first->revision.previous().value()) +
            " --until=" + std::to_string(first->revision.value()) + "  " + keys_text(keys) + ", such as " +
            to_notation(first->key) + "\n";
  }
  return text;
}

std::string describe(const Plan& plan, Revision until, std::size_t rows) {
  const Section sections[] = {
      {Verdict::write, Change::deleted, "To bring back"},
      {Verdict::write, Change::changed, "To set to the earlier value"},
      {Verdict::write, Change::created, "To delete"},
      {Verdict::skip_leased, {}, "Skipped because of a lease (--with-leased includes them)"},
      {Verdict::skip_later, {}, "Skipped because of a change after revision " + std::to_string(until.value())},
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

}  // namespace metastore::server::undo
