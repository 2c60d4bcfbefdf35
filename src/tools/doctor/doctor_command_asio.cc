#include "tools/doctor/doctor_command_asio.h"

#include "tools/client/accounting_client_asio.h"
#include "tools/doctor/checks.h"

namespace metastore::tools::doctor {

cli::Exit run_command(cli::Arguments& arguments) {
  AccountingClient client(client_settings(arguments), true);
  const Duration backup_age_max = arguments.duration("max-backup-age", "1ms", "3650d");
  if (arguments.mistake) return *arguments.mistake;
  if (const auto opened = client.open(); !opened) return cli::failed(opened.error());
  const Diagnosis diagnosis = diagnose(client.ask("/accounting/setup"), backup_age_max);
  cli::Exit exit{diagnosis.is_ok() ? 0 : 1, arguments.writes_json() ? diagnosis.json() : diagnosis.text(), {}};
  if (!diagnosis.members.empty()) return exit;
  if (!arguments.writes_json()) exit.to_stdout.clear();
  for (const std::string& failure : diagnosis.failures) exit.to_stderr += cli::failed(failure).to_stderr;
  return exit;
}

}  // namespace metastore::tools::doctor
