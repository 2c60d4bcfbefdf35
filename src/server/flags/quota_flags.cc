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
  if (text.find('*') != std::string_view::npos) return "* must be the whole last segment, as in /registry/*/";
  while (!text.empty()) {
    const std::optional<char> byte = take_byte(text);
    if (!byte) return R"(a backslash must begin \xNN or \\)";
    rule.prefix += *byte;
  }
  return "";
}

std::string_view read_quota_limit(std::string_view text, std::int64_t backend_bytes, mvcc::QuotaRule& rule) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  const std::string_view unit = trimmed(text.substr(digits.size()));
  rule.counts_keys = unit == "keys";
  const std::optional<std::uint64_t> number = cli::parse_size(rule.counts_keys || unit == "%" ? digits : text);
  if (!number) return "the quota must be a whole number of bytes, or have a unit, such as 25%, 1GiB or 100000keys";
  if (number == 0) return "the quota must be more than 0";
  rule.limit = static_cast<std::int64_t>(*number);
  if (unit != "%") return "";
  if (rule.limit > 100) return "a percentage must be at most 100";
  if (backend_bytes < 0) return "a percentage needs a --quota-backend-bytes that is not negative";
  rule.limit = std::max<std::int64_t>(1, backend_bytes / 100 * rule.limit + backend_bytes % 100 * rule.limit / 100);
  return "";
}

std::string_view read_quota_rule(std::string_view text, std::int64_t backend_bytes, mvcc::QuotaRule& rule) {
  if (std::ranges::count(text, '=') != 1) return "a rule is PREFIX=QUOTA, and commas separate the rules";
  const std::size_t sign = text.find('=');
  const std::string_view wrong = read_quota_prefix(trimmed(text.substr(0, sign)), rule);
  return wrong.empty() ? read_quota_limit(trimmed(text.substr(sign + 1)), backend_bytes, rule) : wrong;
}

}  // namespace

Result<std::vector<mvcc::QuotaRule>, std::string> parse_prefix_quotas(std::string_view list,
                                                                      std::int64_t backend_bytes) {
  std::vector<mvcc::QuotaRule> rules;
  for (const std::string_view text : parts_of(list)) {
    if (text.empty()) continue;
    const std::string_view wrong = read_quota_rule(text, backend_bytes, rules.emplace_back());
    if (!wrong.empty()) return "'" + to_notation(text) + "': " + std::string(wrong);
  }
  return rules;
}

}  // namespace metastore::server
