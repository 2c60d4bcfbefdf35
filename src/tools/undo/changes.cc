#include "tools/undo/changes.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace metastore::tools::undo {
namespace {

/// So a busy key costs no more memory than another one. Kubernetes updates a namespace a few times while it deletes it.
constexpr std::ptrdiff_t updates_in_a_row_max = 16;
/// With the preview, they fit on one screen.
constexpr std::size_t earlier_deletions_max = 5;
/// Each longer run has a distance that is so many times larger. So a history has only a few runs.
constexpr std::int64_t pause_factor = 4;

}  // namespace

void Changes::add(const std::string& key, const Event& event) {
  std::vector<Event>& events = by_key_[key];
  if (!events.empty() && events.back().revision >= event.revision) return;
  events.push_back(event);
  const auto differs = [&](const Event& one) { return one.kind != Event::Kind::update || one.mark != event.mark; };
  const auto row = std::find_if(events.rbegin(), events.rend(), differs).base();
  // The first one stays, because it may have set the mark.
  if (events.end() - row > updates_in_a_row_max) events.erase(row + 1);
}

void Changes::skip_to(Revision last) {
  if (last > end_) gaps_.push_back({end_.next(), last});
  complete_to(last);
}

std::span<const Event> Changes::of(const std::string& key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? std::span<const Event>() : found->second;
}

bool Changes::has_deletion(const std::string& key, Revisions among) const {
  return std::ranges::any_of(of(key), [&](const Event& event) {
    return event.kind == Event::Kind::deletion && event.revision >= among.first && event.revision <= among.last;
  });
}

std::optional<Revisions> Changes::unknown(Revisions among) const {
  std::optional<Revisions> all;
  const auto add_gap = [&](Revisions gap) {
    gap = {std::max(gap.first, among.first), std::min(gap.last, among.last)};
    if (gap.first <= gap.last) all = {all.value_or(gap).first, gap.last};
  };
  std::ranges::for_each(gaps_, add_gap);
  add_gap({end_.next(), among.last});
  return all;
}

Deletions::Deletions(const Changes& changes, Revision until, bool takes_leased) : changes_(changes), until_(until) {
  for (const auto& [key, events] : changes.by_key()) {
    Revision created;
    bool has_lease = false;
    for (const Event& event : events) {
      const bool had_lease = std::exchange(has_lease, event.has_lease);
      if (event.kind == Event::Kind::creation) created = event.revision;
      if (event.kind != Event::Kind::deletion || event.revision > until) continue;
      deletions_.push_back({&key, &event, takes_leased || !had_lease});
      creations_.push_back(std::exchange(created, event.revision));
    }
  }
  std::ranges::stable_sort(deletions_, {}, [](const Deletion& one) { return one.revision(); });
  // Equal revisions cannot be told apart, so this is a total order.
  std::ranges::sort(creations_);
}

Offer Deletions::before(const std::string& key, const Event& event, std::optional<Revision> until) const {
  const auto created = std::ranges::lower_bound(creations_, event.revision) - creations_.begin();
  const auto gone = std::ranges::lower_bound(deletions_, event.revision, {}, &Deletion::revision) - deletions_.begin();
  return {event.revision.previous(), until, static_cast<std::uint64_t>(created - gone), key, event.time};
}

std::optional<Offer> Deletions::last() const {
  if (deletions_.empty()) return std::nullopt;
  // Leases end all the time, and an undo skips their keys.
  const auto found = std::ranges::find(deletions_.rbegin(), deletions_.rend(), true, &Deletion::can_be_undone);
  const Deletion& one = found != deletions_.rend() ? *found : deletions_.back();
  return before(*one.key, *one.event, one.revision());
}

std::vector<Offer> Deletions::largest_earlier() const {
  std::vector<Offer> offers;
  const std::optional<Offer> shown = last();
  for (const Deletion& one : deletions_) {
    if (one.revision() == shown->until) break;
    if (offers.empty() || offers.back().until != one.revision())
      offers.push_back({one.revision().previous(), one.revision(), 0, *one.key, one.event->time});
    ++offers.back().keys;
  }
  std::ranges::stable_sort(offers, {}, [](const Offer& offer) { return offer.keys; });
  std::ranges::reverse(offers);
  offers.resize(std::min(offers.size(), earlier_deletions_max));
  return offers;
}

std::vector<Offer> Deletions::runs(const Offer& shown) const {
  std::vector<Offer> offers;
  Offer best = shown;
  std::int64_t distance_max = 1;
  for (std::size_t i = deletions_.size(); i-- > 0;) {
    const Deletion& one = deletions_[i];
    if (shown.until && one.revision() > *shown.until) continue;
    // Where keys come and go, an earlier point need not have more of them.
    if (Offer offer = before(*one.key, *one.event, shown.until); offer.keys > best.keys) best = std::move(offer);
    const std::int64_t distance = i == 0 ? 0 : one.revision().value() - deletions_[i - 1].revision().value();
    const bool ends = i == 0 || distance / pause_factor > distance_max;
    if (ends && best.keys > (offers.empty() ? shown : offers.back()).keys) offers.push_back(best);
    distance_max = std::max(distance_max, distance);
  }
  return offers;
}

std::vector<Offer> Deletions::marks(const std::string& key) const {
  std::vector<Offer> offers;
  std::optional<Offer> begun;
  for (const Event& event : changes_.of(key)) {
    if (event.revision > until_) break;
    const bool deletes = event.kind == Event::Kind::deletion;
    if (event.mark != DeletionMark::absent && event.kind != Event::Kind::creation) {
      Offer offer = before(key, event, std::nullopt);
      offer.is_guess = !deletes && event.mark == DeletionMark::unreadable;
      const bool is_likelier = begun ? begun->is_guess && offer.keys >= begun->keys : !offer.is_guess || offer.keys > 0;
      if (is_likelier) begun = std::move(offer);
    }
    if (begun && (deletes || event.mark == DeletionMark::absent)) {
      begun->until = event.revision;
      offers.push_back(*std::exchange(begun, std::nullopt));
    }
  }
  if (begun) offers.push_back(*begun);
  return offers;
}

}  // namespace metastore::tools::undo
