// Matches observed changes with the writes that explain them. Each change gets one write, and each write explains at
// most one change. Adding a change may reassign the writes of earlier ones, so the answer is exact even if many writes
// are equal.
// Source: augmenting paths in a bipartite graph (Berge, 1957), found breadth first.
#ifndef METASTORE_SIM_ORACLES_KV_ASSIGNMENT_H_
#define METASTORE_SIM_ORACLES_KV_ASSIGNMENT_H_

#include <cstddef>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace metastore::sim {

/// Changes are numbered in the order in which they are added. The caller numbers the writes.
class Assignment {
 public:
  explicit Assignment(std::size_t writes) : change_of_(writes) {}

  /// Assigns one of `writes` to a new change. Returns false and changes nothing if all of them are needed elsewhere.
  /// Bounds: O(sum of the sizes of all `writes` so far).
  bool add(std::vector<std::size_t> writes) {
    const std::size_t added = changes_.size();
    changes_.push_back({std::move(writes), std::nullopt});
    // For each write, the change from which the search reached it.
    std::vector<std::optional<std::size_t>> reached_from(change_of_.size());
    for (std::deque<std::size_t> wanting = {added}; !wanting.empty(); wanting.pop_front()) {
      for (const std::size_t write : changes_[wanting.front()].writes) {
        if (reached_from[write]) continue;
        reached_from[write] = wanting.front();
        if (!change_of_[write]) {
          move_along(reached_from, write);
          return true;
        }
        wanting.push_back(*change_of_[write]);
      }
    }
    changes_.pop_back();
    return false;
  }

  /// Removes the change that was added last.
  void remove_last() {
    change_of_[*changes_.back().write].reset();
    changes_.pop_back();
  }

 private:
  struct Change {
    std::vector<std::size_t> writes;   ///< The writes that would explain it.
    std::optional<std::size_t> write;  ///< The write that is assigned to it.
  };

  /// Every change on the path to the free write passes its own write to the change before it.
  void move_along(const std::vector<std::optional<std::size_t>>& reached_from, std::size_t free) {
    for (std::optional<std::size_t> write = free; write;) {
      Change& change = changes_[*reached_from[*write]];
      change_of_[*write] = *reached_from[*write];
      write = std::exchange(change.write, write);
    }
  }

  std::vector<Change> changes_;
  std::vector<std::optional<std::size_t>> change_of_;  ///< Indexed by write.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_ASSIGNMENT_H_
