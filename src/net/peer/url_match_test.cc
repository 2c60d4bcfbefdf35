#include "net/peer/url_match.h"

#include <doctest/doctest.h>

#include <map>

#include "core/base/assert.h"

namespace metastore::net::url_match_test {
namespace {

using Texts = std::vector<std::string>;

/// The lookup of any other name never ends.
struct Names final : port::Network {
  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen(std::string_view, int, port::Acceptor&) override {
    UNREACHABLE();
  }
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view, int, port::Connector&) override { UNREACHABLE(); }
  std::optional<Texts> addresses_of(const std::string& host) override {
    ++lookups;
    return known.contains(host) ? std::optional(known[host]) : std::nullopt;
  }

  std::map<std::string, Texts> known = {{"a", {"1"}},        {"a.long", {"6", "1"}}, {"b", {"2"}},
                                        {"b.long", {"2"}},   {"all", {"1", "2"}},    {"gone", {}},
                                        {"localhost", {"1"}}};
  int lookups = 0;
};

Texts spelling(const std::vector<Texts>& listed, const Texts& own, const Texts& foreign = {}) {
  Roster roster;
  for (const Texts& urls : listed) roster.peers.push_back({.urls = urls});
  Names names;
  return spelling_in({&roster, 1}, own, foreign, names);
}

TEST_CASE("urls: only hosts are resolved, and only if their text does not decide") {
  Names names;
  CHECK(match_urls({"http://a:1", "http://b:1"}, {"http://b:1", "http://a:1"}, &names) == UrlMatch::same);
  CHECK(match_urls({"http://SLOW:01"}, {"http://slow:1"}, &names) == UrlMatch::same);
  CHECK(match_urls({"unix:/a"}, {"unix:///a"}, &names) == UrlMatch::same);
  for (const Texts& other :
       {Texts{"https://a:1"}, {"http://b:2"}, {"http://localhost:1"}, {"unix://a:1"}, {"junk"}, {}})
    CHECK(match_urls({"http://a:1"}, other, &names) == UrlMatch::different);
  CHECK(names.lookups == 0);
}

TEST_CASE("urls: two hosts are the same if they share an address") {
  Names names;
  CHECK(match_urls({"http://a:1"}, {"http://a.long:1"}, &names) == UrlMatch::same);
  CHECK(match_urls({"http://a:1"}, {"http://b:1"}, &names) == UrlMatch::different);
  CHECK(match_urls({"http://a:1"}, {"http://gone:1"}, &names) == UrlMatch::unresolved);
  CHECK(match_urls({"http://a:1"}, {"http://slow:1"}, &names) == UrlMatch::pending);
  CHECK(match_urls({"http://a:1", "http://a.long:1"}, {"http://a:1", "http://b:1"}, &names) == UrlMatch::different);
}

TEST_CASE("urls: a process takes another spelling only if it is the only one") {
  const Texts own = {"http://a:1"};
  const Texts alias = {"http://a.long:1"};
  CHECK(spelling({{"http://b:1"}, alias, {"http://gone:1"}}, own) == alias);
  CHECK(spelling({alias, own}, own) == own);
  CHECK(spelling({alias, {"http://slow:1"}}, own) == own);
  CHECK(spelling({{"http://a:1"}, {"http://b:1"}}, {"http://all:1"}) == Texts{"http://all:1"});
}

TEST_CASE("urls: the URL of another initial member is no spelling of this one") {
  CHECK(spelling({{"http://a.long:1"}}, {"http://a:1"}, {"http://a.long:1"}) == Texts{"http://a:1"});
}

}  // namespace
}  // namespace metastore::net::url_match_test
