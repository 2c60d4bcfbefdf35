// The pages /health, /livez, /readyz, /version and /metrics (etcd: HTTP paths). A health check reads a key as a client
// would. Values and pure functions: HttpExchange sends the reads.
#ifndef METASTORE_API_ROUTES_HEALTH_H_
#define METASTORE_API_ROUTES_HEALTH_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/http_message.h"
#include "core/base/bytes.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

/// Results of the health checks since the start.
struct HealthCounts {
  struct Outcomes {
    std::uint64_t successes = 0;
    std::uint64_t errors = 0;
    bool last = false;  ///< The last one succeeded.
  };
  Outcomes health;  ///< Of /health.
  /// Of /livez and /readyz, by page and check. A check is here once it was made.
  std::map<std::pair<std::string_view, std::string_view>, Outcomes> checks;
};

/// One request for a health page: its checks, which are made one after another, and their results.
class HealthCheck {
 public:
  /// The checks that `target` asks for. Those that need no read are already made. None if the path is not a health
  /// page.
  static std::optional<HealthCheck> begin(std::string_view target, const port::MemberFacts& facts);

  /// The next RangeRequest for the replica. None once the response is ready.
  std::optional<Bytes> next_probe();
  /// The result of next_probe(): an error, or nothing if the read succeeded.
  void on_answer(std::optional<std::string_view> error);
  /// Requires: next_probe() has returned none.
  HttpResponse response() const;
  /// Adds the results.
  void count(HealthCounts& counts) const;

 private:
  enum class Check : std::uint8_t { data_corruption, serializable_read, linearizable_read, non_learner, peers };
  struct CheckResult {
    Check check;
    std::string failure;  ///< Empty if the check passed or is not made yet.
  };

  static HealthCheck begin_health(std::string_view target, const port::MemberFacts& facts);
  /// /livez and /readyz. None if the path names a check that the page does not have.
  static std::optional<HealthCheck> begin_list(std::string_view page, std::span<const Check> checks,
                                               std::string_view target, const port::MemberFacts& facts);
  /// The result of a check that needs no read.
  static std::string failure_of(Check check, const port::MemberFacts& facts);
  static std::string_view name(Check check);
  static bool probes(Check check) { return check == Check::serializable_read || check == Check::linearizable_read; }

  std::string_view page_;     ///< A literal: "health", "livez" or "readyz".
  bool lists_checks_ = true;  ///< False for /health, which returns one reason instead.
  bool is_verbose_ = false;
  bool is_learner_ = false;  ///< A learner serves no linearizable reads. It is healthy if it has a leader and can read.
  std::string reason_;       ///< Of /health.
  std::vector<CheckResult> results_;
  std::size_t next_ = 0;  ///< The first check that may still need a probe.
};

/// The page of /metrics.
HttpResponse metrics_response(std::string text);
HttpResponse version_response(const port::Versions& versions);
HttpResponse not_found();
/// The page allows only GET.
HttpResponse method_not_allowed();

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_HEALTH_H_
