#include "server/flags/quota_flags.h"

#include <algorithm>
#include <optional>

#include "cli/values.h"
#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::server {
namespace {

/// These three return what is wrong, or "".
std::string_view read_quota_prefix(std::string_view text, mvcc::QuotaRule& rule) {
  if (text.empty()) return "the prefix is empty";
  if (text.starts_with('\'') || text.starts_with('"')) return "it begins with a quotation mark; leave it out";
  rule.is_for_children = text == "*/" || text.ends_with("/*/");
  if (rule.is_for_children) text.remove_suffix(2);
  if (text.contains('*')) return "* must be the whole last segment, as in /registry/*/";
  while (!text.empty()) {
    const std::optional<char> byte = take_byte(text);
    if (!byte) return R"(a backslash must begin \xNN or \\)";
    rule.prefix += *byte;
  }
  return "";
}

std::string_view read_quota_limit(std::string_view text, std::int64_t backend_bytes, mvcc::QuotaRule& rule) {
  const std::string_view number = text.substr(0, text.find_first_not_of("0123456789."));
  const std::string_view digits = number.substr(0, number.find('.'));
  const std::string_view fraction = number.substr(std::min(number.size(), digits.size() + 1));
  const std::string_view unit = trimmed(text.substr(number.size()));
  rule.counts_keys = unit == "keys";
  const std::string size_unit(rule.counts_keys || unit == "%" ? "" : unit);
  const std::optional<std::uint64_t> whole = cli::parse_size(std::string(digits) + size_unit);
  const std::uint64_t unit_bytes = cli::parse_size("1" + size_unit).value_or(1);
  const bool may_have_fraction = (unit == "%" || unit_bytes > 1) && fraction.size() <= 6 && cli::parse_size(fraction);
  if (!whole || (digits != number && !may_have_fraction))
    return "the quota must be a whole number of bytes, or have a unit, such as 12.5%, 1.5GiB or 100000keys";
  constexpr std::uint64_t million = 1'000'000;
  const std::uint64_t millionths = *cli::parse_size(std::string(fraction).append(6 - fraction.size(), '0'));
  if (*whole == 0 && millionths == 0) return "the quota must be more than 0";
  std::uint64_t limit = *whole + unit_bytes * millionths / million;
  if (unit == "%") {
    if (*whole + (millionths > 0) > 100) return "a percentage must be at most 100";
    if (backend_bytes < 0) return "a percentage needs a --quota-backend-bytes that is not negative";
    const auto all = static_cast<std::uint64_t>(backend_bytes);
    const std::uint64_t share = *whole * million + millionths;
    limit = all / (100 * million) * share + all % (100 * million) * share / (100 * million);
  }
  rule.limit = static_cast<std::int64_t>(std::max<std::uint64_t>(limit, 1));
  return "";
}

/// Whether the rule would be an exception to a rule with *, if it had a final slash.
bool lacks_final_slash(const mvcc::QuotaRule& rule, const std::vector<mvcc::QuotaRule>& rules) {
  return !rule.is_for_children && std::ranges::any_of(rules, [&](const mvcc::QuotaRule& other) {
    return other.is_for_children && rule.prefix.starts_with(other.prefix) && rule.prefix != other.prefix &&
           rule.prefix.find('/', other.prefix.size()) == std::string::npos;
  });
}

std::string_view read_quota_rule(std::string_view text, std::int64_t backend_bytes, mvcc::QuotaRule& rule) {
  if (std::ranges::count(text, '=') != 1) return "a rule is PREFIX=QUOTA, and commas separate the rules";
  const std::size_t sign = text.find('=');
  const std::string_view wrong = read_quota_prefix(trimmed(text.substr(0, sign)), rule);
  return wrong.empty() ? read_quota_limit(trimmed(text.substr(sign + 1)), backend_bytes, rule) : wrong;
}

}  // namespace

Result<std::vector<mvcc::QuotaRule>, std::string> parse_prefix_quotas(std::string_view list, std::int64_t backend_bytes,
                                                                      std::vector<std::string>& warnings) {
  std::vector<mvcc::QuotaRule> rules;
  for (const std::string_view text : parts_of(list)) {
    if (text.empty()) continue;
    const std::string_view wrong = read_quota_rule(text, backend_bytes, rules.emplace_back());
    if (!wrong.empty()) return "'" + to_notation(text) + "': " + std::string(wrong);
    // A larger number is probably meant as bytes.
    if (text.back() >= '0' && text.back() <= '9' && rules.back().limit <= 1'000'000)
      warnings.push_back("--prefix-quotas: '" + to_notation(text) + "' has no unit, so it means " +
                         std::to_string(rules.back().limit) + " bytes; add B, % or keys");
  }
  for (const mvcc::QuotaRule& rule : rules) {
    if (lacks_final_slash(rule, rules))
      warnings.push_back("--prefix-quotas: '" + to_notation(rule.prefix) +
                         "' has no final slash, so it is no exception, and the rule with * applies too");
  }
  return rules;
}

}  // namespace metastore::server
