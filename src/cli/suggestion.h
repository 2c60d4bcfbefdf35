// Finds the name that was probably meant: one that is two edits away at most, or one that the typed word begins.
#ifndef METASTORE_CLI_SUGGESTION_H_
#define METASTORE_CLI_SUGGESTION_H_

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace metastore::cli {

/// The Levenshtein distance.
inline std::size_t edits_between(std::string_view typed, std::string_view name) {
  std::vector<std::size_t> edits(name.size() + 1);
  std::iota(edits.begin(), edits.end(), 0);
  for (const char letter : typed) {
    std::size_t diagonal = edits[0]++;
    for (std::size_t i = 1; i < edits.size(); ++i)
      diagonal =
          std::exchange(edits[i], std::min({edits[i] + 1, edits[i - 1] + 1, diagonal + (letter != name[i - 1])}));
  }
  return edits.back();
}

class Suggestion {
 public:
  explicit Suggestion(std::string_view typed) : typed_(typed) {}

  void consider(std::string_view name, const std::string& shown) {
    std::size_t cost = edits_between(typed_, name);
    if (cost > 2 || (2 * cost >= name.size() && !std::ranges::is_permutation(name, typed_)))
      cost = typed_.size() > 2 && name.starts_with(typed_) ? 3 : SIZE_MAX;
    if (cost >= best_cost_) return;
    best_cost_ = cost;
    best_ = shown;
  }
  const std::string& best() const { return best_; }
  std::string clause() const { return best_.empty() ? "" : " (did you mean " + best_ + "?)"; }
  std::string line() const { return best_.empty() ? "" : "Did you mean " + best_ + "?\n"; }

 private:
  std::string typed_;
  std::string best_;
  std::size_t best_cost_ = SIZE_MAX;
};

}  // namespace metastore::cli

#endif  // METASTORE_CLI_SUGGESTION_H_
