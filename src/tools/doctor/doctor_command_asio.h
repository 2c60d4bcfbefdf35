// `metastore doctor`: checks a running cluster against the production checklist (docs/reference/doctor.md).
#ifndef METASTORE_TOOLS_DOCTOR_DOCTOR_COMMAND_ASIO_H_
#define METASTORE_TOOLS_DOCTOR_DOCTOR_COMMAND_ASIO_H_

#include "cli/arguments.h"

namespace metastore::tools::doctor {

cli::Exit run_command(cli::Arguments& arguments);

}  // namespace metastore::tools::doctor

#endif  // METASTORE_TOOLS_DOCTOR_DOCTOR_COMMAND_ASIO_H_
