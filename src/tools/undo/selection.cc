#include "tools/undo/selection.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "core/base/text.h"
#include "tools/undo/kubernetes.h"

namespace metastore::tools::undo {
namespace {

constexpr std::int16_t any_bytes = -1;
constexpr std::int16_t any_byte = -2;

/// After a mismatch only the last star takes one more byte, because it can take all that an earlier one could.
bool matches(std::span<const std::int16_t> pattern, BytesView key) {
  std::size_t at = 0;
  std::size_t behind_star = 0;  // 0: there was none.
  std::size_t star_end = 0;
  for (std::size_t in_key = 0; in_key < key.size();) {
    const bool has_more = at < pattern.size();
    if (has_more && pattern[at] == any_bytes) {
      behind_star = ++at;
      star_end = in_key;
    } else if (has_more && (pattern[at] == any_byte || pattern[at] == static_cast<std::uint8_t>(key[in_key]))) {
      ++at;
      ++in_key;
    } else if (behind_star > 0) {
      at = behind_star;
      in_key = ++star_end;
    } else {
      return false;
    }
  }
  return std::ranges::all_of(pattern.subspan(at), [](std::int16_t part) { return part == any_bytes; });
}

}  // namespace

KeySpan KeySpan::of_prefix(const std::string& prefix) {
  const std::string zero(1, '\0');
  std::string end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  if (!end.empty()) end.back() = static_cast<char>(static_cast<std::uint8_t>(end.back()) + 1);
  return {prefix.empty() ? zero : prefix, end.empty() ? zero : end};
}

bool Selection::add(std::string_view text, bool has_wildcards) {
  Pattern pattern;
  while (!text.empty()) {
    const char first = text[0];
    const std::optional<char> byte = take_byte(text);
    if (!byte) return false;
    const bool is_wildcard = has_wildcards && (first == '*' || first == '?');
    pattern.push_back(!is_wildcard   ? std::int16_t{static_cast<std::uint8_t>(*byte)}
                      : first == '*' ? any_bytes
                                     : any_byte);
  }
  if (!has_wildcards) pattern.push_back(any_bytes);
  if (pattern.empty()) return false;
  patterns_.push_back(std::move(pattern));
  return true;
}

void Selection::set_namespace(const std::string& root, const std::string& name) {
  root_ = root;
  namespace_ = name;
  namespace_key_ = root + "namespaces/" + name;
}

std::string Selection::next(const std::string& key) const {
  const std::optional<ObjectKey> object = is_namespace() ? object_key(root_, key) : std::nullopt;
  if (!object || object->namespace_name.empty() || object->namespace_name == namespace_) return key + '\0';
  const std::string resource(object->resource);
  const std::string ours = resource + namespace_ + "/";
  return key < ours ? ours : KeySpan::of_prefix(resource).end;
}

bool Selection::contains(BytesView key) const {
  if (is_namespace())
    return key == namespace_key_ || object_key(root_, key).value_or(ObjectKey()).namespace_name == namespace_;
  return std::ranges::any_of(patterns_, [&](const Pattern& pattern) { return matches(pattern, key); });
}

std::vector<KeySpan> Selection::spans() const {
  if (is_namespace()) return {KeySpan::of_prefix(root_)};
  // The bytes before the first wildcard, and whether they are a whole key. A prefix sorts before the equal key.
  std::set<std::pair<std::string, bool>> starts;
  for (const Pattern& pattern : patterns_) {
    const auto wildcard = std::ranges::find_if(pattern, [](std::int16_t part) { return part < 0; });
    starts.emplace(std::string(pattern.begin(), wildcard), wildcard == pattern.end());
  }
  std::vector<KeySpan> spans;
  const std::string* last_prefix = nullptr;
  for (const auto& [start, is_key] : starts) {
    if (last_prefix != nullptr && start.starts_with(*last_prefix)) continue;
    spans.push_back(is_key ? KeySpan::of_key(start) : KeySpan::of_prefix(start));
    if (!is_key) last_prefix = &start;
  }
  return spans;
}

}  // namespace metastore::tools::undo
