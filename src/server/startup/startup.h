// The start of a process, from its open data directory to the options with which its member boots. It gathers the
// inputs of the rules (rules.h) and carries out their decisions. While it waits, it keeps asking the other members and
// keeps reading the directory. Pure: main.cc and the simulator run the same code.
#ifndef METASTORE_SERVER_STARTUP_STARTUP_H_
#define METASTORE_SERVER_STARTUP_STARTUP_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/host/port/executors.h"
#include "server/startup/rules.h"

namespace metastore::server {

/// All of them outlive the Startup.
struct StartupPorts {
  port::Loop& loop;
  net::PeerNetworks networks;
  port::Files& files;
  port::Logger& logger;
  port::Task& done;  ///< Runs when finish() is due.
};

class Startup final : private port::Task {
 public:
  /// `flags.member` has the addresses. `directory`: from read_directory().
  Startup(Configuration flags, DirectoryState directory, const StartupPorts& ports);
  ~Startup() { ports_.loop.cancel(*this); }

  /// Whether it listens at the peer URL, and may wait for long.
  bool listens() const { return server::listens(flags_, directory_); }
  /// How to boot the member, after putting former files aside. None: the directory has changed, so the caller must
  /// open it again and begin anew. Requires: `done` has run, or !listens(), in which case it takes no more answers.
  Result<std::optional<MemberOptions>, std::string> finish();
  /// Returns true if the start goes on, so that `done` runs again.
  bool on_boot_failed(const port::StorageError& error);

  const DirectoryState& directory() const { return directory_; }
  /// Requires: finish() has returned options or an error.
  RefusalCause refusal_cause() const { return decision_->cause; }

 private:
  /// Asks one initial member, again and again.
  struct Asker {
    InitialMember member;
    std::unique_ptr<net::PeerInquiry> inquiry = {};
    Instant asks_at = Instant::from_nanoseconds(0);
    std::string failure = {};  ///< Of the last inquiry.
    Duration delay = {};       ///< How long the last inquiry has taken, if it was answered.
  };
  struct Heard {
    net::Roster roster;
    Instant at;
  };

  void begin();
  /// Takes the new answers, and acts on the decision.
  void run() override;
  void ask_once();
  void resolve_own_urls();
  void take_spelling(const std::vector<net::Roster>& rosters);
  Status<Decision> listen();
  bool has_directory_changed();
  void ask(Asker& asker);
  void on_call(const net::WaitingPort::Call& call);
  void on_roster(const net::Roster& roster, TokenHash token);
  void expire_answers();
  /// Does what a decision to wait or to ask needs.
  Status<Decision> prepare(const Decision& decision);
  /// Errors: a member could not boot here, so the cluster must not remove the former one.
  Status<Decision> check_boot();
  Status<Decision> draw_data_id(bool has_asked, bool is_kept);
  void report(const Decision& decision);
  /// None: the directory has changed.
  void end(std::optional<Decision> decision);
  MemberOptions options_of(const Decision& decision) const;

  Configuration flags_;  ///< Its own URLs take the spelling that the cluster has.
  DirectoryState directory_;
  const StartupPorts ports_;
  Answers answers_;
  bool has_ended_ = false;
  std::optional<Decision> decision_;
  std::unique_ptr<net::PeerInquiry> inquiry_;  ///< The only one, unless it listens.
  Instant began_;
  std::string logged_;
  Instant logs_at_;

  // While it listens.
  std::string outline_;       ///< Of the directory, at the beginning.
  std::string last_outline_;  ///< At the last look.
  Instant looks_at_;
  std::optional<net::WaitingPort> port_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
  std::vector<Asker> askers_;
  std::map<net::WaitingPort::Place, Heard> heard_;  ///< By the sender.
  Instant verdict_at_;
  bool can_boot_ = false;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_STARTUP_H_
