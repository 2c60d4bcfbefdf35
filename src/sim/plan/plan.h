// Everything that a seed decides before its run begins, as data: sizes, limits, rates of faults, the mix of requests.
// Each run prints its plan, so that a reader sees what the seed tests. Later draws use random streams of their own.
// Some seeds have whole classes of faults switched off, because faults can hide bugs that only appear without them.
#ifndef METASTORE_SIM_PLAN_PLAN_H_
#define METASTORE_SIM_PLAN_PLAN_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "sim/plan/tuning.h"
#include "sim/world/file_image.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"

namespace metastore::sim {

/// What the nemesis does to one member.
enum class Fault : std::uint8_t {
  power_at_operation,  ///< The power fails during a file operation, a random number of operations ahead.
  power_now,           ///< The power fails between two operations.
  kill,                ///< The process dies. What it wrote stays with the operating system.
  restart,             ///< The process is asked to stop, and started again once it has.
  sync_error,          ///< A sync fails, a random number of file operations ahead.
  write_error,         ///< A write or a read fails, a random number of file operations ahead.
  disk_full,           ///< The disk is full, from a random number of file operations ahead.
  pause,               ///< The process is suspended for up to some election timeouts.
  clock_jump,          ///< An operator sets the wall clock forward or back.
};
inline constexpr std::size_t fault_kinds = 9;

enum class Kind : std::uint8_t {
  put,
  get,
  list,
  remove,
  txn,
  compact,
  malformed,
  grant,
  revoke,
  time_to_live,
  leases,
  hash_kv,
};
inline constexpr std::size_t kinds = 12;

/// How the network between members is cut.
enum class Cut : std::uint8_t {
  isolation,  ///< One member is cut off from all others.
  halves,     ///< Two groups are cut off from each other.
  deaf,       ///< One member receives nothing, but can send.
  mute,       ///< One member cannot send, but receives.
  pair,       ///< Two members are cut off from each other.
  bridge,     ///< Two groups are connected only through one member.
  swizzle,    ///< Members are cut off one after another, and reconnected in another order.
};
inline constexpr std::size_t cut_kinds = 7;

/// Faults that hit the whole cluster or its leader.
enum class Disaster : std::uint8_t {
  outage,         ///< A majority loses power at once.
  blackout,       ///< All members lose power.
  leader_dies,    ///< The leader's process is killed.
  leader_stalls,  ///< The leader's disk stalls for longer than an election.
  empty_disk,     ///< A member starts on an empty disk, and gets its own back later. It must not be accepted meanwhile.
  leader_pauses,  ///< The leader's process is suspended, mostly for longer than an election.
};
inline constexpr std::size_t disaster_kinds = 6;

/// How a member stays broken after the faults have ended for a quorum of the others.
enum class Rest : std::uint8_t {
  down,     ///< Its machine is off, or its process is not started.
  cut_off,  ///< It runs, but is cut off from the network.
  disk,     ///< Its disk fails again after each start.
  paused,   ///< Its process exists, but is suspended.
};
inline constexpr std::size_t rest_kinds = 4;

/// Faults of whole messages between members, before they reach the network.
struct MessageFaultRates {
  std::uint32_t lost_permille = 0;
  std::uint32_t repeated_permille = 0;
  std::uint32_t late_permille = 0;  ///< Late by up to `late_max`, as are repeated messages.
  Duration late_max;
  bool loses_reminders = false;  ///< Each LogReminder is lost.
};

/// Faults of messages between members, and of the network between them.
struct PeerFaults {
  NetworkFaults network;
  MessageFaultRates messages;
  std::array<std::uint32_t, cut_kinds> cut_weights = {};  ///< All zero: never cut.
  Duration cut_interval_max;
  Duration cut_max;
};

struct ForkOrigin;

struct Plan {
  std::uint64_t seed = 0;
  std::string_view profile;  ///< From which the settings were drawn (profiles.h).
  std::uint64_t members = 1;
  std::uint64_t newcomers = 0;       ///< Standby machines, on which added members start.
  std::uint64_t undialable = 0;      ///< The machine that does not listen at its peer URL. 0: none.
  std::uint64_t moves = 0;           ///< How often a member gets a new peer URL.
  std::uint64_t member_changes = 0;  ///< Additions, promotions and removals that the operator requests.
  Duration member_change_interval_max;
  bool adds_only_learners = false;  ///< The operator promotes none, and starts the last one when the faults have ended.
  /// Until the final phase, only the actions of a scenario happen. Disks and networks still behave randomly. Not drawn.
  bool is_scripted = false;

  std::uint64_t operations = 0;  ///< Requests of all clients together.
  /// Clients send fewer if the run would exceed about so many events before its final phase. 0: no bound.
  std::uint64_t work_max = 0;
  bool has_checkup = false;
  bool inquires =
      false;  ///< Initial members ask their peers before they start, which takes time. Added ones always do.
  bool is_in_memory = false;  ///< --engine=memory. No member may restart.
  std::uint64_t clients = 0;
  std::uint64_t watchers = 0;
  std::uint64_t lease_clients = 0;     ///< Clients that keep leases alive.
  std::uint64_t lock_clients = 0;      ///< Clients that take locks and campaign in elections.
  std::uint64_t leader_transfers = 0;  ///< Requests for leader transfers.
  Duration leader_transfer_interval_max;
  std::uint64_t split_brains = 0;  ///< How often the leader is cut off so that a second one is elected beside it.
  Duration split_brain_interval_max;
  std::uint64_t elections_during_install = 0;  ///< Elections of members that have not installed their snapshot yet.
  std::uint64_t backups = 0;                   ///< Snapshot calls, from which clusters are restored.
  std::uint64_t sender_losses = 0;             ///< Leaders that die while a member receives their snapshot.
  std::uint64_t depositions = 0;               ///< Deposed leaders that reach only members without their entries.
  std::uint64_t rare_moments = 0;              ///< Of each kind; see faults/rare_moments.h.
  bool interrupts_set_up = false;
  std::uint64_t rollbacks = 0;    ///< Members that go back to an older copy of their directory.
  std::uint64_t clones = 0;       ///< Second processes on such a copy.
  std::uint64_t disk_losses = 0;  ///< Disks that are wiped or damaged for good. Needs tuning.rejoins.
  std::uint64_t forced_clusters = 0;
  std::uint64_t conversions = 0;
  Duration hold_max = Duration::seconds(1);       ///< How long a lock client holds a lock or a leadership.
  bool writes_on = false;                         ///< After the faults, writes continue until no member lags behind.
  bool reads_during_install = false;              ///< See faults/read_during_install.h.
  bool uses_sockets = false;                      ///< Requests travel as bytes over simulated sockets.
  std::uint32_t http1_percent = 0;                ///< Those of them that use HTTP/1.1 in place of gRPC.
  std::uint64_t calls_a_connection = 1;           ///< Unary calls at once, with HTTP/2.
  std::uint32_t client_window_bytes = 1'048'576;  ///< Of each stream.
  std::uint32_t http2_variety_percent = 0;        ///< See transport/http2_variety.h.
  std::uint64_t stalling_groups = 0;              ///< See clients/stalling_clients.h.
  Duration think_max;                             ///< A client pauses for up to this time between two requests.
  Duration reading_pause_max;                     ///< Half of the long replies are read with pauses of up to this time.
  Duration patience_min;                          ///< The time until a request's deadline.
  Duration patience_max;

  std::uint64_t users = 0;                                ///< Besides root. The first clients act as these users.
  Duration user_think_max = Duration::milliseconds(100);  ///< Between two logins, or changes of users and roles.
  bool signs_tokens = false;                              ///< Tokens are JWTs.
  Duration token_ttl = Duration::seconds(300);

  Tuning tuning;

  std::uint64_t keys = 0;
  std::uint64_t value_bytes_max = 0;
  std::array<std::uint32_t, kinds> mix = {};
  std::uint32_t historical_percent = 0;
  std::uint32_t serializable_percent = 0;
  std::uint32_t leased_percent = 0;  ///< Puts that attach their key to a lease.
  std::int64_t ttl_seconds_max = 0;  ///< For most leases. Some are granted for much longer than a run lasts.

  Limits limits;
  std::uint64_t gap_bytes = 0;    ///< The host reports so much of the store's memory as free blocks between records.
  std::int64_t quota_bytes = -1;  ///< Negative: none.
  bool makes_room = false;  ///< Clients that get the error "no space" delete, compact, defragment and disarm the alarm.
  std::uint32_t traffic_percent = 0;  ///< Requests that follow the pattern of Kubernetes (traffic.h).
  Duration traffic_compaction_interval;
  Duration retention_period;  ///< The time that automatic compaction keeps; zero: it is off, or keeps revisions.
  std::uint64_t retention_revisions = 0;  ///< The number of revisions that it keeps.
  Duration heartbeat_interval;
  Duration election_timeout;
  std::uint32_t clock_pace_ppm = 0;  ///< How much the pace of two members' clocks may differ.
  Duration checkpoint_interval;
  Duration watch_progress_interval;

  WorkerLatency disk;
  NetworkFaults network;
  PeerFaults peers;

  std::array<std::uint32_t, fault_kinds> fault_weights = {};  ///< All zero: no faults of single members.
  CrashWeights crash_weights = {};
  std::uint64_t faults_max = 0;  ///< More faults are not worth their time: each boot replays the whole log.
  Duration fault_interval_max;
  Duration down_max;
  std::uint64_t operations_ahead_max = 0;  ///< For Fault::power_at_operation.
  std::uint32_t boot_crash_percent = 0;    ///< Boots during which the power fails again.
  std::uint64_t boot_operations_ahead_max = 0;
  std::uint32_t flip_percent = 0;                                   ///< Boots that find a flipped bit in some file.
  std::uint32_t reconfigure_percent = 0;                            ///< Boots with other settings than the plan's.
  std::uint32_t misplaced_percent = 0;                              ///< Boots that find a misdirected write.
  std::array<std::uint32_t, disaster_kinds> disaster_weights = {};  ///< All zero: none.
  std::uint64_t disasters_max = 0;
  Duration disaster_interval_max;
  std::uint64_t relapses = 0;  ///< Disks lost while their members reach only members without the newest entries.

  std::uint32_t unsynced_kill_percent =
      0;  ///< Faults of a machine that are a kill before a sync, and then a power cut.
  std::uint32_t damaged_snapshot_percent = 0;
  std::uint64_t salvages = 0;  ///< For these two, see faults/rescues.h.
  std::uint64_t short_starts = 0;
  bool ends_with_scrub = false;  ///< For these three, see faults/repairs.h.
  bool ends_with_second_cluster = false;
  bool ends_with_corruption = false;
  bool ends_with_sickness = false;   ///< In place of those; see faults/sickness.h.
  bool ends_with_bulk_jobs = false;  ///< The same; see faults/bulk_jobs.h.

  /// How members that a quorum does not need stay broken, until that quorum has served all clients. All zero: none
  /// does.
  std::array<std::uint32_t, rest_kinds> rest_weights = {};

  /// For tests that try every operation: the power fails at the given file operation of the first boot, of the second
  /// boot, and so on. Not drawn.
  std::vector<std::uint64_t> crash_operations;

  bool is_sequential = false;    ///< See SequentialClient. Not drawn.
  ForkOrigin* origin = nullptr;  ///< In a fork of a recording. Not drawn.

  /// Includes the clients of lock clients and of leader transfers, which have the last numbers.
  std::uint64_t all_clients() const { return clients + lock_clients + (leader_transfers > 0 ? 1 : 0); }
  std::uint64_t all_lease_clients() const { return lease_clients + lock_clients + (leader_transfers > 0 ? 1 : 0); }
  std::uint64_t machines() const { return members + newcomers; }
  /// How long one entry takes if it is written and sent alone. Stalls count by their frequency.
  Duration entry_time() const {
    return disk.work_max + disk.stall * disk.stall_chance / 1000 + peers.network.delay_max * 2;
  }
  /// Whether a vote can take longer than an election timeout, although no disk stalls.
  bool has_slow_disks() const { return disk.work_max * 2 > election_timeout; }
  /// Whether the run ends with bounds that assume healthy links and the limits of its profile.
  bool is_timed() const { return ends_with_sickness || ends_with_bulk_jobs; }
  bool has_users() const { return users > 0 && keys > 0; }
  std::uint64_t user_clients() const { return has_users() ? std::min(users, clients) : 0; }
  bool is_calm() const { return fault_weights == std::array<std::uint32_t, fault_kinds>{}; }
};

/// Settings that may differ between members.
struct MemberSettings {
  Limits limits;
  Duration heartbeat_interval;
  Duration election_timeout;
  Duration checkpoint_interval;
};
/// Settings number 0 are the plan's. Others are drawn from their number.
MemberSettings settings_of(const Plan& plan, std::uint64_t configuration);
/// The upper bound of the members' timeouts that are `timeout` in the plan.
Duration longest_timeout(const Plan& plan, Duration timeout);
Duration election_timeout_max(const Plan& plan);
/// The longest time of a log write behind one other write, on a disk that does not stall.
Duration slow_write(const Plan& plan);
/// The shortest time to live of a lease: one and a half election timeouts, in whole seconds.
std::int64_t shortest_ttl_seconds(Duration election_timeout);

/// Draws everything that the seed decides. The number of members and the profile are drawn, too, unless they are given.
Plan draw_plan(std::uint64_t seed, std::uint64_t members = 0, std::string_view profile_name = "");

/// The length of a pause, mostly longer than an election.
Duration draw_pause(const Plan& plan, Prng& prng);
/// Adds a nanosecond to a random pause, so that it never ends together with a member's own timer. The order of the two
/// events would be arbitrary.
Duration draw_odd_pause(Prng& prng, Duration shortest, Duration longest);
/// The numbers of all machines, in random order.
std::vector<std::uint64_t> draw_order(const Plan& plan, Prng& prng);
/// The fixed profile for measuring speed: three members, every class of faults, and an endless supply of requests.
Plan speed_plan();
/// The same without faults, and with the limits that users have.
Plan without_faults(Plan plan);
/// The name of a random-number stream that each member has. The first member's has no number, so that seeds of a single
/// member stay the same.
std::string numbered(std::string_view name, std::uint64_t number);
struct Setting {
  std::string name;
  std::string value;
  std::string_view meaning;
};

/// All settings but the limits.
std::vector<Setting> list_settings(const Plan& plan);
/// One "name=value" a line. read_plan() restores the plan from it.
std::string describe(const Plan& plan);
/// Overrides `plan` with such lines; any may be missing. Returns "" or what is wrong with them.
std::string read_plan(std::string_view lines, Plan& plan);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_PLAN_H_
