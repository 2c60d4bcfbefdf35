// The keys that an undo looks at: those that have one of several prefixes or match one of several patterns, or those of
// one namespace of Kubernetes. Only the ranges that can have such keys are read.
#ifndef METASTORE_TOOLS_UNDO_SELECTION_H_
#define METASTORE_TOOLS_UNDO_SELECTION_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"

namespace metastore::tools::undo {

/// As in a request: an `end` of one zero byte means that there is no end.
struct KeySpan {
  std::string from;
  std::string end;

  static KeySpan of_key(const std::string& key) { return {key, key + '\0'}; }
  static KeySpan of_prefix(const std::string& prefix);
  bool operator==(const KeySpan&) const = default;
};

class Selection {
 public:
  /// Both take the notation of core/base/text.h, and return false if it is wrong.
  [[nodiscard]] bool add_prefix(std::string_view text) { return add(text, false); }
  /// A pattern must match the whole key. `*` stands for any bytes, and `?` for one byte.
  [[nodiscard]] bool add_pattern(std::string_view text) { return add(text, true); }
  /// Selects the namespace's own key and its objects. `root` is as for object_key().   Requires: empty().
  void set_namespace(const std::string& root, const std::string& name);

  bool empty() const { return patterns_.empty() && !is_namespace(); }
  bool is_namespace() const { return !namespace_.empty(); }
  const std::string& namespace_key() const { return namespace_key_; }
  /// Bounds: O(bytes of the key * bytes of the patterns).
  bool contains(BytesView key) const;
  /// Sorted and disjoint. Each selected key is in one of them.
  std::vector<KeySpan> spans() const;
  /// A key after `key`, such that no selected key lies between them.
  std::string next(const std::string& key) const;

 private:
  /// Bytes from 0 to 255, and the two wildcards.
  using Pattern = std::vector<std::int16_t>;

  bool add(std::string_view text, bool has_wildcards);

  std::vector<Pattern> patterns_;
  std::string root_;
  std::string namespace_;
  std::string namespace_key_;
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_SELECTION_H_
