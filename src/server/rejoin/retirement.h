// Stands between a member and its supervisor, and marks the data directory if the member must not run on it again. With
// --auto-rejoin, it also stops a member in which the scrub has found damage, once the cluster can replace it.
#ifndef METASTORE_SERVER_REJOIN_RETIREMENT_H_
#define METASTORE_SERVER_REJOIN_RETIREMENT_H_

#include "core/host/host.h"
#include "net/peer/peer_link.h"
#include "storage/scrub/scrub.h"

namespace metastore::server {

/// As a task, it runs when the scrub has found damage.
class Retirement final : public port::Supervisor, public port::Task {
 public:
  /// `files`: null if nothing is stored. All of them outlive it.
  Retirement(Host& host, port::Loop& loop, port::Files* files, port::Logger& logger, port::Supervisor& supervisor)
      : host_(host), loop_(loop), files_(files), logger_(logger), supervisor_(supervisor) {}
  ~Retirement() override { loop_.cancel(*this); }

  void watch(const storage::Scrub& scrub, const net::PeerLink& link) {
    scrub_ = &scrub;
    link_ = &link;
  }
  void member_ready() override { supervisor_.member_ready(); }
  void member_failed(const port::StorageError& error) override;
  void member_removed() override;
  void run() override;

 private:
  /// Whether the cluster would go on without this member, and replace it, as far as this member can tell.
  bool can_be_replaced() const;
  port::StorageStatus mark(std::string_view path);

  Host& host_;
  port::Loop& loop_;
  port::Files* const files_;
  port::Logger& logger_;
  port::Supervisor& supervisor_;
  const storage::Scrub* scrub_ = nullptr;
  const net::PeerLink* link_ = nullptr;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_REJOIN_RETIREMENT_H_
