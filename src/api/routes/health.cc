#include "api/routes/health.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/grpc/grpc.h"
#include "core/base/assert.h"
#include "core/base/json_text.h"

namespace metastore::api {

std::string_view HealthCheck::name(Check check) {
  switch (check) {
    case Check::data_corruption:
      return "data_corruption";
    case Check::serializable_read:
      return "serializable_read";
    case Check::linearizable_read:
      return "linearizable_read";
    case Check::non_learner:
      return "non_learner";
    case Check::peers:
      return "peers";
  }
  UNREACHABLE();
}

std::optional<HealthCheck> HealthCheck::begin(std::string_view target, const port::MemberFacts& facts) {
  const std::string_view path = path_of(target);
  if (path == "/health") return begin_health(target, facts);
  constexpr Check livez_checks[] = {Check::serializable_read};
  constexpr Check readyz_checks[] = {Check::data_corruption, Check::serializable_read, Check::linearizable_read,
                                     Check::non_learner, Check::peers};
  if (path.starts_with("/livez")) return begin_list("/livez", livez_checks, target, facts);
  if (path.starts_with("/readyz")) return begin_list("/readyz", readyz_checks, target, facts);
  return std::nullopt;
}

HealthCheck HealthCheck::begin_health(std::string_view target, const port::MemberFacts& facts) {
  HealthCheck health;
  health.page_ = "health";
  health.lists_checks_ = false;
  const bool is_serializable = std::ranges::contains(parameters(target, "serializable"), "true");
  const std::vector<std::string_view> excluded = parameters(target, "exclude");
  const std::vector<std::string> alarms = facts.alarms();
  const auto alarm = std::find_if(alarms.begin(), alarms.end(),
                                  [&](const std::string& name) { return !std::ranges::contains(excluded, name); });
  if (alarm != alarms.end()) {
    health.reason_ = "ALARM " + *alarm;
  } else if (facts.memory().is_crowded() && !std::ranges::contains(excluded, "NOSPACE")) {
    health.reason_ = "MEMORY FULL";
  } else if (!is_serializable && !facts.has_leader()) {
    health.reason_ = "RAFT NO LEADER";
  } else if (!is_serializable && (facts.sends_clients_away() || !facts.has_started())) {
    health.reason_ = "CANNOT SERVE";
  } else {
    health.results_.push_back({is_serializable ? Check::serializable_read : Check::linearizable_read, {}});
    health.is_learner_ = facts.is_learner();
  }
  return health;
}

std::optional<HealthCheck> HealthCheck::begin_list(std::string_view page, std::span<const Check> checks,
                                                   std::string_view target, const port::MemberFacts& facts) {
  HealthCheck health;
  health.page_ = page.substr(1);
  health.is_learner_ = facts.is_learner();
  health.is_verbose_ = !parameters(target, "verbose").empty();
  const std::string_view path = path_of(target);
  const std::vector<std::string_view> excluded = parameters(target, "exclude");
  for (const Check check : checks) {
    if (check == Check::peers && !std::ranges::contains(parameters(target, "include"), name(check))) continue;
    const bool is_path = path == std::string(page) + "/" + std::string(name(check));
    const bool is_included = path == page && !std::ranges::contains(excluded, name(check));
    if (is_path || is_included) health.results_.push_back({check, failure_of(check, facts)});
  }
  if (path != page && health.results_.empty()) return std::nullopt;
  return health;
}

std::string HealthCheck::failure_of(Check check, const port::MemberFacts& facts) {
  if (check == Check::data_corruption) {
    const std::vector<std::string> alarms = facts.alarms();
    const bool is_raised = std::ranges::contains(alarms, "CORRUPT");
    return is_raised ? "alarm activated: CORRUPT" : "";
  }
  if (check == Check::peers) return facts.awaits_peers() ? "not connected to all voters yet" : "";
  if (check == Check::linearizable_read && facts.sends_clients_away()) return "this member sends its clients away";
  if (check == Check::linearizable_read && !facts.has_started()) return "this member does not serve clients yet";
  if (!facts.is_learner()) return "";
  if (check == Check::linearizable_read && !facts.has_leader()) return std::string(text(ErrorCode::no_leader));
  return check == Check::non_learner ? "not supported for learner" : "";
}

std::optional<Bytes> HealthCheck::next_probe() {
  while (next_ < results_.size() && (!probes(results_[next_].check) || !results_[next_].failure.empty())) ++next_;
  if (next_ == results_.size()) return std::nullopt;
  // RangeRequest: key=1 bytes "health", serializable=7 bool.
  constexpr std::string_view linearizable_probe = "\x0a\x06health";
  constexpr std::string_view serializable_probe = "\x0a\x06health\x38\x01";
  const bool is_serializable = results_[next_].check == Check::serializable_read || is_learner_;
  return Bytes::copy_of(is_serializable ? serializable_probe : linearizable_probe);
}

void HealthCheck::on_answer(std::optional<std::string_view> error) {
  if (error.has_value()) {
    results_[next_].failure = *error;
    if (!lists_checks_) reason_ = "RANGE ERROR:" + std::string(*error);
  }
  ++next_;
}

HttpResponse HealthCheck::response() const {
  // Errors end in a line end, as those of Go's http.Error().
  if (!lists_checks_) {
    JsonText json;
    json.string("health", reason_.empty() ? "true" : "false").string("reason", reason_);
    if (reason_.empty()) return {200, plain_text, json.object()};
    return {503, plain_text, json.line()};
  }
  bool has_passed = true;
  std::string lines;
  for (const auto& [check, failure] : results_) {
    has_passed &= failure.empty();
    lines += failure.empty() ? "[+]" + std::string(name(check)) + " ok\n"
                             : "[-]" + std::string(name(check)) + " failed: " + failure + "\n";
  }
  if (!has_passed) return {503, plain_text, lines + "\n"};
  return {200, plain_text, (is_verbose_ ? lines : "") + "ok\n"};
}

void HealthCheck::count(HealthCounts& counts) const {
  const auto add = [](HealthCounts::Outcomes& outcomes, bool succeeded) {
    ++(succeeded ? outcomes.successes : outcomes.errors);
    outcomes.last = succeeded;
  };
  if (!lists_checks_) return add(counts.health, reason_.empty());
  for (const CheckResult& result : results_) add(counts.checks[{page_, name(result.check)}], result.failure.empty());
}

HttpResponse metrics_response(std::string text) {
  return {200, "text/plain; version=0.0.4; charset=utf-8", std::move(text)};
}

HttpResponse version_response(const port::Versions& versions) {
  JsonText json;
  json.string("etcdserver", versions.server);
  json.string("etcdcluster", versions.cluster.empty() ? "not_decided" : versions.cluster);
  json.string("storage", versions.storage.empty() ? "unknown" : versions.storage);
  return {200, json_text, json.object()};
}

HttpResponse not_found() { return {404, plain_text, "404 page not found\n"}; }

HttpResponse method_not_allowed() {
  return {405, plain_text, "Method Not Allowed\n", header_line("Allow", "GET, HEAD")};
}

}  // namespace metastore::api
