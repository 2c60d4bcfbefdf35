#include "server/logging/log_lines.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "core/base/utf8.h"

namespace metastore::server {
namespace {

constexpr std::string_view replacement = "\\ufffd";

void append_string(std::string& out, std::string_view text) {
  out += '"';
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    const char c = text[0];
    if (length == 0) {
      out += replacement;
    } else if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (c == '\n') {
      out += "\\n";
    } else if (length == 1 && static_cast<unsigned char>(c) < 0x20) {
      constexpr std::string_view digits = "0123456789abcdef";
      out += "\\u00";
      out += digits[static_cast<unsigned char>(c) >> 4];
      out += digits[static_cast<unsigned char>(c) & 15];
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(length == 0 ? 1 : length);
  }
  out += '"';
}

template <typename Integer>
void append_number(std::string& out, Integer value, std::size_t width = 0) {
  std::array<char, 24> digits;
  const char* end = std::to_chars(digits.begin(), digits.end(), value).ptr;
  const std::string_view text(digits.data(), static_cast<std::size_t>(end - digits.data()));
  out.append(text.size() < width ? width - text.size() : 0, '0');
  out.append(text);
}

// The calendar of days since 1970-01-01, after Howard Hinnant's "chrono-compatible low-level date algorithms".
void append_date(std::string& out, std::int64_t days) {
  const std::int64_t shifted = days + 719'468;
  const std::int64_t era = (shifted >= 0 ? shifted : shifted - 146'096) / 146'097;
  const std::int64_t day_of_era = shifted - era * 146'097;
  const std::int64_t year_of_era = (day_of_era - day_of_era / 1'460 + day_of_era / 36'524 - day_of_era / 146'096) / 365;
  const std::int64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
  const std::int64_t month_from_march = (5 * day_of_year + 2) / 153;
  const std::int64_t day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
  const std::int64_t month = month_from_march < 10 ? month_from_march + 3 : month_from_march - 9;
  append_number(out, year_of_era + era * 400 + (month <= 2 ? 1 : 0), 4);
  out += '-';
  append_number(out, month, 2);
  out += '-';
  append_number(out, day, 2);
}

/// The last folder and the file name of a path, as in zap's short caller.
std::string_view short_path(std::string_view path) {
  const std::size_t name = path.rfind('/');
  if (name == std::string_view::npos || name == 0) return path;
  const std::size_t folder = path.rfind('/', name - 1);
  return folder == std::string_view::npos ? path : path.substr(folder + 1);
}

std::string_view level_name(LogLevel level) {
  constexpr std::array<std::string_view, 4> names = {"debug", "info", "warn", "error"};
  return names[static_cast<std::size_t>(level)];
}

void append_value(std::string& out, const LogField& field) {
  if (const auto* text = get_if<std::string>(&field.value)) {
    append_string(out, *text);
  } else if (const auto* number = get_if<std::uint64_t>(&field.value)) {
    append_number(out, *number);
  } else {
    append_number(out, get_as<std::int64_t>(field.value));
  }
}

std::string caller_of(const LogLine& line) {
  return std::string(short_path(line.source.file)) + ":" + std::to_string(line.source.line);
}

void append_console_line(std::string& out, WallTime time, const LogLine& line) {
  append_time(out, time);
  out.append("\t")
      .append(level_name(line.level))
      .append("\t")
      .append(caller_of(line))
      .append("\t")
      .append(line.message);
  for (const LogField& field : line.fields) {
    out += &field == &line.fields.front() ? "\t{" : ", ";
    append_string(out, field.key);
    out += ": ";
    append_value(out, field);
  }
  out += line.fields.empty() ? "\n" : "}\n";
}

/// Takes a number of exactly so many digits, and then one of `separators` if there are any. -1 if that fails.
std::int64_t take_digits(std::string_view& text, std::size_t digits, std::string_view separators) {
  const std::size_t size = digits + (separators.empty() ? 0 : 1);
  if (text.size() < size || text.find_first_not_of("0123456789") < digits) return -1;
  if (!separators.empty() && separators.find(text[digits]) == std::string_view::npos) return -1;
  std::int64_t number = 0;
  for (const char digit : text.substr(0, digits)) number = number * 10 + (digit - '0');
  text.remove_prefix(size);
  return number;
}

/// Days since 1970. None if there is no such day, or its nanoseconds do not fit into 63 bits.
std::optional<std::int64_t> days_of(std::int64_t year, std::int64_t month, std::int64_t day) {
  const auto leap_days = [](std::int64_t until) { return until / 4 - until / 100 + until / 400; };
  const std::array<std::int64_t, 12> lengths = {
      31, 28 + leap_days(year) - leap_days(year - 1), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
  if (year < 1970 || year > 2261 || month < 1 || month > 12) return std::nullopt;
  if (day < 1 || day > lengths[static_cast<std::size_t>(month - 1)]) return std::nullopt;
  std::int64_t days = (year - 1970) * 365 + leap_days(year - 1) - leap_days(1969) + day - 1;
  for (std::size_t i = 0; std::cmp_less(i + 1, month); ++i) days += lengths[i];
  return days;
}

}  // namespace

void append_time(std::string& out, WallTime time) {
  const std::int64_t microseconds = time.unix_nanoseconds / 1'000;
  const std::int64_t seconds = microseconds / 1'000'000;
  append_date(out, seconds / 86'400);
  out += 'T';
  append_number(out, seconds / 3'600 % 24, 2);
  out += ':';
  append_number(out, seconds / 60 % 60, 2);
  out += ':';
  append_number(out, seconds % 60, 2);
  out += '.';
  append_number(out, microseconds % 1'000'000, 6);
  out += 'Z';
}

std::optional<WallTime> parse_time(std::string_view text) {
  const std::int64_t year = take_digits(text, 4, "-");
  const std::int64_t month = take_digits(text, 2, "-");
  const std::optional<std::int64_t> days = days_of(year, month, take_digits(text, 2, "Tt "));
  const std::int64_t hour = take_digits(text, 2, ":");
  const std::int64_t minute = take_digits(text, 2, ":");
  const std::int64_t seconds = take_digits(text, 2, "");
  if (!days || std::min({hour, minute, seconds}) < 0 || hour > 23 || minute > 59 || seconds > 60) return std::nullopt;
  Duration time = Duration::seconds(((*days * 24 + hour) * 60 + minute) * 60 + seconds);
  if (text.starts_with('.') || text.starts_with(',')) {
    text.remove_prefix(1);
    for (std::int64_t unit = 100'000'000; text.find_first_of("0123456789") == 0; unit /= 10)
      time = time + Duration::nanoseconds(take_digits(text, 1, "") * unit);
  }
  if (text == "Z" || text == "z") return WallTime{time.nanoseconds()};
  if (!text.starts_with('+') && !text.starts_with('-')) return std::nullopt;
  const std::int64_t sign = text.front() == '+' ? 1 : -1;
  text.remove_prefix(1);
  // etcd's log has no colon here.
  const std::int64_t hours = take_digits(text, 2, text.size() == 4 ? "" : ":");
  const std::int64_t minutes = take_digits(text, 2, "");
  if (std::min(hours, minutes) < 0 || !text.empty()) return std::nullopt;
  return WallTime{(time - Duration::seconds(sign * (hours * 60 + minutes) * 60)).nanoseconds()};
}

void append_log_line(std::string& out, WallTime time, const LogLine& line, LogFormat format) {
  if (format == LogFormat::console) return append_console_line(out, time, line);
  out += "{\"level\":\"";
  out += level_name(line.level);
  out += "\",\"ts\":\"";
  append_time(out, time);
  out += "\",\"caller\":";
  append_string(out, caller_of(line));
  out += ",\"msg\":";
  append_string(out, line.message);
  for (const LogField& field : line.fields) {
    out += ',';
    append_string(out, field.key);
    out += ':';
    append_value(out, field);
  }
  out += "}\n";
}

std::string hexadecimal(std::uint64_t id) {
  std::array<char, 16> digits;
  return std::string(digits.data(), std::to_chars(digits.begin(), digits.end(), id, 16).ptr);
}

}  // namespace metastore::server
