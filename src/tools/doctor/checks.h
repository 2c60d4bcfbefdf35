// The checks of `metastore doctor`, from the production checklist. They read only pages of /accounting/setup, and
// compare no clocks of different machines.
#ifndef METASTORE_TOOLS_DOCTOR_CHECKS_H_
#define METASTORE_TOOLS_DOCTOR_CHECKS_H_

#include <vector>

#include "core/base/time.h"
#include "tools/client/accounting_answers.h"
#include "tools/doctor/diagnosis.h"

namespace metastore::tools::doctor {

Diagnosis diagnose(const std::vector<EndpointAnswer>& answers, Duration backup_age_max);

/// What the page of one member shows by itself.
void check_member(const Json& page, Diagnosis& diagnosis);

/// "40 s", "5 min", "26 h", "3 days".
std::string age_text(std::uint64_t milliseconds);
inline std::string own_name(const Json& page) { return name_of(page, id_of(page)); }

}  // namespace metastore::tools::doctor

#endif  // METASTORE_TOOLS_DOCTOR_CHECKS_H_
