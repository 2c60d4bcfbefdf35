// One member, assembled over the ports: recovery from the data directory, the replica in its host, the log store, the
// checkpointer, the peer link and the gateway. Production passes real ports, the simulator its own. The member uses no
// socket, file or clock besides them, and makes no decisions.
#ifndef METASTORE_SERVER_MEMBER_H_
#define METASTORE_SERVER_MEMBER_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/locks/lock_service.h"
#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/files.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"
#include "core/host/port/network.h"
#include "core/host/port/process.h"
#include "core/replica/boundary/config.h"
#include "core/replica/stored/members.h"
#include "login/authenticator.h"
#include "net/peer/peer_link.h"
#include "server/accounting/pages.h"
#include "server/flags/member_options.h"
#include "server/logging/limit_log.h"
#include "server/memory_meter.h"
#include "server/metrics/metrics.h"
#include "server/shutdown.h"
#include "server/startup/retirement.h"
#include "storage/checkpointer.h"
#include "storage/entry_reader.h"
#include "storage/fetcher.h"
#include "storage/log_memory.h"
#include "storage/log_store.h"
#include "storage/recovery.h"

namespace metastore::server {

/// Where a member stores its data. The member owns the workers; the rest outlives it.
struct StoragePorts {
  port::Files& files;
  port::Engines& engines;
  std::unique_ptr<port::Worker> log_worker;
  std::unique_ptr<port::Worker> engine_worker;
  std::unique_ptr<port::Worker> light_fetch_worker;
  std::unique_ptr<port::Worker> bulk_fetch_worker;
  port::Directory* archive = nullptr;  ///< Null if there is none, like its worker.
  std::unique_ptr<port::Worker> archive_worker = nullptr;
  std::vector<std::unique_ptr<port::Worker>> more_bulk_fetch_workers = {};
};

/// All of them outlive the member.
struct MemberPorts {
  port::Loop& loop;
  std::optional<StoragePorts> storage;  ///< None: nothing is stored, and each start begins empty (--engine=memory).
  login::CryptoPorts crypto;
  port::Network& network;
  port::Network* peer_tls = nullptr;          ///< To peers whose URLs have https.
  const port::Network* client_tls = nullptr;  ///< For metrics.
  port::Logger& logger;
  port::Supervisor& supervisor;
  port::Observer* observer = nullptr;
  /// If set, replies go here instead of to the gateway, for requests that were posted to inbox().
  port::ClientExecutor* clients = nullptr;
  /// If set, messages to other members go here instead of to peer_link().
  port::PeerExecutor* peers = nullptr;
  /// If set, its figures are part of the metrics.
  const port::Process* process = nullptr;
  /// If set, this replica goes on in place of the recovered one. The storage must hold what it has written.
  std::unique_ptr<Replica> forked = nullptr;
};

/// Why a member cannot start, as a sentence for operators.
using BootError = port::StorageError;

class LocalMember final : private port::MemberFacts {
 public:
  /// Listens and recovers. The member serves once the loop runs.
  static Result<std::unique_ptr<LocalMember>, BootError> boot(const MemberOptions& options, MemberPorts ports);
  ~LocalMember() override;
  LocalMember(const LocalMember&) = delete;
  LocalMember& operator=(const LocalMember&) = delete;

  /// Begins the Shutdown. Call it once.
  void drain(port::Task& drained);

  const Replica& replica() const { return host_.replica(); }
  bool has_left_damaged() const { return retirement_.has_left_damaged(); }
  /// Recording begins before the loop runs.
  void record_with(port::Recorder& recorder) { host_.record_with(recorder); }
  /// Null if nothing is stored.
  storage::Checkpointer* checkpointer() { return checkpointer_.get(); }
  const api::Gateway& gateway() const { return gateway_; }
  const LimitLog& limit_log() const { return limit_log_; }
  /// Null if there is no archive.
  const archive::Archiver* archiver() const { return archiver_.get(); }
  const storage::Scrub* scrub() const { return scrub_.get(); }
  /// For requests that do not come through the gateway.
  port::Inbox& inbox() { return locks_; }
  net::PeerLink& peer_link() { return *peers_.link; }

 private:
  /// The peer port is opened before recovery tells this member's id. Connections are accepted only after that.
  struct PeerForwarder final : port::Acceptor {
    void on_accepted(std::unique_ptr<port::Connection> connection) override;
    std::unique_ptr<net::PeerLink> link;
  };

  struct Table final : net::MemberTable {
    explicit Table(const LocalMember& owner) : member(owner) {}
    const Member* find(MemberId id) const { return member.replica().members().find(id); }
    LogIndex applied_index() const override { return member.replica().progress().applied; }
    bool has_member(MemberId id) const override { return find(id) != nullptr; }
    bool has_voter(MemberId id) const override { return has_member(id) && !find(id)->is_learner; }
    std::uint64_t memory_limit_bytes() const override { return member.memory().limit_bytes(); }
    const LocalMember& member;
  };

  LocalMember(const MemberOptions& options, MemberPorts ports);

  Status<BootError> listen(const std::vector<ListenAddress>& addresses, port::Acceptor& acceptor,
                           std::string_view flag);
  Status<BootError> listen_for_clients(const MemberOptions& options);
  Status<BootError> recover(const MemberOptions& options);
  Result<storage::Recovery, BootError> recover_storage(const MemberOptions& options);
  Result<storage::Recovery, BootError> begin_anew(const MemberOptions& options);
  void announce(const MemberOptions& options, const Config& config, const storage::Recovery& recovery);

  bool has_leader() const override;
  Instant awaits_leader_until(Instant deadline) const override;
  bool is_learner() const override;
  bool has_started() const override { return gateway_.serves_since() != Instant::never(); }
  bool sends_clients_away() const override { return replica().sends_clients_away(); }
  bool awaits_peers() const override;
  const Memory& memory() const override { return replica().memory(); }
  std::string cluster_id() const override;
  std::string members() const override;
  std::vector<std::string> alarms() const override;
  port::Versions versions() const override;
  std::string metrics() const override;
  std::string debug_variables() const override;
  Result<std::string> accounting(const port::AccountingQuery& query,
                                 const port::Credentials& credentials) const override;
  std::string defragment_failure() const override { return replica().defragment_failure(); }
  std::string user_of(const port::Credentials& credentials) const override;
  port::Waits waits(port::Awaited awaited, Instant began, Instant now) const override;
  AccountingSources accounting_sources() const;
  MetricsSources metrics_sources() const;

  MemberPorts ports_;
  const MetricsDetail metrics_detail_;
  const std::size_t heaviest_metrics_;
  const FeatureGates gates_;
  const Setup setup_;
  MemberId id_;
  LimitLog limit_log_;
  Host host_;
  Retirement retirement_;
  login::Authenticator authenticator_;
  api::LockService locks_;
  Table table_{*this};
  PeerForwarder peers_;
  api::Gateway gateway_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;  ///< All but those of clients.
  storage::LogMemory log_memory_;
  std::unique_ptr<storage::LogStore> log_store_;  ///< Null if nothing is stored, like the checkpointer.
  std::unique_ptr<storage::Checkpointer> checkpointer_;
  std::unique_ptr<storage::EntryReader> entry_reader_;
  std::unique_ptr<storage::Fetcher> fetcher_;
  std::unique_ptr<storage::Scrub> scrub_;
  std::unique_ptr<port::BackupExecutor> exporter_;
  std::unique_ptr<archive::Archiver> archiver_;
  std::optional<MemoryMeter> meter_;
  std::optional<Shutdown> shutdown_;
  mutable bool has_met_peers_ = false;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_MEMBER_H_
