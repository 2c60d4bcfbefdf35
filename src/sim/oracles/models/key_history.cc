#include "sim/oracles/models/key_history.h"

#include <utility>

namespace metastore::sim {

const KeyHistory::Version* KeyHistory::Key::at(std::int64_t revision) const {
  const auto later = versions.back().revision <= revision
                         ? versions.end()
                         : std::ranges::upper_bound(versions, revision, {}, &Version::revision);
  return later == versions.begin() || std::prev(later)->is_deleted() ? nullptr : &*std::prev(later);
}

const KeyHistory::Key* KeyHistory::find(std::string_view name) const {
  const Node* node = root_.get();
  while (node != nullptr && node->name != name) node = node->children[name > node->name].get();
  return node;
}

std::vector<const KeyHistory::Key*> KeyHistory::all() const {
  std::vector<const Node*> nodes;
  if (root_ != nullptr) nodes.push_back(root_.get());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (const Tree& child : nodes[i]->children) {
      if (child != nullptr) nodes.push_back(child.get());
    }
  }
  return {nodes.begin(), nodes.end()};
}

std::int64_t KeyHistory::count(const Node* node, const KeyRange& range, std::int64_t revision, bool is_left_inside,
                               bool is_right_inside) {
  if (node == nullptr) return 0;
  const bool is_inside = is_left_inside && is_right_inside;
  if (is_inside && node->changed_at <= revision) return node->live_keys;
  if (const int side = is_inside ? 0 : side_of(node->name, range); side != 0)
    return count(node->children[side < 0].get(), range, revision, is_left_inside, is_right_inside);
  return count(node->children[0].get(), range, revision, is_left_inside, true) + (node->at(revision) != nullptr) +
         count(node->children[1].get(), range, revision, true, is_right_inside);
}

KeyHistory::Tree KeyHistory::make(std::string_view name) {
  // Knuth's linear congruential generator.
  drawn_ = drawn_ * 6'364'136'223'846'793'005U + 1'442'695'040'888'963'407U;
  return std::make_unique<Node>(Node{{std::string(name)}, static_cast<std::uint32_t>(drawn_ >> 32)});
}

void KeyHistory::repair(Tree& tree) {
  const auto priority = [](const Tree& one) { return one != nullptr ? std::int64_t{one->priority} : -1; };
  const bool is_right = priority(tree->children[1]) > priority(tree->children[0]);
  if (tree->versions.empty() || priority(tree->children[is_right]) > priority(tree)) {
    Tree top = std::move(tree->children[is_right]);
    if (top == nullptr) return tree.reset();
    tree->children[is_right] = std::move(top->children[!is_right]);
    repair(tree);
    top->children[!is_right] = std::move(tree);
    tree = std::move(top);
  }
  tree->live_keys = !tree->versions.back().is_deleted();
  tree->changed_at = tree->versions.back().revision;
  for (const Tree& child : tree->children) {
    if (child == nullptr) continue;
    tree->live_keys += child->live_keys;
    tree->changed_at = std::max(tree->changed_at, child->changed_at);
  }
}

}  // namespace metastore::sim
