// The keys that an undo looks at: those that have one of several prefixes or match one of several patterns. Only the
// ranges that can have such keys are read.
#ifndef METASTORE_SERVER_UNDO_SELECTION_H_
#define METASTORE_SERVER_UNDO_SELECTION_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"

namespace metastore::server::undo {

/// As in a request: an `end` of one zero byte means that there is no end.
struct KeySpan {
  std::string from;
  std::string end;

  static KeySpan of_key(const std::string& key) { return {key, key + '\0'}; }
  bool operator==(const KeySpan&) const = default;
};

class Selection {
 public:
  /// Both take the notation of notation.h, and return false if it is wrong.
  [[nodiscard]] bool add_prefix(std::string_view text) { return add(text, false); }
  /// A pattern must match the whole key. `*` stands for any bytes, and `?` for one byte.
  [[nodiscard]] bool add_pattern(std::string_view text) { return add(text, true); }

  bool empty() const { return patterns_.empty(); }
  /// Bounds: O(bytes of the key * bytes of the patterns).
  bool contains(BytesView key) const;
  /// Sorted and disjoint. Each selected key is in one of them.
  std::vector<KeySpan> spans() const;

 private:
  /// Bytes from 0 to 255, and the two wildcards.
  using Pattern = std::vector<std::int16_t>;

  bool add(std::string_view text, bool has_wildcards);

  std::vector<Pattern> patterns_;
};

}  // namespace metastore::server::undo

#endif  // METASTORE_SERVER_UNDO_SELECTION_H_
