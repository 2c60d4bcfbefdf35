#include "server/takeover/early_ready_posix.h"

#include <algorithm>

namespace metastore::server {

void EarlyReady::run() {
  if (!replica_.members().is_provisional() || replica_.raft().leader() != MemberId()) return inquiries_.clear();
  const std::vector<MemberId>& voters = replica_.raft().conf_state().voters;
  const Config& config = replica_.config();
  if (inquiries_.empty()) {
    for (const auto& [id, member] : replica_.members().all()) {
      if (id == config.member || !std::ranges::contains(voters, id)) continue;
      net::PeerInquiry::Subject subject{.urls = member.peer_urls,
                                        .cluster = config.cluster,
                                        .patience = Duration::seconds(5),
                                        .asks_again = false,
                                        .asks_etcd = true};
      inquiries_.emplace_back(loop_, networks_, std::move(subject), static_cast<port::Task&>(*this));
    }
  }
  if (!std::ranges::all_of(inquiries_, &net::PeerInquiry::has_ended)) return;
  const auto etcds = std::ranges::count_if(inquiries_, [&](const net::PeerInquiry& one) {
    return one.roster() && one.roster()->from == net::PeerIdentity{.cluster = config.cluster};
  });
  inquiries_.clear();
  loop_.cancel(*this);
  if (etcds * 2 > std::ssize(voters)) return init_system_.tell("READY=1");
  loop_.run_at(*this, loop_.now() + Duration::seconds(1));
}

}  // namespace metastore::server
