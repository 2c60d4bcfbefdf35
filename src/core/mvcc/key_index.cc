#include "core/mvcc/key_index.h"

#include <iterator>
#include <span>
#include <type_traits>
#include <utility>

#include "core/base/assert.h"

namespace metastore::mvcc {
namespace {

/// The first of the items [first, last) for which `is_before(item)` is false; true for none after it. A binary search
/// would wait for one cache miss after the other. So this one looks at eight places, which the processor loads at the
/// same time, and then searches between two of them.
template <typename Item, typename IsBefore>
const Item* first_after(const Item* first, const Item* last, const IsBefore& is_before) {
  constexpr std::ptrdiff_t places = 8;
  while (last - first > places) {
    const std::ptrdiff_t step = (last - first) / places;
    for (std::ptrdiff_t place = 1; place < places; ++place) first[place * step].fetch();
    std::ptrdiff_t before = 0;
    std::ptrdiff_t after = places;
    while (after - before > 1) {
      const std::ptrdiff_t middle = (before + after) / 2;
      (is_before(first[middle * step]) ? before : after) = middle;
    }
    if (after < places) last = first + after * step;
    first += before * step;
  }
  for (const Item* item = first; item != last; ++item) item->fetch();
  return std::partition_point(first, last, is_before);
}

/// g++ would drop the call of a function that only prefetches. An invalid address does no harm.
[[gnu::always_inline]] inline void fetch_bytes(const void* first, std::size_t bytes) {
  constexpr std::size_t line_bytes = 64;
  for (std::size_t at = 0; at < bytes; at += line_bytes) __builtin_prefetch(static_cast<const char*>(first) + at);
}

}  // namespace

void KeyIndex::Free::operator()(Node* node) const {
  if (node->is_leaf) {
    delete static_cast<Leaf*>(node);
  } else {
    delete static_cast<Branch*>(node);
  }
}

template <typename Item>
template <typename IsBefore>
std::size_t KeyIndex::NodeOf<Item>::search(BytesView key, const IsBefore& is_before) const {
  const auto [first, last] = hints.find(key, keys(), key_at());
  const Item* const found = first_after(items.data() + keyed + first, items.data() + keyed + last,
                                        [&](const Item& item) { return is_before(item.key()); });
  return static_cast<std::size_t>(found - items.data());
}

inline KeyIndex::Node* KeyIndex::descend(Node* node, BytesView key, Position::Step& step) {
  auto* const branch = static_cast<Branch*>(node);
  step = {branch, branch->search(key, [key](BytesView bound) { return bound <= key; }) - 1};
  return step.child().node.get();
}

KeyIndex::Position KeyIndex::lower_bound(BytesView key) const {
  // Try the last right guess before the next one, because a transaction looks its key up several times.
  for (std::size_t i = guesses_.used; i < std::min(guesses_.used + 2, guesses_.size); ++i) {
    if (newest(guesses_.positions[i], key)) return guesses_.positions[guesses_.used = i];
  }
  Position at;
  if (size_ == 0) return at;
  Node* node = root_.get();
  for (std::size_t level = levels_; level-- > 0;) node = descend(node, key, at.steps[level]);
  at.leaf = static_cast<Leaf*>(node);
  at.slot = at.leaf->search(key, [key](BytesView other) { return other < key; });
  return at;
}

KeyIndex::Position KeyIndex::lower_bound_from_end(BytesView key) const {
  Position at;
  if (size_ == 0) return at;
  Node* node = root_.get();
  for (std::size_t level = levels_; level-- > 0; node = at.steps[level].child().node.get())
    at.steps[level] = {static_cast<Branch*>(node), node->size - 1};
  at.leaf = static_cast<Leaf*>(node);
  at.slot = node->size;
  return at.leaf->items[at.slot - 1].key() < key ? at : lower_bound(key);
}

void KeyIndex::warm(std::span<const BytesView> keys) const {
  if (size_ == 0) return;
  // Most records are shorter.
  constexpr std::size_t record_bytes = 384;
  guesses_.size = keys.size();
  guesses_.used = 0;
  const std::span guessed = std::span(guesses_.positions).first(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Node* node = root_.get();
    for (std::size_t level = levels_; level-- > 1;) node = descend(node, keys[i], guessed[i].steps[level]);
    Branch* const lowest = guessed[i].steps[0].branch = static_cast<Branch*>(node);
    fetch_bytes(&lowest->items[lowest->hints.guess(keys[i])], 2 * sizeof(Child));
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Position::Step& step = guessed[i].steps[0];
    guessed[i].leaf = static_cast<Leaf*>(descend(step.branch, keys[i], step));
    fetch_bytes(guessed[i].leaf, sizeof(Node));
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Position& at = guessed[i];
    at.slot = std::min(at.leaf->hints.guess(keys[i]), at.leaf->size - 1);
    __builtin_prefetch(&at.leaf->items[at.slot]);
  }
  for (const Position& at : guessed) fetch_bytes(at.leaf->items[at.slot].newest.data(), record_bytes);
}

Record KeyIndex::newest(const Position& at, BytesView key) {
  if (at.leaf == nullptr || at.slot == at.leaf->size) return Record();
  const Record record = at.leaf->items[at.slot].newest;
  return record.key() == key ? record : Record();
}

void KeyIndex::to_next_leaf(Position& at, const Skip& skips) const {
  at.leaf = nullptr;
  at.slot = 0;
  ++at.steps[0].place;
  for (std::size_t level = 0;;) {
    Position::Step& step = at.steps[level];
    if (step.place == step.branch->size) {
      if (++level == levels_) return;
      ++at.steps[level].place;
    } else if (skips(step.child().summary.sums.keys, step.child().summary.newest_change)) {
      ++step.place;
    } else if (level > 0) {
      at.steps[--level] = {static_cast<Branch*>(step.child().node.get()), 0};
    } else {
      break;
    }
  }
  at.leaf = static_cast<Leaf*>(at.steps[0].child().node.get());
}

inline void KeyIndex::add(const Position& at, Summary change) {
  for (const Position::Step& step : std::span(at.steps.data(), levels_)) step.child().summary += change;
}

void KeyIndex::insert(Position at, Record record) {
  guesses_.size = 0;
  if (size_++ == 0) {
    root_->items[0].node.reset(new Leaf());
    root_->size = leaves_ = 1;
    at = lower_bound(record.key());
  }
  if (at.leaf->size == fanout) make_room(at, record.key());
  Entry* const entries = at.leaf->items.data();
  std::move_backward(entries + at.slot, entries + at.leaf->size, entries + at.leaf->size + 1);
  entries[at.slot] = Entry(record);
  at.leaf->hints.insert(at.slot, ++at.leaf->size, at.leaf->key_at());
  add(at, summary_of(entries[at.slot]));
}

void KeyIndex::replace(const Position& at, Record record) {
  Entry& entry = at.leaf->items[at.slot];
  const Sums former = sums_of(entry.newest);
  entry = Entry(record);
  add(at, {sums_of(record) - former, entry.change});
}

void KeyIndex::recount(const Position& at, Record oldest) {
  Record newest = at.leaf->items[at.slot].newest;
  const auto freed = static_cast<std::int64_t>(newest.recount(oldest));
  for (const Position::Step& step : std::span(at.steps.data(), levels_))
    step.child().summary.sums.history_bytes -= freed;
}

void KeyIndex::erase(const Position& at) {
  guesses_.size = 0;
  --size_;
  Entry* const entries = at.leaf->items.data();
  add(at, {.sums = Sums() - sums_of(entries[at.slot].newest)});
  std::move(entries + at.slot + 1, entries + at.leaf->size, entries + at.slot);
  --at.leaf->size;
  at.leaf->hints.erase(at.slot);

  if (!merge<Entry>(at.steps[0])) return;
  --leaves_;
  for (std::size_t level = 1; level < levels_ && merge<Child>(at.steps[level]); ++level) --branches_;
  while (levels_ > 1 && root_->size == 1) {
    const std::unique_ptr<Branch> former = std::move(root_);
    root_.reset(static_cast<Branch*>(former->items[0].node.release()));
    --levels_;
    --branches_;
  }
}

template <typename Item>
KeyIndex::Summary KeyIndex::summary_of(const NodeOf<Item>& node, std::size_t first, std::size_t end) {
  const std::span items(node.items.data() + first, std::min(end, node.size) - first);
  if constexpr (std::is_same_v<Item, Entry>) std::ranges::for_each(items, &Entry::fetch);
  Summary sum;
  for (const Item& item : items) sum += summary_of(item);
  return sum;
}

Sums KeyIndex::sums() const { return summary_of(*root_).sums; }

Sums KeyIndex::sums_before(BytesView key) const {
  const Position at = lower_bound(key);
  if (at.leaf == nullptr) return {};
  // Each entry costs a look at its record, so the smaller part of the leaf is read.
  Sums sums = at.slot * 2 <= at.leaf->size ? summary_of(*at.leaf, 0, at.slot).sums
                                           : at.steps[0].child().summary.sums - summary_of(*at.leaf, at.slot).sums;
  for (std::size_t level = 0; level < levels_; ++level) {
    sums += summary_of(*at.steps[level].branch, 0, at.steps[level].place).sums;
  }
  return sums;
}

Record KeyIndex::newest_at(std::int64_t offset) const {
  const auto item_at = [&offset](const auto& node) {
    for (std::size_t i = 0;; ++i) {
      ASSERT(i < node.size);
      const std::int64_t bytes = summary_of(node.items[i]).sums.bytes();
      if (offset < bytes) return &node.items[i];
      offset -= bytes;
    }
  };
  const Node* node = root_.get();
  for (std::size_t level = 0; level < levels_; ++level) node = item_at(*static_cast<const Branch*>(node))->node.get();
  const auto& leaf = *static_cast<const Leaf*>(node);
  std::ranges::for_each(std::span(leaf.items.data(), leaf.size), &Entry::fetch);
  return item_at(leaf)->newest;
}

void KeyIndex::make_room(Position& at, BytesView key) {
  std::size_t level = 0;
  while (level < levels_ && at.steps[level].branch->size == fanout) ++level;
  if (level == levels_) {
    ASSERT(levels_ < levels_max);
    auto root = std::make_unique<Branch>();
    root->size = 1;
    root->items[0].summary = summary_of(*root_);
    root->items[0].node.reset(root_.release());
    root_ = std::move(root);
    at.steps[levels_++] = {root_.get(), 0};
    ++branches_;
  }
  // Keys that arrive in ascending order leave full nodes behind. Elsewhere both halves get free space.
  for (; level > 0; --level, ++branches_) {
    Position::Step& below = at.steps[level - 1];
    const std::size_t kept = below.place + 1 == fanout ? fanout - 1 : fanout / 2;
    Branch* const right = split<Child>(at.steps[level], kept, std::move(below.branch->items[kept].bound));
    if (below.place < kept) continue;
    below = {right, below.place - kept};
    ++at.steps[level].place;
  }
  const bool is_last = at.slot == fanout;
  const std::size_t kept = is_last ? fanout : fanout / 2;
  const BytesView bound = is_last ? key : at.leaf->items[kept].newest.key();
  Leaf* const right = split<Entry>(at.steps[0], kept, std::string(bound));
  ++leaves_;
  if (bound > key) return;
  at.leaf = right;
  at.slot -= kept;
  ++at.steps[0].place;
}

template <typename Item>
KeyIndex::NodeOf<Item>* KeyIndex::split(const Position::Step& step, std::size_t kept, std::string bound) {
  auto& left = static_cast<NodeOf<Item>&>(*step.child().node);
  auto* const right = new NodeOf<Item>();
  std::move(left.items.data() + kept, left.items.data() + left.size, right->items.data());
  right->size = left.size - kept;
  left.size = kept;
  const Summary moved = summary_of(*right);
  Summary& stayed = step.child().summary;
  stayed = {stayed.sums - moved.sums, 0};
  for (std::size_t i = 0; i < kept; ++i)
    stayed.newest_change = std::max(stayed.newest_change, change_of(left.items[i]));

  Child* const children = step.branch->items.data();
  std::move_backward(children + step.place + 1, children + step.branch->size, children + step.branch->size + 1);
  children[step.place + 1] = {std::move(bound), std::unique_ptr<Node, Free>(right), moved};
  ++step.branch->size;
  // A full node that only gets a neighbour keeps its hints.
  if (right->size > 0) left.rebuild_hints();
  right->rebuild_hints();
  step.branch->rebuild_hints();
  return right;
}

template <typename Item>
bool KeyIndex::merge(const Position::Step& step) {
  auto& node = static_cast<NodeOf<Item>&>(*step.child().node);
  Child* const children = step.branch->items.data();
  Child* gone = children + step.place;
  if (step.place + 1 < step.branch->size) {
    ++gone;
    auto& next = static_cast<NodeOf<Item>&>(*gone->node);
    if (node.size > 0 && node.size + next.size > fanout / 2) return false;
    if constexpr (std::is_same_v<Item, Child>) next.items[0].bound = std::move(gone->bound);
    std::move(next.items.data(), next.items.data() + next.size, node.items.data() + node.size);
    node.size += next.size;
    node.rebuild_hints();
    step.child().summary += gone->summary;
  } else if (node.size > 0) {
    return false;
  }
  std::move(gone + 1, children + step.branch->size, gone);
  children[--step.branch->size] = Child();
  step.branch->rebuild_hints();
  return true;
}

struct KeyIndex::Seen {
  std::size_t keys = 0;
  std::size_t leaves = 0;
  std::size_t branches = 0;
  Record last;
};

KeyIndex::Summary KeyIndex::check(const Node& node, std::size_t level, BytesView bound, Seen& seen) {
  ASSERT(node.size <= fanout);
  if (level == 0) {
    const auto& leaf = static_cast<const Leaf&>(node);
    for (std::size_t i = 0; i < leaf.size; ++i) {
      const Entry& entry = leaf.items[i];
      ASSERT(entry.newest.key() >= bound);
      ASSERT(entry.change == Entry(entry.newest).change);
      ASSERT(!seen.last || seen.last.key() < entry.newest.key());
      seen.last = entry.newest;
    }
    ASSERT(leaf.hints.fit(leaf.keys(), leaf.key_at()));
    ++seen.leaves;
    seen.keys += leaf.size;
    return summary_of(leaf);
  }
  ++seen.branches;
  Summary sum;
  const auto& branch = static_cast<const Branch&>(node);
  ASSERT(branch.hints.fit(branch.keys(), branch.key_at()));
  for (std::size_t i = 0; i < branch.size; ++i) {
    const Child& child = branch.items[i];
    ASSERT(child.node->size > 0);
    ASSERT(i == 0 || seen.last.key() < child.bound);
    const Summary exact = check(*child.node, level - 1, i == 0 ? bound : child.bound, seen);
    ASSERT(child.summary.sums == exact.sums);
    ASSERT(child.summary.newest_change >= exact.newest_change);
    sum += child.summary;
  }
  return sum;
}

void KeyIndex::check_invariants() const {
  Seen seen;
  check(*root_, levels_, {}, seen);
  ASSERT(seen.keys == size_);
  ASSERT(seen.leaves == leaves_);
  ASSERT(seen.branches == branches_);
}

}  // namespace metastore::mvcc
