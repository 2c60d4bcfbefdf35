#include "tools/undo/plan.h"

#include <algorithm>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/text.h"

namespace metastore::tools::undo {
namespace {

/// Enough to recognize a value, and two of them fit into a line.
constexpr std::size_t excerpt_bytes = 24;

std::string excerpt_of(BytesView value, std::size_t from = 0) {
  return (from > 0 ? "...\"" : "\"") + to_notation(value.substr(from, excerpt_bytes)) +
         (value.size() > from + excerpt_bytes ? "\"..." : "\"");
}

/// Both values, from shortly before their first difference.
std::string excerpt_of_change(BytesView now, BytesView then) {
  const auto equal = static_cast<std::size_t>(std::ranges::mismatch(now, then).in1 - now.begin());
  const std::size_t from = equal < excerpt_bytes / 2 ? 0 : equal - excerpt_bytes / 3;
  return excerpt_of(now, from) + " -> " + excerpt_of(then, from);
}

}  // namespace

std::uint64_t UndoPlan::writes() const {
  return static_cast<std::uint64_t>(std::ranges::count(differences, Verdict::write, &Difference::verdict));
}

bool UndoPlan::revives() const {
  return std::ranges::any_of(differences, [](const Difference& one) {
    return one.verdict == Verdict::write && one.change == Change::deleted;
  });
}

void UndoPlan::skip_deleted(const Changes& changes, Revisions among) {
  for (Difference& one : differences) {
    if (one.change == Change::deleted && changes.has_deletion(one.key, among)) one.verdict = Verdict::skip_later;
  }
}

void Planner::add(const KeyState* then, const KeyState* now) {
  if (then == nullptr && (now == nullptr || now->created > until_)) return;
  if (then != nullptr && now != nullptr && then->value == now->value) {
    ++plan_.equal_keys;
    return;
  }
  const KeyState& oldest = then != nullptr ? *then : *now;
  const KeyState& newest = now != nullptr ? *now : *then;
  Difference one{.key = oldest.key, .created = oldest.created, .lease = newest.lease};
  one.change = now == nullptr ? Change::deleted : then == nullptr ? Change::created : Change::changed;
  if (now != nullptr) one.expected = now->modified;
  if (then != nullptr) {
    one.value_bytes = then->value.size();
    one.is_marked = mark_of(then->value) == DeletionMark::present;
    one.encryption_key = encryption_key_of(then->value);
  }
  one.excerpt = one.change == Change::changed ? excerpt_of_change(now->value, then->value) : excerpt_of(oldest.value);

  bool is_asked = one.change == Change::deleted ||
                  (one.change == Change::changed ? wishes_.reverts_changed : wishes_.deletes_created);
  if (wishes_.reverts_marks && one.change == Change::changed && !one.is_marked) {
    const DeletionMark mark = mark_of(now->value);
    // An unreadable value of a key that was created again is no mark.
    is_asked |=
        wishes_.is_mark(mark, now->modified) && (mark == DeletionMark::present || now->created == then->created);
  }
  if (now != nullptr && now->modified > until_) {
    one.verdict = Verdict::skip_later;
  } else if (!is_asked) {
    one.verdict = Verdict::not_asked;
  } else if ((oldest.lease != LeaseId() || newest.lease != LeaseId()) && !wishes_.includes_leased) {
    one.verdict = Verdict::skip_leased;
  } else if (then != nullptr && one.value_bytes <= room_bytes_) {
    one.value = then->value;
    room_bytes_ -= one.value_bytes;
  }
  plan_.differences.push_back(std::move(one));
}

UndoPlan Planner::finish() && {
  // Deletions go from the newest key to the oldest, so that no key outlives one that it may refer to.
  std::ranges::stable_sort(plan_.differences, {}, [](const Difference& one) {
    const bool is_deletion = one.change == Change::created;
    return std::pair(is_deletion, is_deletion ? -one.created.value() : one.created.value());
  });
  return std::move(plan_);
}

}  // namespace metastore::tools::undo
