#include "tools/doctor/diagnosis.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/json_text.h"
#include "tools/client/accounting_answers.h"

namespace metastore::tools::doctor {
namespace {

constexpr std::string_view never_checked =
    "Check yourself: the supervisor, the clients' endpoints and certificates, alerts, and a restore of your backups.";

std::string listed(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

}  // namespace

void Diagnosis::add(const std::string& member, Finding finding) {
  const auto is_same = [&](const Finding& other) {
    return std::tie(other.check, other.fact) == std::tie(finding.check, finding.fact);
  };
  auto found = std::ranges::find_if(findings, is_same);
  if (found == findings.end())
    found = findings.insert(std::ranges::upper_bound(findings, finding.level, {}, &Finding::level), std::move(finding));
  if (!member.empty() && !std::ranges::contains(found->members, member)) found->members.push_back(member);
}

bool Diagnosis::is_ok() const {
  return failures.empty() && !std::ranges::contains(findings, Level::problem, &Finding::level);
}

std::string Diagnosis::text() const {
  std::string text;
  const auto line = [&](const std::string& words) { text += printable(words) + "\n"; };
  for (const Finding& finding : findings) {
    line((finding.level == Level::problem ? "PROBLEM  " : "ADVICE   ") +
         (finding.members.empty() ? "cluster" : listed(finding.members)) + ": " + finding.fact);
    line("         " + finding.effect);
    line("         " + finding.remedy);
    line("");
  }
  for (const std::string& failure : failures) line("NOT CHECKED  " + failure);
  for (const auto& [check, names] : unchecked)
    line("Not checked" + (names.empty() ? "" : " on " + listed(names)) + ": " + check + ".");
  line(std::string(never_checked));
  const auto problems = static_cast<std::size_t>(std::ranges::count(findings, Level::problem, &Finding::level));
  line("Checked " + listed(members) + ". Problems: " + std::to_string(problems) +
       ". Advice: " + std::to_string(findings.size() - problems) + ".");
  return text;
}

std::string Diagnosis::json() const {
  JsonText json(JsonStyle::visible);
  json.flag("ok", is_ok()).strings("members", members);
  json.table("findings", findings, [&](const Finding& finding) {
    json.string("level", finding.level == Level::problem ? "problem" : "advice").string("check", finding.check);
    json.strings("members", finding.members);
    json.string("fact", finding.fact).string("effect", finding.effect).string("remedy", finding.remedy);
  });
  json.strings("failures", failures);
  json.table("unchecked", unchecked,
             [&](const auto& one) { json.string("reason", one.first).strings("members", one.second); });
  return json.line();
}

}  // namespace metastore::tools::doctor
