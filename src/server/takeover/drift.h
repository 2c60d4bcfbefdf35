// Decides whether the members of an etcd cluster hold different data, before the first one is converted (decisions:
// Drift before a migration). A converted leader sends its state to the others, so a drift would spread. Lag, silence
// and denied access never count as a difference, and a refusal never costs the majority.
#ifndef METASTORE_SERVER_TAKEOVER_DRIFT_H_
#define METASTORE_SERVER_TAKEOVER_DRIFT_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "core/mvcc/hash_scan.h"

namespace metastore::server {

/// A member's revision and leases. etcd does not report them atomically with its applied index, so each is that of
/// some index from `first` to `last`.
struct AppliedState {
  LogIndex first;
  LogIndex last;
  Revision revision;
  std::optional<std::vector<LeaseId>> leases = {};  ///< Sorted.
};

/// What is known of one member at one time.
struct MemberSample {
  enum class Program : std::uint8_t {
    unknown,       ///< The member does not answer.
    etcd,          ///< It answers as etcd.
    stopped_etcd,  ///< This machine's member, read from its files.
    metastore,
  };

  std::string name;  ///< Safe to print.
  bool is_voter = true;
  Program program = Program::unknown;
  std::optional<AppliedState> applied = {};
  std::vector<mvcc::HashOfKeys> hashes = {};
  std::string obstacle = {};  ///< Why facts are missing. Safe to print.
};

/// One sample of each member of the cluster.
using DriftRound = std::vector<MemberSample>;

struct DriftVerdict {
  std::optional<std::string> refusal = {};  ///< Names the members, and says what to do.
  std::vector<std::string> warnings = {};
  std::optional<std::string> skipped = {};  ///< Why nothing was compared, as a clause.
  bool wants_another_round = false;         ///< A difference was seen only once.
};

/// Requires: there is a round, and all rounds have the same members in the same order.
DriftVerdict judge_drift(std::span<const DriftRound> rounds);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_DRIFT_H_
