// The rules of a start: who a process is, and whether it may serve. They are one function of the flags, the state of
// the data directory and the answers of other members. docs/reference/startup.md has them as a table, and rules_test.cc
// checks each row. They must never give a process an id under which another directory may have voted.
#ifndef METASTORE_SERVER_STARTUP_RULES_H_
#define METASTORE_SERVER_STARTUP_RULES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/peer/peer_link.h"
#include "net/peer/waiting_port.h"
#include "server/flags/configuration.h"
#include "server/startup/directory.h"

namespace metastore::server {

/// A member that runs dials this URL about once a second, also if --initial-cluster does not name it.
inline constexpr Duration listening_time = Duration::milliseconds(1'500);

/// What other processes say. Answers that are not repeated expire.
struct Answers {
  /// From members that were asked or have called: the newest one of each.
  std::vector<net::Roster> rosters;
  /// The initial members that wait for a place too, by name.
  std::map<std::string, net::PeerIdentity> waiting;
  /// The clusters that the process has recognized as its own. This does not expire.
  std::set<ClusterId> own_clusters;
  /// The data id of a member that has bootstrapped alone, and has listed a peer since. This does not expire either.
  std::optional<DataId> founder_with_peers;
  /// With single-member flags: a caller has listed another directory in this one's place. This does not expire.
  bool is_contradicted = false;
  /// On the request with the present data id. None: no member has called for it.
  std::optional<RejoinVerdict> verdict;
  MemberId verdict_for;
  bool lacks_own_address = false;  ///< resolve_own_urls() may still succeed.
  Duration listened;               ///< How long the process has listened at its peer URL.
};

struct Situation {
  const Configuration& flags;
  const DirectoryState& directory;
  const Answers& answers;
};

enum class StartOutcome : std::uint8_t {
  run,        ///< On the directory's data.
  bootstrap,  ///< As an initial member of a new cluster.
  join,       ///< As a member that the cluster lists. Former files are put aside first.
  wait,
  ask,  ///< The process waits, and asks each member that calls for the place at its URL.
  refuse,
};

enum class RefusalCause : std::uint8_t {
  other,
  directory,       ///< Its fault is the whole error.
  no_answer,       ///< The member needs a replacement, and no other member answers.
  failing_disk,    ///< The member was replaced too often on this disk.
  second_cluster,  ///< The member has begun a second cluster, or would begin one.
};

struct Decision {
  StartOutcome outcome = StartOutcome::wait;
  std::string why = {};  ///< The error, or what the process waits for.
  /// To bootstrap or join: the member to create.
  std::optional<MemberOptions::NewCluster> new_cluster = {};
  std::optional<net::Roster> roster = {};  ///< Whom the member talks to until its own table is current.
  /// To run: the member must not boot if it has bootstrapped alone and never had a peer.
  bool is_contradicted = false;
  std::map<net::WaitingPort::Place, DataId> places = {};  ///< To ask: with the data ids that they have now.
  bool offers_data_id = false;  ///< To wait: all initial members are empty, so the bootstrap needs their data ids.
  RefusalCause cause = RefusalCause::other;
};

Decision refusal(std::string why, RefusalCause cause = RefusalCause::other);

std::vector<std::string> urls_of_others(const Configuration& flags);
/// Whether --auto-rejoin applies to a directory with files.
bool rejoins(const Configuration& flags);
/// Whether the process listens at its peer URL and may wait. Otherwise it makes one inquiry at most.
bool listens(const Configuration& flags, const DirectoryState& directory);
/// That inquiry.
std::optional<net::PeerInquiry::Subject> inquiry_of(const Configuration& flags, const DirectoryState& directory);
/// Whether the process answers as an initial member without data. It never does after it has met its cluster.
bool answers_as_empty(const Situation& situation);
/// Whether the roster is of the process's own cluster. `token`: that of the sender's flags.
bool is_own(const Configuration& flags, const DirectoryState& directory, const net::Roster& roster, TokenHash token);

/// Whether the flags would bootstrap a cluster of one, but the caller has another directory in that member's place.
bool is_contradicted_by(const Configuration& flags, const DirectoryState& directory, const net::Introduction& caller);

/// Whether the sender has bootstrapped its cluster alone.
bool is_from_founder(const net::Roster& roster);

Decision decide(const Situation& situation);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_RULES_H_
