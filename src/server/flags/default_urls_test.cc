#include "server/flags/default_urls.h"

#include <doctest/doctest.h>

#include "core/base/text.h"
#include "server/flags/configuration.h"

namespace metastore::server::default_urls_test {
namespace {

/// The client URLs and the initial cluster, or the mistake.
std::string advertised(
    const std::vector<std::string_view>& words, DefaultHost host = [] { return std::string("10.0.0.1"); }) {
  const Configuration configuration = configure(parse_flags(words, {}).value(), 1 << 30, host).value();
  if (!configuration.bootstrap_mistake.empty()) return configuration.bootstrap_mistake;
  const InitialMember& first = configuration.initial_cluster.front();
  return joined(configuration.member.config.client_urls) + " " + first.name + "=" + joined(first.peer_urls);
}

TEST_CASE("defaults: a member that listens on all addresses advertises that of its default route") {
  const std::vector<std::string_view> everywhere = {
      "--name=a", "--listen-peer-urls=http://127.0.0.1:3,http://0.0.0.0:1", "--listen-client-urls=http://0.0.0.0:2",
      "--advertise-client-urls=http://localhost:2379"};
  CHECK(advertised(everywhere) == "http://10.0.0.1:2 a=http://10.0.0.1:1");
  CHECK(advertised(everywhere, [] { return std::string("fd00::1"); }) == "http://[fd00::1]:2 a=http://[fd00::1]:1");
  CHECK(advertised(everywhere, [] { return std::string(); }) == "http://localhost:2379 a=http://localhost:2380");
}

TEST_CASE("defaults: other URLs stay as they are") {
  const std::string usual = "http://localhost:2379 default=http://localhost:2380";
  CHECK(advertised({"--listen-peer-urls=http://[::]:1"}) == usual);
  CHECK(advertised({"--listen-peer-urls=http://0.0.0.0:1", "--initial-cluster=default=http://localhost:2380"}) ==
        usual);
  CHECK(advertised({"--listen-client-urls=http://0.0.0.0:2", "--advertise-client-urls=http://localhost:2"}) ==
        "http://localhost:2 default=http://localhost:2380");
}

TEST_CASE("defaults: an empty URL and the default cluster beside a new name count as not given") {
  CHECK(advertised({"--name=a", "--listen-peer-urls=", "--listen-client-urls=", "--advertise-client-urls=",
                    "--initial-advertise-peer-urls=", "--initial-cluster=default=http://localhost:2380"}) ==
        "http://localhost:2379 a=http://localhost:2380");
}

}  // namespace
}  // namespace metastore::server::default_urls_test
