#include "server/flags/feature_gates.h"

#include <algorithm>
#include <map>

#include "cli/values.h"
#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::server {

Result<FeatureGates, std::string> parse_feature_gates(std::string_view list) {
  std::map<std::string_view, bool> named;
  for (const std::string_view part : parts_of(list)) {
    if (part.empty()) continue;
    const std::size_t equals = part.find('=');
    const std::string_view name = trimmed(part.substr(0, equals));
    if (equals == std::string_view::npos) return "missing bool value for " + std::string(name);
    const auto value = cli::parse_boolean(trimmed(part.substr(equals + 1)));
    if (!value) return "invalid value of " + std::string(part);
    // A gate of etcd 3.8. Our Defragment never blocks, so either value changes nothing.
    if (name == "NonBlockingDefrag") continue;
    if (name != "AllAlpha" && name != "AllBeta" && !std::ranges::contains(feature_gates, name, &FeatureGate::name)) {
      return "unrecognized feature gate: " + std::string(name);
    }
    named[name] = *value;
  }
  FeatureGates gates;
  for (const FeatureGate& gate : feature_gates) {
    const auto found = named.find(named.contains(gate.name) ? gate.name : gate.is_beta ? "AllBeta" : "AllAlpha");
    if (found != named.end()) gates.*gate.is_on = found->second;
  }
  if (named["LeaseCheckpointPersist"] && !(gates.lease_checkpoint && (named["LeaseCheckpoint"] || named["AllAlpha"]))) {
    return std::string("enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint");
  }
  // Notes are always stored, as in etcd since 3.6.
  gates.lease_checkpoint_persist = gates.lease_checkpoint;
  return gates;
}

}  // namespace metastore::server
