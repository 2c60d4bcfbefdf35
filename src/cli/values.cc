#include "cli/values.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

namespace metastore::cli {
namespace {

using Parsed = Result<std::uint64_t, std::string_view>;

constexpr std::string_view parse_error = "parse error";
constexpr std::string_view range_error = "value out of range";

Parsed read_digits(std::string_view text, int base) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error == std::errc::result_out_of_range) return range_error;
  return error == std::errc() && end == text.data() + text.size() ? Parsed(number) : parse_error;
}

// Like Go's strconv.ParseUint with base 0, except that digits cannot be separated by underscores.
Parsed read_number(std::string_view text) {
  const std::string_view prefix = text.substr(0, 2);
  if (prefix == "0x" || prefix == "0X") return read_digits(text.substr(2), 16);
  if (prefix == "0b" || prefix == "0B") return read_digits(text.substr(2), 2);
  if (prefix == "0o" || prefix == "0O") return read_digits(text.substr(2), 8);
  return read_digits(text, text.starts_with('0') ? 8 : 10);
}

// Like Go's strconv.ParseInt with base 0.
Parsed read_integer(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  const Parsed number = read_number(text);
  if (!number) return number.error();
  if (number.value() > std::uint64_t{INT64_MAX} + (negative ? 1 : 0)) return range_error;
  return negative ? 0 - number.value() : number.value();
}

/// Removes the unit at the front of `text` and returns its nanoseconds; 0 if there is no unit.
std::int64_t take_unit(std::string_view& text, bool has_days) {
  constexpr std::int64_t second = 1'000'000'000;
  constexpr std::pair<std::string_view, std::int64_t> units[] = {
      {"ns", 1},     {"us", 1'000},      {"\u00b5s", 1'000},    {"\u03bcs", 1'000},    {"ms", 1'000'000},
      {"s", second}, {"m", 60 * second}, {"h", 3'600 * second}, {"d", 86'400 * second}};
  for (const auto& [unit, nanoseconds] : units) {
    if (!text.starts_with(unit) || (unit == "d" && !has_days)) continue;
    text.remove_prefix(unit.size());
    return nanoseconds;
  }
  return 0;
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Like Go's time.ParseDuration: "1h15m", "-1.5s", "0".
Parsed read_duration(std::string_view text, bool has_days) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty()) return parse_error;
  std::int64_t total = 0;
  if (text == "0") text = {};
  while (!text.empty()) {
    std::int64_t whole = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), whole);
    if (error == std::errc::result_out_of_range || text[0] == '-') return parse_error;
    bool has_digits = error == std::errc();
    if (has_digits) text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    std::string_view fraction;
    if (text.starts_with('.')) {
      text.remove_prefix(1);
      const auto past = std::find_if_not(text.begin(), text.end(), is_digit);
      fraction = text.substr(0, static_cast<std::size_t>(past - text.begin()));
      text.remove_prefix(fraction.size());
      has_digits = has_digits || !fraction.empty();
    }
    std::int64_t unit = take_unit(text, has_days);
    if (!has_digits || unit == 0) return parse_error;
    std::int64_t part = 0;
    if (__builtin_mul_overflow(whole, unit, &part) || __builtin_add_overflow(total, part, &total)) return parse_error;
    for (const char digit : fraction) {
      unit /= 10;
      if (__builtin_add_overflow(total, (digit - '0') * unit, &total)) return parse_error;
    }
  }
  return static_cast<std::uint64_t>(negative ? -total : total);
}

std::optional<Duration> as_duration(const Parsed& parsed) {
  if (!parsed) return std::nullopt;
  return Duration::nanoseconds(static_cast<std::int64_t>(parsed.value()));
}

}  // namespace

Result<std::uint64_t, std::string_view> parse_value(ValueKind kind, std::string_view text) {
  switch (kind) {
    case ValueKind::boolean:
      return parse_boolean(text) ? Parsed(std::uint64_t{*parse_boolean(text)}) : parse_error;
    case ValueKind::number:
      return read_number(text);
    case ValueKind::integer:
      return read_integer(text);
    case ValueKind::decimal:
      return read_digits(text, 10);
    case ValueKind::size:
      return read_number(text) || !parse_size(text) ? read_number(text) : *parse_size(text);
    case ValueKind::duration:
    case ValueKind::period:
      return read_duration(text, kind == ValueKind::period);
    case ValueKind::seconds:
      return read_duration(std::string(text) + (text.find_first_not_of("0123456789.") == text.npos ? "s" : ""), true);
    default:
      return std::uint64_t{0};
  }
}

std::optional<bool> parse_boolean(std::string_view text) {
  constexpr std::string_view yes[] = {"1", "t", "T", "true", "TRUE", "True"};
  constexpr std::string_view no[] = {"0", "f", "F", "false", "FALSE", "False"};
  if (std::ranges::contains(yes, text)) return true;
  return std::ranges::contains(no, text) ? std::optional(false) : std::nullopt;
}

std::optional<Duration> parse_duration(std::string_view text) { return as_duration(read_duration(text, false)); }

std::optional<Duration> parse_period(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : as_duration(read_duration(text, true));
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  std::uint64_t bytes = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), bytes);
  std::string_view unit(end, text.data() + text.size());
  unit.remove_prefix(unit.starts_with(' '));
  unit.remove_suffix(unit.ends_with('B'));
  const bool is_binary = unit.size() == 2 && unit[1] == 'i';
  const std::size_t power = unit.empty() ? 0 : std::string_view("KMGT").find(unit[0]) + 1;
  if (error != std::errc() || unit.size() != (power > 0 ? 1U + is_binary : 0U) ||
      bytes > UINT64_MAX >> (10 * power + 1))
    return std::nullopt;
  for (std::size_t i = 0; i < power; ++i) bytes *= is_binary ? 1'024 : 1'000;
  return bytes;
}

}  // namespace metastore::cli
