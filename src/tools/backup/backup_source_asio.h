// Gets a sound snapshot from one of the endpoints of a running cluster. A balancer may send each call to another
// member, so only the file says what it holds.
#ifndef METASTORE_TOOLS_BACKUP_BACKUP_SOURCE_ASIO_H_
#define METASTORE_TOOLS_BACKUP_BACKUP_SOURCE_ASIO_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "core/host/port/files.h"
#include "tools/client/cluster_client_asio.h"
#include "tools/terminal/progress_lines_posix.h"

namespace metastore::tools {

class BackupSource {
 public:
  /// Runs before each download, with the cluster's revision. An error ends the backup.
  using Preparation = std::function<port::StorageStatus(Revision)>;

  /// `client` is open, and outlives this.
  BackupSource(ClusterClient& client, Preparation prepare) : client_(client), prepare_(std::move(prepare)) {}

  /// A member has vanished in an earlier run, and may still be down.
  void assume_loss(std::string how) { loss_ = std::move(how); }
  /// Fills the file and verifies it. Returns its revision, which a linearizable read has not exceeded.
  port::StorageResult<Revision> fetch(port::File& file);
  /// Why the file may have wrong data, as a clause. Empty if there is no reason.
  const std::string& doubt() const { return doubt_; }
  /// The errors of members that cannot read their database, by endpoint.
  const std::map<std::string, std::string>& damage() const { return damage_; }
  /// Whether it gave up because one more download could cost the quorum.
  bool has_spared_quorum() const { return has_spared_quorum_; }

 private:
  using Called = Status<server::CallFailure>;

  Called attempt(port::File& file, bool avoids_blamed);
  Called demand_spare_voter();
  Called read_alarms();
  /// `member` has responded last on this connection.
  Called download(port::File& file, std::uint64_t member);
  /// Whether the current endpoint still leads to this member, which then has not crashed.
  bool still_responds(std::uint64_t member) const;
  /// Whether the voters that respond would be a quorum without one of them.
  Result<bool, server::CallFailure> has_spare_voter();

  ClusterClient& client_;
  const Preparation prepare_;
  ProgressLines progress_;
  std::set<std::uint64_t> blamed_;  ///< By the alarm CORRUPT.
  std::string doubt_;
  std::map<std::string, std::string> damage_;
  std::string loss_;       ///< How a member has vanished during its download, if one has.
  bool has_read_ = false;  ///< A linearizable read has succeeded, so there was a quorum.
  bool has_avoided_ = false;
  bool has_spared_quorum_ = false;
  /// A failure of the file, which no other endpoint would mend.
  port::StorageStatus written_ = Done{};
  Revision revision_;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_BACKUP_SOURCE_ASIO_H_
