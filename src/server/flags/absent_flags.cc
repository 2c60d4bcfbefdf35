#include "server/flags/absent_flags.h"

#include <algorithm>
#include <array>

namespace metastore::server {
namespace {

constexpr AbsentFlag ignored(std::string_view flag, std::string_view idle) { return {.flag = flag, .idle = idle}; }
constexpr AbsentFlag ignored_boolean(std::string_view flag, std::string_view idle) {
  return {.flag = flag, .idle = idle, .is_boolean = true};
}

constexpr std::array absent_rows = {
    AbsentFlag{.flag = "discovery",
               .absence = Absence::bootstrap,
               .why = "discovery by etcd's v2 API has ended; use --discovery-token and --discovery-endpoints"},
    ignored("max-snapshots", "5"),
    ignored("v2-deprecation", ""),
    // etcd ignores these as well.
    ignored_boolean("cluster-active-size", ""),
    ignored_boolean("cluster-remove-delay", ""),
    ignored_boolean("cluster-sync-interval", ""),
    ignored_boolean("config", ""),
    ignored_boolean("force", ""),
    ignored_boolean("max-result-buffer", ""),
    ignored_boolean("max-retry-attempts", ""),
    ignored_boolean("peer-heartbeat-interval", ""),
    ignored_boolean("peer-election-timeout", ""),
    ignored_boolean("retry-interval", ""),
    ignored_boolean("snapshot", ""),
    ignored_boolean("v", ""),
    ignored_boolean("vv", ""),
    ignored_boolean("test.coverprofile", ""),
    ignored_boolean("test.outputdir", ""),
};

}  // namespace

std::span<const AbsentFlag> absent_flags() { return absent_rows; }

bool AbsentSetting::asks_for_nothing() const {
  if (value.empty() || value == flag->idle) return true;
  constexpr std::array<std::string_view, 5> no = {"0", "f", "F", "FALSE", "False"};
  constexpr std::array<std::string_view, 5> yes = {"1", "t", "T", "TRUE", "True"};
  const auto& same = flag->idle == "true" ? yes : no;
  const bool is_set = flag->is_boolean && !flag->idle.empty();
  return is_set && std::find(same.begin(), same.end(), value) != same.end();
}

}  // namespace metastore::server
