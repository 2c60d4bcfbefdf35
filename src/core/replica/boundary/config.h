// The configuration of a replica, and the state that storage recovered at boot. Both are plain values. They are given
// to the replica before its first step and never change afterwards.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_CONFIG_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_CONFIG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/mvcc/quota_rule.h"
#include "core/raft/raft.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/stored/command_level.h"
#include "core/replica/stored/image.h"

namespace metastore {

/// etcd's default, and the size above which etcd warns that the quota is too large.
inline constexpr std::int64_t default_quota_bytes = std::int64_t{2} << 30;
inline constexpr std::int64_t quota_bytes_advised_max = std::int64_t{8} << 30;

/// When members compare their states, besides every Limits::state_hash_entries entries. A time of 0 means never.
struct CorruptionChecks {
  bool at_start = false;  ///< Before this member serves clients.
  Duration interval;
  Duration compaction_interval;  ///< After a compaction, and at most this often.
  METASTORE_FIELDS(at_start, interval, compaction_interval);
};

/// How much history is kept. If both fields are 0, all of it.
struct Retention {
  Duration period;              ///< Keep the revisions of this period.
  std::uint64_t revisions = 0;  ///< Keep this many of the newest revisions.
  bool operator==(const Retention&) const = default;
  METASTORE_FIELDS(period, revisions);
};

struct Config {
  MemberId member;
  ClusterId cluster;
  /// Rises with each start of this member and is durable before the replica exists. It repeats if the data
  /// directory goes back in time.
  Incarnation incarnation;
  /// Drawn at each start, and only compared for equality (law 6). 0 if a stored trace lacks it.
  RunId run_id;
  /// Drawn when the data directory is made, and published with the name. Peers refuse a member whose data id has
  /// changed, because it has lost its data (decisions: Data id).
  DataId data_id;
  std::uint64_t seed = 0;
  std::string name;
  std::string version = published_version();  ///< Published with the name.
  std::vector<std::string> client_urls;       ///< Published with the name when the member is ready.
  Duration heartbeat_interval = Duration::milliseconds(100);
  Duration election_timeout = Duration::milliseconds(1000);
  bool pre_vote = true;
  bool has_engine = true;     ///< False: checkpoints are discarded (--engine=memory).
  bool erases_wait = false;   ///< The host may delay erases (see Checkpoint).
  bool keeps_copies = false;  ///< See mvcc::Residence.
  bool is_redacted = false;   ///< In a replay with other values: hashes of the original state cannot match.
  bool advances_first_election = false;
  Duration compaction_pause;             ///< Between two steps that free records.
  std::uint64_t checkpoint_records = 0;  ///< Changed records that start a checkpoint early. 0: only their bytes do.
  CorruptionChecks corruption_checks;
  bool is_unhealthy_in_defragment = false;  ///< For grpc.health.v1, so that clients turn to other members.
  bool prefers_revocations = false;         ///< Revocations of leases are accepted up to twice the limits of overload.
  bool has_fast_keep_alives = false;        ///< A known lease is renewed before committed entries are applied.
  Duration checkpoint_interval = Duration::seconds(1);
  Duration watch_progress_interval = Duration::seconds(600);
  bool has_eager_progress = false;                 ///< See watch::EagerProgress.
  Duration token_ttl = Duration::seconds(300);     ///< A simple token expires this long after its last use.
  std::int64_t quota_bytes = default_quota_bytes;  ///< Limits the size of the encoded state. Negative: no limit.
  bool heals_quota = false;                        ///< NOSPACE is cleared once enough is free (see SpaceAlarm).
  std::uint64_t unused_file_bytes = 0;             ///< What Defragment would give back at the start; for dbSize.
  Retention retention;                             ///< How much history automatic compaction keeps.
  /// Refuse a membership change that leaves too few started or connected voters (etcd: Cluster).
  bool strict_reconfig_check = true;
  std::uint64_t max_learners = 1;
  bool replaces_members = false;     ///< --auto-rejoin
  bool avoids_sick_members = false;  ///< See Health.
  std::string root_password_hash;    ///< Of --initial-root-password-file; or empty.
  /// The members that other members named at the start. A joining member talks to them until its own member table is up
  /// to date.
  std::vector<Peer> initial_peers;
  Limits limits;
  std::vector<mvcc::QuotaRule> prefix_quotas = {};
  /// The clock at this start, if a restore has asked for a raise of the revision (members/publication.h).
  std::optional<WallTime> raise_clock = {};

  /// Where this run's counters begin. It differs between runs with one incarnation, so an answer to one of them fits no
  /// question of another (law 6).
  std::uint64_t counter_base() const { return run_id.counter_base(); }
  /// The same for ids that also rise across restarts.
  std::uint64_t id_base() const { return incarnation.id_base() + counter_base(); }
  /// How long a request may wait for consensus: 5 s and two election timeouts, as in etcd (etcd: Every call).
  Duration request_timeout() const { return Duration::seconds(5) + election_timeout * 2; }
  /// One and a half election timeouts, rounded up to seconds (etcd: Leases).
  std::int64_t lease_ttl_seconds_min() const {
    constexpr std::int64_t second = 1'000'000'000;
    return ((election_timeout * 3).nanoseconds() / 2 + second - 1) / second;
  }
  /// How often the leader notes the remaining time of a long lease in the log.
  Duration lease_note_interval() const {
    return Duration::milliseconds(static_cast<std::int64_t>(limits.lease_checkpoint_ms));
  }
  mvcc::Residence residence() const { return {limits.small_value_bytes, has_engine, keeps_copies}; }

  // No decision depends on keeps_copies.
  METASTORE_FIELDS(member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval,
                   election_timeout, pre_vote, has_engine, erases_wait, is_redacted, advances_first_election,
                   compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment,
                   prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl,
                   quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits,
                   unused_file_bytes, has_eager_progress, replaces_members, prefix_quotas, avoids_sick_members,
                   root_password_hash, raise_clock);
};

/// The state that storage recovered at boot. A replica needs nothing else to start.
struct Recovered {
  raft::Recovered log;
  /// The last checkpoint. Without one, the state is rebuilt from the log alone, which then starts at its first entry.
  std::optional<Image> image;
  bool is_outvoted = false;  ///< A former run has emitted Effects::outvoted.
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_CONFIG_H_
