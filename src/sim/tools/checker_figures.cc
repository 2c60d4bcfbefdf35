#include "sim/tools/checker_figures.h"

#include <algorithm>

#include "core/base/integer.h"
#include "core/base/urls.h"
#include "sim/oracles/suite/recording_oracles.h"

namespace metastore::sim {
namespace {

/// The number of the first sample that begins so, in billionths if it has a fraction. 0 if there is none.
std::int64_t sample_in(std::string_view text, const std::string& beginning) {
  const std::size_t begin = text.find("\nmetastore_checker_" + beginning);
  if (begin == std::string_view::npos) return 0;
  const std::string_view line = text.substr(begin, text.find('\n', begin + 1) - begin);
  std::string digits(line.substr(line.rfind(' ') + 1));
  std::erase(digits, '.');
  return std::max<std::int64_t>(to_integer<std::int64_t>(digits).value_or(0), 0);
}

std::string violations_of(Oracle oracle) { return "violations_total{oracle=\"" + oracle_name(oracle) + "\","; }

}  // namespace

CheckerFigures::CheckerFigures(std::string_view text)
    : last_{static_cast<std::uint64_t>(sample_in(text, "trace_file{")),
            {sample_in(text, "trace_file_timestamp")},
            static_cast<std::uint64_t>(sample_in(text, "trace_turn"))},
      covered_until_{sample_in(text, "covered_timestamp_seconds")},
      position_{sample_in(text, "position_timestamp_seconds")},
      checked_until_{sample_in(text, "checked_timestamp_seconds")},
      checked_(Duration::nanoseconds(sample_in(text, "checked_seconds_total"))),
      skipped_(Duration::nanoseconds(sample_in(text, "skipped_seconds_total"))) {
  for (const Oracle oracle : replay_oracles)
    violations_[oracle] = static_cast<std::uint64_t>(sample_in(text, violations_of(oracle)));
}

Duration CheckerFigures::pass_until(WallTime time) {
  const WallTime before = std::exchange(position_, std::max(position_, time));
  return before == WallTime() ? Duration()
                              : Duration::nanoseconds(position_.unix_nanoseconds - before.unix_nanoseconds);
}

void CheckerFigures::on_turn(const TracePosition& turn, WallTime time, bool is_checked) {
  Duration& total = is_checked ? checked_ : skipped_;
  total = total + pass_until(time);
  last_ = turn;
  position_ = time;
  if (!is_checked) return;
  // The time of a turn follows a step of the clock only at the next anchor.
  covered_until_ = time < checked_until_ ? time : std::max(covered_until_, time);
  checked_until_ = time;
}

std::uint64_t CheckerFigures::violations() const {
  std::uint64_t sum = 0;
  for (const auto& [oracle, count] : violations_) sum += count;
  return sum;
}

std::string CheckerFigures::text(std::string_view member, WallTime now, Duration lag) const {
  const std::string label = "member=\"" + url_encoded(member) + "\"} ";
  std::string text;
  const auto describe = [&](const std::string& name, const char* help) {
    text += "# HELP metastore_checker_" + name + " " + help + "\n# TYPE metastore_checker_" + name +
            (name.ends_with("_total") ? " counter\n" : " gauge\n");
  };
  const auto seconds = [&](const std::string& name, const char* help, std::int64_t nanoseconds) {
    constexpr std::int64_t billion = 1'000'000'000;
    describe(name, help);
    text += "metastore_checker_" + name + "{" + label + std::to_string(nanoseconds / billion) + "." +
            std::to_string(billion + nanoseconds % billion).substr(1) + "\n";
  };
  const auto number = [&](const std::string& name, const char* help, std::uint64_t value) {
    describe(name, help);
    text += "metastore_checker_" + name + "{" + label + std::to_string(value) + "\n";
  };
  describe("violations_total", "Violations of the guarantees.");
  for (const auto& [oracle, count] : violations_)
    text += "metastore_checker_" + violations_of(oracle) + label + std::to_string(count) + "\n";
  seconds("checked_timestamp_seconds", "Time of the newest turn that was checked.", checked_until_.unix_nanoseconds);
  seconds("covered_timestamp_seconds", "The same, or the present while the member is idle.",
          covered_until_.unix_nanoseconds);
  number("trace_file", "Number of the trace file with the last turn that was read.", last_.file);
  seconds("trace_file_timestamp_seconds", "When that file began.", last_.file_began.unix_nanoseconds);
  number("trace_turn", "Number of that turn in its run.", last_.turn);
  seconds("position_timestamp_seconds", "Time up to which all was checked or skipped.", position_.unix_nanoseconds);
  seconds("checked_seconds_total", "Time of the member that was checked.", checked_.nanoseconds());
  seconds("skipped_seconds_total", "Time of the member that was not checked.", skipped_.nanoseconds());
  seconds("lag_seconds", "Age of the turn that is being checked; 0 at the end of the trace.",
          std::max(lag, Duration()).nanoseconds());
  seconds("updated_timestamp_seconds", "When this file was written.", now.unix_nanoseconds);
  return text;
}

}  // namespace metastore::sim
