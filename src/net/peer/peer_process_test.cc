#include "net/peer/peer_process.h"

#include "net/peer/peer_pair_test.h"

namespace metastore::net::peer_process_test {
namespace {

using enum PeerProcess::Route;

TEST_CASE("a process at a former URL is the member only if it has replicated") {
  PeerProcess process;
  const PeerIdentity sender = identity(2, 5, 70);
  CHECK(!process.accept(sender, former_url, {}));
  CHECK(!process.is_accepted(sender));
  CHECK(process.accept(sender, former_url, {.has_replicated = true}));
  CHECK(process.is_accepted(sender));
}

TEST_CASE("only a process at the URL supersedes others") {
  PeerProcess process;
  process.accept(identity(2, 5, 70), reversed, {});
  CHECK(!process.is_superseded(identity(2, 4, 60)));
  process.accept(identity(2, 5, 70), url, {});
  CHECK(process.is_superseded(identity(2, 4, 60)));
  CHECK(process.is_superseded(identity(2, 5, 71)));
  CHECK(!process.is_superseded(identity(2, 5, 70)));
  CHECK(!process.is_superseded(identity(2, 6, 80)));
}

}  // namespace
}  // namespace metastore::net::peer_process_test
