// The grammar that all scripts of this repository share (tests/script/script.h), for the simulator's scenarios: words
// separated by spaces, quotes with the escapes \0, \n, \", \\ and \xNN, times and numbers. Text that it writes is read
// back as the same value.
#ifndef METASTORE_SIM_PLAN_WORDS_H_
#define METASTORE_SIM_PLAN_WORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace metastore::sim {

std::vector<std::string> split_words(std::string_view line);
/// Quoted if necessary.
std::string quoted_word(std::string_view word);

std::optional<std::int64_t> parse_integer(std::string_view text);
std::optional<std::uint64_t> parse_count(std::string_view text);
/// As in a flag: "1.5s", "20ms", "1m30s".
std::optional<Duration> parse_duration(std::string_view text);
/// Exact to the nanosecond. Uses the largest unit that needs no fraction, or else seconds with as many digits as
/// necessary, such as "0.000020001s".
std::string duration_text(Duration duration);

/// Reads words from left to right, and "name=value" words at any position.
class WordReader {
 public:
  explicit WordReader(std::vector<std::string> words) : words_(std::move(words)) {}

  bool is_empty() const { return words_.empty(); }
  /// Removes and returns the first word; "" if there is none.
  std::string take();
  const std::string& peek() const { return words_.front(); }
  /// Removes this word if it is there, and returns whether it was.
  bool take_flag(std::string_view name);
  /// Removes the first "name=value" and returns its value.
  std::optional<std::string> take_value(std::string_view name);
  /// The same for a number. If the value is not a number, is_wrong() becomes true.
  std::int64_t take_number(std::string_view name, std::int64_t fallback);
  std::uint64_t take_count(std::string_view name, std::uint64_t fallback);
  Duration take_duration(std::string_view name, Duration fallback);
  bool is_wrong() const { return is_wrong_; }
  /// Removes the next word, which must be an opening brace, up to its closing brace. Returns the words between them, or
  /// none if there is no such pair.
  std::optional<std::vector<std::string>> take_braces();
  /// All remaining words.
  const std::vector<std::string>& rest() const { return words_; }

 private:
  std::vector<std::string> words_;
  bool is_wrong_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_WORDS_H_
