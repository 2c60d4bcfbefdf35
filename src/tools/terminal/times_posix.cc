#include "tools/terminal/times_posix.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

namespace metastore::tools {
namespace {

std::optional<WallTime> wall_time_of(absl::Time time) {
  if (time < absl::UnixEpoch() || time > absl::FromUnixNanos(INT64_MAX)) return std::nullopt;
  return WallTime{absl::ToUnixNanos(time)};
}

std::optional<absl::Time> parse_as(const std::string& format, const std::string& text) {
  absl::Time time;
  return absl::ParseTime(format, text, &time, nullptr) ? std::optional(time) : std::nullopt;
}

/// Removes the spaces at the start of `text`, and then takes the characters of `set` that follow.
std::string take_run(std::string& text, const char* set) {
  text.erase(0, text.find_first_not_of(' '));
  std::string run = text.substr(0, text.find_first_not_of(set));
  text.erase(0, run.size());
  return run;
}

/// "1h30m", "2 days 3 hours ago"
std::optional<absl::Duration> parse_age(std::string text) {
  const std::pair<std::string_view, absl::Duration> units[] = {
      {" ns ", absl::Nanoseconds(1)},
      {" us ", absl::Microseconds(1)},
      {" ms ", absl::Milliseconds(1)},
      {" s sec secs second seconds ", absl::Seconds(1)},
      {" m min mins minute minutes ", absl::Minutes(1)},
      {" h hr hrs hour hours ", absl::Hours(1)},
      {" d day days ", absl::Hours(24)},
      {" w week weeks ", absl::Hours(7 * 24)},
  };
  if (text.ends_with(" ago")) text.resize(text.size() - 4);
  if (text.starts_with('-') || text.starts_with('+')) text.erase(0, 1);
  absl::Duration age;
  do {
    double count = 0;
    if (!absl::SimpleAtod(take_run(text, "0123456789."), &count)) return std::nullopt;
    const std::string word = " " + take_run(text, "abcdefghijklmnopqrstuvwxyz") + " ";
    const auto* const unit = std::ranges::find_if(units, [&](const auto& one) { return one.first.contains(word); });
    if (unit == std::end(units)) return std::nullopt;
    age += unit->second * count;
  } while (!text.empty());
  return age;
}

/// None if the zone of $TZ cannot be loaded, as in an image without tzdata. Abseil would take UTC instead.
std::optional<absl::TimeZone> local_zone() {
  const char* const variable = std::getenv("TZ");
  const std::string_view name = variable == nullptr ? "" : variable;
  const bool may_be_utc = name.empty() || name.ends_with("UTC") || name == "UTC0";
  const absl::TimeZone zone = absl::LocalTimeZone();
  return zone != absl::UTCTimeZone() || may_be_utc ? std::optional(zone) : std::nullopt;
}

/// Removes the zone from the end of `text`.
std::optional<absl::TimeZone> take_zone(std::string& text) {
  for (const std::string_view name : {"utc", "gmt", "z"}) {
    if (!text.ends_with(name)) continue;
    text.resize(text.size() - name.size());
    return absl::UTCTimeZone();
  }
  const std::size_t sign = text.find_first_of("+-", text.find(':'));
  if (sign == std::string::npos) return local_zone();
  const std::optional<absl::Time> midnight = parse_as("%Ez", text.substr(sign));
  if (!midnight) return std::nullopt;
  text.resize(sign);
  return absl::FixedTimeZone(static_cast<int>(-absl::ToUnixSeconds(*midnight)));
}

/// Requires: `text` has a date and no zone.
std::optional<absl::Time> parse_in_zone(const std::string& text, absl::TimeZone zone) {
  for (const char* format : {"%E4Y-%m-%d %H:%M:%E*S", "%E4Y-%m-%d %H:%M", "%E4Y-%m-%d"}) {
    const std::optional<absl::Time> as_utc = parse_as(format, text);
    if (!as_utc) continue;
    const absl::TimeZone::CivilInfo civil = absl::UTCTimeZone().At(*as_utc);
    const absl::TimeZone::TimeInfo found = zone.At(civil.cs);
    if (found.kind == absl::TimeZone::TimeInfo::UNIQUE) return found.pre + civil.subsecond;
  }
  return std::nullopt;
}

}  // namespace

WallTime wall_clock() {
  return {std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count()};
}

std::optional<WallTime> parse_typed_time(std::string_view typed, WallTime wall_now) {
  const absl::Time now = absl::FromUnixNanos(wall_now.unix_nanoseconds);
  std::string text = absl::AsciiStrToLower(std::string(typed));
  absl::RemoveExtraAsciiWhitespace(&text);
  if (text == "now") return wall_now;
  if (const std::optional<absl::Duration> age = parse_age(text)) return wall_time_of(now - *age);
  const std::optional<absl::TimeZone> zone = take_zone(text);
  if (!zone) return std::nullopt;
  const auto date = [&](int days_ago) { return absl::FormatCivilTime(absl::ToCivilDay(now, *zone) - days_ago) + " "; };
  text = absl::StrReplaceAll(text, {{"today ", date(0)}, {"yesterday ", date(1)}, {"t", " "}, {",", "."}});
  const bool has_date = text.contains('-');
  if (!has_date && !text.contains(':')) return std::nullopt;
  std::optional<absl::Time> time = parse_in_zone(has_date ? text : date(0) + text, *zone);
  if (!has_date && time > now) time = parse_in_zone(date(1) + text, *zone);
  return time ? wall_time_of(*time) : std::nullopt;
}

std::string local_time_text(WallTime time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S %Ez", absl::FromUnixNanos(time.unix_nanoseconds), absl::LocalTimeZone());
}

std::string period_text(const std::string& from, const std::string& to) {
  if (from.empty() || to.empty()) return !from.empty() ? "from " + from + " on" : !to.empty() ? "up to " + to : "";
  return "from " + from + " to " + to;
}

}  // namespace metastore::tools
