// One call of the Snapshot RPC, and its oracle. The call may fail. If it ends with OK, the file must hold all that
// the member had applied when it was asked, and no compacted record. A cluster that is restored from it must have
// exactly the state that the member had at the file's entry.
#ifndef METASTORE_SIM_CLIENTS_BACKUP_CALL_H_
#define METASTORE_SIM_CLIENTS_BACKUP_CALL_H_

#include <cstdint>
#include <optional>
#include <string>

#include "sim/clients/client.h"
#include "sim/transport/client_call.h"
#include "sim/transport/client_transport.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class BackupCall {
 public:
  /// It reads at intervals of `pause`. The member has applied `applied`. `restored` counts the clusters of all calls.
  BackupCall(Stage& stage, ClientTransport& transport, Duration pause, LogIndex applied, std::uint64_t& restored);

  /// Whether the call has ended and all of it is checked.
  bool is_over() const { return call_.is_over() && !read_timer_.is_pending(); }
  /// Requires: is_over().
  const std::optional<std::string>& error() const { return call_.error(); }

 private:
  void on_news();
  void read();
  /// These two return what is wrong, or "".
  std::string take(BytesView message);
  std::string check_file();

  Stage& stage_;
  const Duration pause_;
  const LogIndex applied_when_asked_;
  std::uint64_t& restored_;
  Calling<&BackupCall::on_news> news_{*this};
  Calling<&BackupCall::read> reading_{*this};
  Timer read_timer_;
  std::string file_;
  bool has_file_ = false;
  std::optional<std::uint64_t> remaining_bytes_;
  ClientCall call_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_BACKUP_CALL_H_
