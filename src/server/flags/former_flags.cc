#include "server/flags/former_flags.h"

#include <algorithm>

namespace metastore::server {

Status<std::string> obey_former_flags(Flags& flags) {
  for (const AbsentSetting& setting : flags.absent) {
    const AbsentFlag& former = *setting.flag;
    if (former.absence != Absence::gate && former.absence != Absence::renamed) continue;
    const std::string successor(former.successor);
    const std::string invalid = "invalid value \"" + setting.value + "\" for " + setting.spelled + ": ";
    if (former.is_boolean && !parse_boolean(setting.value)) return invalid + "parse error";
    if (former.absence == Absence::gate) {
      // The last mention of a gate counts.
      flags.feature_gates.insert(0, successor + "=" + setting.value + ",");
      continue;
    }
    if (setting.asks_for_nothing()) continue;
    const FlagRow& row = *std::ranges::find(flag_rows(), former.successor, &FlagRow::flag);
    if (!flags.given.insert(row.flag).second) {
      flags.warnings.push_back(setting.spelled + " is shadowed by --" + successor);
      continue;
    }
    const Complaint complaint = row.set(flags, former.successor_value.empty() ? setting.value : former.successor_value);
    if (!complaint.empty()) return invalid + std::string(complaint);
  }
  return Done{};
}

}  // namespace metastore::server
