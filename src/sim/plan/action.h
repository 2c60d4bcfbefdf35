// Actions come from outside the members: a client sends a request, a machine loses power, the network is cut. A drawn
// run consists of its actions and of the random behavior of disks and networks between them. So it can be written to a
// file, edited and repeated (scenario.h). Actions are values. An action that no longer makes sense, because others were
// removed, is ignored: a member that is down cannot be killed.
#ifndef METASTORE_SIM_PLAN_ACTION_H_
#define METASTORE_SIM_PLAN_ACTION_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/host/port/loop.h"
#include "core/kv/method.h"
#include "sim/history/operation.h"
#include "sim/world/files_sim.h"

namespace metastore::sim {

/// The timeout of a request that names none.
inline constexpr Duration usual_patience = Duration::seconds(5);

/// The user that makes a call. Only a sequential scenario can choose it.
struct Caller {
  std::string user = "root";  ///< Proven by a certificate. Empty: anonymous.
  std::uint64_t token = 0;    ///< If a login had this number too, its token replaces the certificate.
  bool operator==(const Caller&) const = default;
};

/// A client sends a request once it has no other one open and the member accepts requests.
struct Ask {
  std::uint64_t client = 0;
  std::uint64_t member = 0;
  Duration patience;
  Request request;
  Caller caller = {};
};

/// A call of the Auth service, in a sequential scenario. All users have the same password.
struct CallAuth {
  kv::Method method = kv::Method::auth_status;
  std::string name = {};  ///< Of the user that the call is about.
  std::string role = {};
  KeyRange keys = {};
  std::int64_t access = 0;  ///< As in authpb.Permission.
  bool has_no_password = false;
  std::uint64_t member = 1;
  Caller caller = {};
};

/// Does nothing. The run lasts at least until its time.
struct Wait {};

/// Flips one bit of a file.
struct Flip {
  std::string path;
  std::uint64_t offset = 0;
  unsigned bit = 0;
};

/// A misdirected write: a piece of a file also stands in another place, over what was written there.
struct Misplaced {
  std::string path;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  std::string onto;
  std::uint64_t onto_offset = 0;
};

/// Starts a machine that is down. The power may fail again after `power_off_after` file operations (0: it stays on).
/// While the machine was down, a bit of a file may have flipped, a write may have been misdirected, or the settings may
/// have been changed (configuration 0: those of the plan).
struct Boot {
  std::uint64_t member = 0;
  std::uint64_t power_off_after = 0;
  std::optional<Flip> flip;
  std::optional<Misplaced> misplaced = {};
  std::uint64_t configuration = 0;
};

/// The power fails at once, or during the n-th file operation from now.
struct PowerOff {
  std::uint64_t member = 0;
  std::uint64_t after = 0;  ///< 0: now.
};

/// The process dies. What it wrote stays with the operating system.
struct Kill {
  std::uint64_t member = 0;
  std::uint64_t before_sync = 0;  ///< It dies just before its n-th sync from now. 0: at once.
  bool of_directory = false;      ///< Only the syncs of directories count.
};

/// The process is asked to stop.
struct Stop {
  std::uint64_t member = 0;
};

/// The disk fails from the n-th file operation on.
struct BreakDisk {
  std::uint64_t member = 0;
  DiskFault fault = DiskFault::none;
  std::uint64_t after = 0;
};

/// Kills the process if it runs, and replaces the disk: by an empty one, or, if that is in place, by the original one.
struct SwapDisk {
  std::uint64_t member = 0;
};

/// An operator copies the data directory of a running member, and uses that copy later (faults/directory_copies.h).
struct UseCopy {
  enum class Kind : std::uint8_t { take, roll_back, start, stop };
  std::uint64_t member = 0;
  Kind kind = Kind::take;
};

/// A member with --auto-rejoin loses its data, for good or for a while (faults/disk_losses.h).
struct LoseDisk {
  enum class Kind : std::uint8_t {
    wipe,         ///< The process is killed, and gets an empty disk.
    wipe_member,  ///< The same, but only the directory `member` is gone.
    give_back,    ///< The process is killed, and gets the disk that was wiped last.
    damage,       ///< A bit flips, also under a running process.
    corrupt,      ///< The process is killed, and its checkpoint gets a valid row that no other member has.
    wipe_log,     ///< The process is killed, and its log is deleted.
    // Each of the next three is undone when the faults end, unless its member was replaced by then.
    unmount,           ///< As wipe.
    damage_briefly,    ///< As damage.
    force_by_mistake,  ///< The process is killed, and starts with --force-new-cluster although the others go on.
    mount,             ///< The disk that was wiped last is mounted under the process, unless a member has booted.
    undo_damage,
  };
  std::uint64_t member = 0;
  Kind kind = Kind::wipe;
  Flip flip = {};
};

/// All other members are lost for good, and this one starts with --force-new-cluster.
struct ForceCluster {
  std::uint64_t member = 0;
  std::int64_t bump = 0;  ///< --force-new-cluster-bump-amount. It is small, because oracles visit each revision.
};

/// All members are killed. Their directories are reverted to etcd's, and converted again.
struct Convert {};

/// The next job of the disk, for the log or for the engine, takes longer by this time.
struct StallDisk {
  std::uint64_t member = 0;
  Duration longer;
  bool is_engine = false;
};

/// The process is suspended for this time, and then continues without noticing.
struct Pause {
  std::uint64_t member = 0;
  Duration length;
};

/// An operator sets the machine's wall clock forward or back.
struct JumpClock {
  std::uint64_t member = 0;
  Duration forward;
  Duration back;
};

/// An operator asks a member for a change of members.
struct ChangeMembers {
  enum class Kind : std::uint8_t { add, add_learner, promote, update, remove, move };
  std::uint64_t member = 0;  ///< The member that gets the request.
  Kind kind = Kind::add;
  std::uint64_t target = 0;  ///< The member that is added, removed or promoted, or whose URLs are updated.
};

/// Asks a member for a leader transfer.
struct MoveLeader {
  std::uint64_t member = 0;
  std::uint64_t target = 0;  ///< The number of the new leader.
};

/// Sends a member many requests to revoke a lease that does not exist. They add log entries that change nothing.
struct Flood {
  std::uint64_t member = 0;
  std::uint64_t requests = 0;
};

/// Asks a member for a backup, and restores a cluster from it.
struct SaveSnapshot {
  std::uint64_t member = 0;
  Duration pause;  ///< Between two reads of the client.
};

/// Lets an added member start, or gives up one that was removed before its first start.
struct Admit {
  std::uint64_t member = 0;
};

/// Cuts the network in one direction for each pair: nothing gets from the first machine to the second.
struct CutLinks {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> links;
};

/// Mends all cuts of the network.
struct Mend {};

/// A watcher opens a stream. It closes its former one.
struct OpenStream {
  std::uint64_t watcher = 0;
  std::uint64_t member = 0;
  bool is_eager = false;         ///< The watcher asks for progress after every event.
  bool requires_leader = false;  ///< The member must end the stream when it knows of no leader.
  Duration patience = {};        ///< The time until the stream's deadline; zero: no deadline.
  Caller caller = {};
};

/// A watcher requests one more watch on its stream.
struct AddWatch {
  std::uint64_t watcher = 0;
  KeyRange keys;
  std::int64_t start = 0;
  std::int64_t id = 0;
  bool wants_previous = false;
  bool without_puts = false;
  bool without_deletes = false;
  bool wants_fragments = false;
  bool wants_progress = false;
};

/// A watcher cancels its oldest watch, or the one with this id, even if there is none.
struct CancelWatch {
  std::uint64_t watcher = 0;
  std::int64_t id = 0;  ///< 0: the oldest.
};

struct AskProgress {
  std::uint64_t watcher = 0;
};

/// A watcher reads what has arrived and continues to read, or stops reading.
struct ReadStream {
  std::uint64_t watcher = 0;
  bool wants_more = true;
};

struct CloseStream {
  std::uint64_t watcher = 0;
};

/// A lease client renews a lease, on its stream to this member or on a new one.
struct Renew {
  std::uint64_t lease_client = 0;
  std::uint64_t member = 0;
  std::int64_t lease = 0;
  bool requires_leader = false;  ///< The member must end a new stream when it knows of no leader.
  Caller caller = {};
};

struct CloseLeaseClient {
  std::uint64_t lease_client = 0;
};

/// A lock client calls the Lock or the Election service. It cancels its former call.
struct CallLockService {
  enum class Kind : std::uint8_t { lock, unlock, campaign, proclaim, leader, observe, resign, cancel };
  std::uint64_t lock_client = 0;
  std::uint64_t member = 0;
  Kind kind = Kind::cancel;
  std::string name;
  std::int64_t lease = 0;
  Duration patience;
  bool is_late = false;  ///< It names the caller's term of office before the last one.
};

using ActionKind = Variant<Ask, Boot, PowerOff, Kill, Stop, BreakDisk, SwapDisk, StallDisk, Pause, JumpClock,
                           ChangeMembers, MoveLeader, Flood, Admit, CutLinks, Mend, OpenStream, AddWatch, CancelWatch,
                           AskProgress, ReadStream, CloseStream, Renew, CloseLeaseClient, SaveSnapshot, CallLockService,
                           UseCopy, ForceCluster, Convert, LoseDisk, CallAuth, Wait>;

struct Action {
  Instant at;
  ActionKind kind;
  /// In a sequential scenario: the next action does not wait for this one. If both have one time, they share a turn.
  bool is_later = false;
};

/// Whether the action harms a member or the network. Actions that repair something are no faults.
bool is_fault(const Action& action);

/// For example "put k value=v client=3 member=1 within=2s": a verb and its words, without the time.
std::string action_text(const ActionKind& kind);
/// Parses such words. If they are no action, the result is empty and `reason` says why.
std::optional<ActionKind> parse_action(const std::vector<std::string>& words, std::string& reason);

/// The actions of a drawn run, in order, for the tools that write them to a file.
class ActionLog {
 public:
  /// `told` runs before each action is performed, because the action may crash the run. Null: no actions are recorded.
  explicit ActionLog(port::Task* told) : told_(told) {}

  void add(Instant at, const ActionKind& kind) {
    if (told_ == nullptr) return;
    actions_.push_back({at, kind});
    told_->run();
  }
  std::deque<Action> take() { return std::exchange(actions_, {}); }

 private:
  port::Task* told_;
  std::deque<Action> actions_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PLAN_ACTION_H_
