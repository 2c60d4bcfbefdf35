// What a member is told when it boots. The flags give most of it; startup.h adds the cluster, and networks_asio.h the
// addresses.
#ifndef METASTORE_SERVER_FLAGS_MEMBER_OPTIONS_H_
#define METASTORE_SERVER_FLAGS_MEMBER_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/calls/session_options.h"
#include "core/host/port/network.h"
#include "core/replica/boundary/config.h"
#include "core/replica/stored/members.h"
#include "login/authenticator.h"
#include "server/flags/setup.h"
#include "server/flags/tuning_flags.h"

namespace metastore::server {

/// --metrics: extensive adds how long each call took.
enum class MetricsDetail : std::uint8_t { basic, extensive };

/// Where to listen.
struct ListenAddress {
  std::string host;
  int port = 0;
  port::Network* encrypted = nullptr;  ///< With TLS, through this network. Null: without, through the member's own.
};

struct MemberOptions {
  /// Names, times and limits. Its identity and seed are ignored: they come from the data directory and from the loop.
  Config config;
  /// How to initialize an empty data directory. Without it an empty one is refused.
  struct NewCluster {
    MemberId self;
    ClusterId cluster;
    std::vector<Member> members;  ///< Empty: the member joins an existing cluster, and its log begins empty.
    DataId data_id;               ///< If the cluster has noted one already. Otherwise it is drawn.
  };
  std::optional<NewCluster> new_cluster;
  /// The cluster of `config.initial_peers`; 0: this member's. Peers of another cluster are ignored.
  ClusterId initial_peers_cluster;
  bool forces_new_cluster = false;          ///< With existing data: the member becomes the only one of its cluster.
  std::optional<std::int64_t> forced_bump;  ///< Replaces the usual raise of the revision then. 0: no raise.
  TokenHash token;
  bool can_rejoin = true;        ///< The flags would do for a first start.
  bool is_contradicted = false;  ///< Refuse to boot a member that has bootstrapped alone and never had a peer.
  api::SessionOptions sessions;
  bool follows_cgroup = false;  ///< No flag has set the memory limit, so it changes with that of the cgroup.
  login::LoginOptions logins;
  std::vector<ListenAddress> client_addresses;
  std::optional<int> short_paths_port;        ///< --port
  std::vector<ListenAddress> http_addresses;  ///< If there are any, client_addresses serve only gRPC.
  std::vector<ListenAddress> metrics_addresses;
  std::vector<ListenAddress> peer_addresses;
  std::vector<std::string> peer_urls;  ///< As advertised.
  /// This member's URLs in --initial-cluster, if the only mistake in the flags of a first start is that they differ
  /// from the advertised ones. That is no mistake if both resolve to the same addresses.
  std::vector<std::string> other_spelling;
  MetricsDetail metrics_detail = MetricsDetail::basic;
  Tuning tuning;
  Setup setup;
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_MEMBER_OPTIONS_H_
