// The sorted keys of the reference model, each with its versions. It is a treap in which a node knows how many keys
// exist below it, and when one of them has last changed. So a page of a list costs the checker no walk over its range.
#ifndef METASTORE_SIM_ORACLES_MODELS_KEY_HISTORY_H_
#define METASTORE_SIM_ORACLES_MODELS_KEY_HISTORY_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/history/operation.h"

namespace metastore::sim {

class KeyHistory {
 public:
  static constexpr std::int64_t latest = INT64_MAX;

  struct Version {
    static Version of(const KeyValue& kv) {
      return {kv.mod_revision, kv.version, kv.create_revision, kv.lease, kv.value};
    }
    KeyValue with(const std::string& key) const { return {key, value, create_revision, revision, version, lease}; }
    bool is_deleted() const { return version == 0; }

    std::int64_t revision = 0;
    std::int64_t version = 0;
    std::int64_t create_revision = 0;
    std::int64_t lease = 0;
    std::string value = {};
  };
  using Versions = std::vector<Version>;  ///< The oldest comes first.

  /// It keeps its address for as long as it has a version.
  struct Key {
    /// Null if the key did not exist then.
    const Version* at(std::int64_t revision) const;

    std::string name;
    Versions versions = {};
  };

  const Key* find(std::string_view name) const;
  /// Calls `change(Versions&)`.
  void edit(std::string_view name, const auto& change) { edit(root_, name, change); }
  /// Bounds: O(log keys), and as much for each key of the range that has changed since.
  std::int64_t count(const KeyRange& range, std::int64_t revision) const {
    return count(root_.get(), range, revision, false, false);
  }
  /// Calls `visitor(name, version)` for the keys that existed then. Stops and returns false as soon as that does.
  bool visit(const KeyRange& range, std::int64_t revision, const auto& visitor, bool is_descending = false) const {
    return visit(root_.get(), range, revision, visitor, is_descending);
  }
  /// Deleted keys too, in no order.
  std::vector<const Key*> all() const;

 private:
  struct Node : Key {
    std::uint32_t priority = 0;
    std::uint32_t live_keys = 0;  ///< Of its subtree, like the next.
    std::int64_t changed_at = 0;
    std::unique_ptr<Node> children[2] = {};
  };
  using Tree = std::unique_ptr<Node>;

  /// Whether the key lies before the range (-1), in it (0) or after it (1).
  static int side_of(const std::string& name, const KeyRange& range) {
    return name < range.begin ? -1 : range.contains(name) ? 0 : 1;
  }
  static std::int64_t count(const Node* node, const KeyRange& range, std::int64_t revision, bool is_left_inside,
                            bool is_right_inside);
  Tree make(std::string_view name);
  /// Restores the sums and the order of priorities at the root, or removes a root without versions.
  static void repair(Tree& tree);

  void edit(Tree& tree, std::string_view name, const auto& change) {
    if (tree == nullptr) tree = make(name);
    if (const int order = name.compare(tree->name); order != 0) {
      edit(tree->children[order > 0], name, change);
    } else {
      change(tree->versions);
    }
    repair(tree);
  }
  static bool visit(const Node* node, const KeyRange& range, std::int64_t revision, const auto& visitor,
                    bool is_descending) {
    if (node == nullptr || (node->live_keys == 0 && node->changed_at <= revision)) return true;
    const auto descend = [&](bool is_right) {
      return visit(node->children[is_right].get(), range, revision, visitor, is_descending);
    };
    if (const int side = side_of(node->name, range); side != 0) return descend(side < 0);
    const Version* const version = node->at(revision);
    return descend(is_descending) && (version == nullptr || visitor(node->name, *version)) && descend(!is_descending);
  }

  Tree root_;
  std::uint64_t drawn_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_KEY_HISTORY_H_
