#include "server/flags/former_flags.h"

#include <algorithm>

namespace metastore::server {

Status<std::string> obey_former_flags(Flags& flags) {
  for (const cli::AbsentSetting& setting : flags.absent) {
    const cli::AbsentFlag& former = *setting.flag;
    if (former.absence != cli::Absence::gate && former.absence != cli::Absence::renamed) continue;
    const std::string successor(former.successor);
    const std::string invalid = "invalid value \"" + setting.value + "\" for " + setting.spelled + ": ";
    if (former.is_boolean && !cli::parse_boolean(setting.value)) return invalid + "parse error";
    if (former.absence == cli::Absence::gate) {
      // The last mention of a gate counts.
      flags.feature_gates.insert(0, successor + "=" + setting.value + ",");
      continue;
    }
    if (setting.asks_for_nothing()) continue;
    const cli::FlagRow& row = *std::ranges::find(cli::member_flags(), former.successor, &cli::FlagRow::name);
    if (!flags.given.insert(row.name).second) {
      flags.warnings.push_back(setting.spelled + " is shadowed by --" + successor);
      continue;
    }
    const Complaint complaint = flags.set(row, former.successor_value.empty() ? setting.value : former.successor_value);
    if (!complaint.empty()) return invalid + std::string(complaint);
  }
  return Done{};
}

}  // namespace metastore::server
