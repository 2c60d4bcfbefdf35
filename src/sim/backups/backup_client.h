// Saves snapshots through the Snapshot RPC while the faults go on, and judges them. A call may fail. If it ends with a
// hash, the file must hold all that the member had applied when it was asked, and a cluster that is restored from it
// must have exactly the state that the member had at the file's entry.
#ifndef METASTORE_SIM_BACKUPS_BACKUP_CLIENT_H_
#define METASTORE_SIM_BACKUPS_BACKUP_CLIENT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/action.h"
#include "sim/clients/client.h"
#include "sim/clients/client_transport.h"
#include "sim/clients/stream_call.h"
#include "sim/machine.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class BackupClient {
 public:
  /// The machines may be created later.
  BackupClient(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines);
  ~BackupClient();
  BackupClient(const BackupClient&) = delete;
  BackupClient& operator=(const BackupClient&) = delete;

  /// Call this after each event. It spreads the plan's backups evenly over the workload.
  void on_event();
  /// Gives up the former call.
  void perform(const SaveSnapshot& save);
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void begin();
  void on_news();
  void read();
  /// These two return what is wrong, or "".
  std::string take(BytesView message);
  std::string judge_file();

  Stage& stage_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Prng prng_;
  std::uint64_t left_;
  std::uint64_t asked_ = 0;
  std::uint64_t restored_ = 0;
  Calling<&BackupClient::begin> beginning_{*this};
  Calling<&BackupClient::on_news> news_{*this};
  Calling<&BackupClient::read> reading_{*this};
  World::Ticket begin_ticket_;
  World::Ticket read_ticket_;

  // The call under way.
  std::optional<StreamCall> call_;
  Duration pause_;
  LogIndex applied_when_asked_;
  std::string file_;
  std::optional<std::uint64_t> remaining_bytes_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_BACKUPS_BACKUP_CLIENT_H_
