// A simulated client that watches. It opens a stream with one or several watches and reads what it receives, sometimes
// slowly, so that the member has to wait. It asks for progress, cancels watches, disconnects, and continues on the same
// member or another one. At the end of a run, it asks for progress until it has received everything. It records all it
// receives for the watch oracle.
#ifndef METASTORE_SIM_CLIENTS_WATCHER_H_
#define METASTORE_SIM_CLIENTS_WATCHER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/clients/client.h"
#include "sim/history/watch_session.h"
#include "sim/plan/action.h"
#include "sim/transport/client_call.h"
#include "sim/world/calling.h"
#include "sim/world/world.h"

namespace metastore::sim {

class LockClient;
class ClientTransport;
class ClientTransports;

class Watcher final : private port::Task {
 public:
  /// A watcher of the plan acts by itself. One that belongs to a lock client only performs actions.
  Watcher(Stage& stage, ClientTransports& transports, std::uint64_t id);

  void perform(const OpenStream& open);
  void perform(const AddWatch& add);
  void perform(const CancelWatch& cancel);
  void perform(const AskProgress& ask);
  void perform(const ReadStream& read);
  void perform(const CloseStream& close);
  void report_to(LockClient& lock_client) { lock_client_ = &lock_client; }
  /// The session of the newest watch; null once that has ended.
  const WatchSession* session() const { return watches_.empty() ? nullptr : watches_.back().session; }
  /// The workload is over: from now on, the watcher only waits until it has received everything.
  void retire();
  void stop();
  /// The workload is over, and the open watches have received everything.
  bool has_concluded() const;
  /// The machine that has its stream; 0: none.
  std::uint64_t asked_machine() const;
  /// Checks that responses, events and progress come in time. `member`: see Machine::serving().
  void check_promptness(const PromptnessObserver* member, Duration bound);

 private:
  bool is_own_master() const { return id_ <= stage_.plan.watchers; }
  struct Watch {
    WatchSession* session = nullptr;
    std::optional<std::int64_t> id;  ///< Set once it is created.
    std::int64_t told_up_to = 0;
    std::int64_t searched_up_to = 0;  ///< It lacks no event of its member up to this revision.
    bool is_canceled = false;
  };

  /// A response of which more fragments must follow, next on the stream.
  struct Fragments {
    std::int64_t watch_id = 0;
    std::int64_t revision = 0;  ///< The header's.
    std::uint64_t response = 0;
  };

  void run() override;
  void open();
  template <typename Kind>
  void decide(const Kind& kind);
  AddWatch draw_watch();
  /// Requests a watch that must be refused, or cancels one that does not exist.
  void make_mistake();
  void act();
  /// Once the faults have ended, a watch that has caught up must get the progress that it asked for.
  void check_silence();
  /// Whether the watch waits for a response, or for an event that is in the store of its member.
  static bool is_owed(Watch& watch, const mvcc::Store& store);
  /// All watches have been up to date for `quiet`. Returns which progress notification is late, or "".
  std::string_view find_late_progress(Duration quiet, Duration bound);
  void close();
  bool has_stream() const { return call_ != nullptr && !call_->is_over(); }
  void take_news();
  void on_message(WatchMessage message);
  void on_progress(const WatchMessage& message);
  void end(Watch& watch);
  Watch* find(std::int64_t id);

  Stage& stage_;
  ClientTransports& transports_;
  ClientTransport* transport_;  ///< That of the member that it is connected to.
  const std::uint64_t id_;
  const std::string name_;
  Prng prng_;
  Prng leader_prng_;  ///< Decides which streams require a leader.
  Prng mistakes_;
  Prng deadlines_;  ///< Draws the deadlines of streams.
  Calling<&Watcher::take_news> news_{*this};
  Timer turn_;
  std::unique_ptr<ClientCall> call_;
  std::vector<Watch> watches_;  ///< The open watches, in the order of their requests.
  std::optional<std::int64_t> resume_at_;
  LockClient* lock_client_ = nullptr;  ///< The lock client to notify, if this watcher belongs to one.
  std::optional<Fragments> fragments_;
  Instant heard_at_;                          ///< Of the last response.
  Silence owed_;                              ///< While a watch waits for a response or an event.
  Silence quiet_;                             ///< While all watches are up to date.
  std::optional<Instant> progress_asked_at_;  ///< The oldest request without a response.
  std::uint64_t responses_ = 0;
  std::int64_t revision_ = 0;        ///< The largest revision in the headers of this stream.
  std::uint64_t watches_asked_ = 0;  ///< On this stream.
  std::int64_t next_id_ = 0;         ///< The member picks no lower id on this stream.
  bool is_slow_ = false;
  bool is_eager_ = false;  ///< It asks for progress after every event.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_WATCHER_H_
