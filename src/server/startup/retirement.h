// Stands between a running member and its supervisor. It stops a member that must not go on, and marks the data
// directory for the next start (docs/reference/startup.md). With --auto-rejoin, a member whose scrub found damage asks
// the leader for its replacement. It must never leave for that before the cluster has committed its removal.
#ifndef METASTORE_SERVER_STARTUP_RETIREMENT_H_
#define METASTORE_SERVER_STARTUP_RETIREMENT_H_

#include <string>
#include <vector>

#include "core/host/host.h"
#include "net/peer/peer_link.h"
#include "server/flags/member_options.h"
#include "storage/scrub.h"

namespace metastore::server {

/// Whether the member has bootstrapped a cluster from nothing, and has never had a peer.
bool has_always_been_alone(const Replica& replica, TokenHash token);

/// As a task, it runs when the scrub has found damage, or a peer has contradicted this member.
class Retirement final : public port::Supervisor, public port::Task {
 public:
  /// All of them but the worker outlive it.
  struct Ports {
    Host& host;
    port::Loop& loop;
    port::Network& network;
    port::Files* files = nullptr;    ///< Null if nothing is stored.
    port::Worker* worker = nullptr;  ///< For `files`, while the member serves.
    port::Logger& logger;
    port::Supervisor& supervisor;
  };

  Retirement(const MemberOptions& options, const Ports& ports)
      : ports_(ports),
        urls_(options.peer_urls),
        other_spelling_(options.other_spelling),
        token_(options.token),
        can_rejoin_(options.can_rejoin) {}
  ~Retirement() override { ports_.loop.cancel(*this); }

  /// `scrub`: null if nothing is stored.
  void watch(const storage::Scrub* scrub, net::PeerLink& link);
  /// Whether the member was removed after it had asked for its replacement.
  bool has_left_damaged() const { return has_left_damaged_; }
  void member_ready() override { ports_.supervisor.member_ready(); }
  void member_failed(const port::StorageError& error) override;
  void member_outvoted() override;
  void member_removed() override;
  void run() override;

 private:
  /// Checks whether the data directory can take a replacement member.
  struct RoomCheck final : port::Job {
    explicit RoomCheck(Retirement& owner_) : owner(owner_) {}
    void run() override;
    void done() override { owner.ask_for_replacement(room); }
    Retirement& owner;
    port::StorageStatus room = Done{};
  };

  bool rejoins() const { return ports_.host.replica().config().replaces_members; }
  /// Whether the flags would do for a first start, as far as the lookups that Startup has begun can tell.
  bool can_rejoin() const;
  bool is_damaged() const;
  /// Whether a majority of its voters refuse its data directory. It can then never serve.
  bool is_refused() const;
  void ask_for_replacement(const port::StorageStatus& room);
  port::StorageStatus mark(std::string_view path);

  const Ports ports_;
  const std::vector<std::string> urls_;
  const std::vector<std::string> other_spelling_;
  const TokenHash token_;
  const bool can_rejoin_;
  const storage::Scrub* scrub_ = nullptr;
  const net::PeerLink* link_ = nullptr;
  RoomCheck room_check_{*this};
  bool is_checking_room_ = false;
  bool has_left_damaged_ = false;
  bool has_asked_ = false;
  bool has_warned_ = false;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_RETIREMENT_H_
