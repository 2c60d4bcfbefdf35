#include "server/metrics/metrics_page.h"

namespace metastore::server {
namespace {

constexpr std::string_view type_names[] = {"counter", "gauge", "histogram"};

/// Writes `number` divided by 10 to the power of `decimals`, without trailing zeros.
std::string fixed_point(__uint128_t number, std::size_t decimals) {
  std::string text;
  for (; number > 0 || text.size() <= decimals; number /= 10) text += static_cast<char>('0' + number % 10);
  text.insert(decimals, 1, '.');
  text.erase(0, text.find_first_not_of('0'));
  return {text.rbegin(), text.rend() - (text.front() == '.' ? 1 : 0)};
}

}  // namespace

MetricsPage& MetricsPage::family(std::string_view name, MetricType type, std::string_view help) {
  name_ = name;
  text_.append("# HELP ").append(name).append(" ").append(help).append("\n");
  text_.append("# TYPE ").append(name).append(" ").append(type_names[static_cast<std::size_t>(type)]).append("\n");
  return *this;
}

MetricsPage& MetricsPage::sample(const HistogramView& value, MetricUnit unit, MetricLabels labels) {
  const std::size_t decimals = unit == MetricUnit::plain ? 0 : unit == MetricUnit::nanoseconds ? 9 : 6;
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < value.bounds.size(); ++i) {
    count += value.counts[i];
    sample("_bucket", labels, fixed_point(value.bounds[i], decimals), std::to_string(count));
  }
  count += value.counts.back();
  sample("_bucket", labels, "+Inf", std::to_string(count));
  sample("_sum", labels, {}, fixed_point(__uint128_t{value.sum_high} << 64 | value.sum, decimals));
  return sample("_count", labels, {}, std::to_string(count));
}

MetricsPage& MetricsPage::sample(std::string_view suffix, MetricLabels labels, std::string_view bound,
                                 std::string_view value) {
  text_.append(name_).append(suffix);
  bool is_first = true;
  for (const auto& [name, text] : labels) label(name, text, is_first);
  if (!bound.empty()) label("le", bound, is_first);
  if (!is_first) text_ += '}';
  text_.append(" ").append(value).append("\n");
  return *this;
}

void MetricsPage::label(std::string_view name, std::string_view value, bool& is_first) {
  text_ += is_first ? '{' : ',';
  is_first = false;
  text_.append(name).append("=\"");
  for (const char c : value) {
    if (c == '\\' || c == '"') text_ += '\\';
    if (c == '\n') {
      text_ += "\\n";
    } else {
      text_ += c;
    }
  }
  text_ += '"';
}

MetricsPage& MetricsPage::ratio(std::int64_t part, std::int64_t whole, MetricLabels labels) {
  return sample({}, labels, {},
                fixed_point(static_cast<std::uint64_t>(part) * 1'000'000 / static_cast<std::uint64_t>(whole), 6));
}

std::string MetricsPage::seconds(Duration duration) {
  const __int128_t nanoseconds = duration.nanoseconds();
  return (nanoseconds < 0 ? "-" : "") +
         fixed_point(static_cast<__uint128_t>(nanoseconds < 0 ? -nanoseconds : nanoseconds), 9);
}

}  // namespace metastore::server
