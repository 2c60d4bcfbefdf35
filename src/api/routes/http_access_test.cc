#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "api/testing/frames.h"
#include "api/testing/test_member.h"
#include "core/base/text.h"

namespace metastore::api::http_access_test {
namespace {

using testing::Headers;

Headers with(Headers some, const Headers& more) {
  some.insert(some.end(), more.begin(), more.end());
  return some;
}

Headers chromium(const Headers& more = {}) {
  return with({{"user-agent", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko)"}}, more);
}

/// "served" if the request reaches the store. Otherwise the response.
std::string outcome(const SessionOptions& options, const std::string& line, const std::string& host,
                    const Headers& headers) {
  testing::TestMember member(options);
  std::string head = line + " HTTP/1.1\r\nHost: " + host + "\r\n";
  for (const auto& [name, value] : headers) head += header_line(name, value);
  const std::string response = member.exchange(member.connect(), head + "\r\n");
  return member.inbox.requests.empty() ? response : "served";
}

/// "served", or the status. It must be the same for reads and writes in both APIs.
std::string verdict(const SessionOptions& options, const std::string& host, const Headers& headers) {
  const auto of = [&](const std::string& line) {
    const std::string text = outcome(options, line, host, headers);
    return text == "served" ? text : text.substr(9, 3);
  };
  const std::string first = of("GET /keys/a");
  CHECK(of("DELETE /keys/a") == first);
  CHECK(of("POST /v3/kv/range") == first);
  return first;
}

TEST_CASE("a page of another site reaches no key unless --cors allows it") {
  for (const Headers& page : std::vector<Headers>{
           {{"origin", "http://a.example"}},
           chromium({{"origin", "http://a.example"}}),
           chromium({{"referer", "http://a.example/news/"}}),
           chromium({{"referer", "http://a.example/"}, {"sec-fetch-site", "same-site"}}),
       }) {
    CHECK(verdict({}, "localhost:1", page) == "403");
    CHECK(verdict({.allowed_origins = {"http://b.example"}}, "localhost:1", page) == "403");
    CHECK(verdict({.allowed_origins = {"http://a.example"}}, "any.example", page) == "served");
    CHECK(verdict({.allowed_origins = {"*"}}, "any.example", page) == "served");
    CHECK(outcome({.serves_json = false, .allowed_origins = {"*"}}, "GET /keys/a", "localhost:1", page)
              .ends_with("the origin \"http://a.example\" is not allowed; add it to --cors\n"));
    CHECK(outcome({.allowed_origins = {"*"}}, "GET /accounting/top", "localhost:1", page).starts_with("HTTP/1.1 403 "));
  }
  for (const char* origin : {"null", "*", "http://localhost", "http://localhost:2", "http://localhost:11"})
    CHECK(verdict({}, "localhost:1", chromium({{"origin", origin}})) == "403");
  CHECK(verdict({}, "localhost:1", {{"origin", "http://localhost:11"}}) == "403");
  CHECK(verdict({}, "localhost:1", {{"sec-fetch-site", "cross-site"}}) == "403");
  CHECK(outcome({}, "GET /keys/a", "10.0.0.1:1", chromium({{"upgrade-insecure-requests", "1"}}))
            .starts_with("HTTP/1.1 403 "));
}

TEST_CASE("the member's own page and a typed address are served") {
  CHECK(verdict({}, "localhost:1", chromium({{"sec-fetch-site", "none"}, {"upgrade-insecure-requests", "1"}})) ==
        "served");
  CHECK(verdict({}, "10.0.0.1:1", chromium({{"origin", "http://10.0.0.1:1"}})) == "served");
  CHECK(verdict({}, "[::1]:1", chromium({{"referer", "http://[::1]:1/console/"}})) == "served");
  // A proxy has rewritten Host.
  CHECK(verdict({}, "10.0.0.1:1", chromium({{"origin", "https://a.example"}, {"sec-fetch-site", "same-origin"}})) ==
        "served");
}

TEST_CASE("without TLS a browser is served only under a known name") {
  for (const Headers& page : std::vector<Headers>{
           chromium(),
           chromium({{"origin", "http://a.example:1"}}),
           chromium({{"x-forwarded-host", "localhost"}}),
           // A page in Firefox that poses as another program.
           {{"user-agent", "node"}, {"accept-language", "*"}, {"accept-encoding", "gzip, deflate"}},
           {{"user-agent", "Deno"}, {"accept-language", ""}, {"accept-encoding", "identity"}, {"range", "bytes=0-"}},
       }) {
    CHECK(verdict({}, "a.example:1", page) == "421");
    CHECK(verdict({.allowed_origins = {"*"}, .allowed_hosts = {"*"}}, "a.example:1", page) == "421");
    CHECK(verdict({.allowed_hosts = {"*", "a.example"}}, "a.example:1", page) == "served");
    CHECK(verdict({.advertised_urls = {{"http", "A.example", 2379}}}, "a.example:1", page) == "served");
  }
  CHECK(verdict({.allowed_origins = {"http://a.example"}}, "a.example", chromium({{"origin", "http://a.example"}})) ==
        "served");
  CHECK(outcome({}, "GET /keys/a", "a.example:1", chromium())
            .ends_with("; give --host-whitelist=\"*,a.example\", or use TLS\n"));
  // Some monitors pose as a browser.
  CHECK(outcome({}, "GET /health", "a.example:1", chromium()) == "served");
}

TEST_CASE("other programs are served under any name") {
  for (const Headers& program : std::vector<Headers>{
           {},
           {{"accept-language", "*"}, {"sec-fetch-mode", "cors"}, {"accept-encoding", "gzip, deflate"}},
           {{"user-agent", "Deno/2.0.0"}, {"accept-language", "*"}, {"accept-encoding", "gzip,br"}},
           {{"user-agent", "Mozilla/5.0 (Windows NT 10.0; en-US) WindowsPowerShell/5.1"}},
           {{"user-agent", "Go-http-client/1.1"}, {"referer", "http://proxy.example//keys/a"}},
           {{"origin", "http://etcd:1"}},
           {{"origin", "http://ETCD/"}},
           {{"origin", "ws://etcd:1"}},
           {{"origin", "https://proxy.example:2"}, {"x-forwarded-host", "proxy.example"}},
           {{"origin", "https://proxy.example"}, {"x-forwarded-host", "proxy.example, inner.example"}},
           {{"origin", "https://proxy.example:2"}, {"forwarded", "for=a;Host=\"proxy.example:2\", for=b"}},
           {{"origin", "https://advertised.example"}},
       }) {
    CHECK(verdict({.advertised_urls = {{"https", "advertised.example", 443}}}, "etcd:1", program) == "served");
  }
}

TEST_CASE("a list of hosts without a star holds for all programs and routes") {
  const SessionOptions options{.allowed_hosts = {"x", "::1"}};
  CHECK(verdict(options, "y", {}) == "421");
  CHECK(verdict(options, "[::1]:1", {}) == "served");
  CHECK(outcome(options, "GET /health", "y", {}).ends_with("; add it to --host-whitelist, or use TLS\n"));
}

TEST_CASE("only an allowed page may use a response") {
  const auto has = [](const SessionOptions& options, const Headers& headers, const std::string& line) {
    return outcome(options, "OPTIONS /keys/a", "localhost", headers).contains(line);
  };
  const Headers page = chromium({{"origin", "http://a.example"}});
  const SessionOptions named{.allowed_origins = {"http://a.example"}};
  CHECK(!has({}, page, "Allow-Origin"));
  CHECK(!has({.allowed_origins = {"http://b.example"}}, page, "Allow-Origin"));
  CHECK(has(named, page, "Allow-Origin: http://a.example\r\n"));
  CHECK(has({.allowed_origins = {"*"}}, page, "Allow-Origin: *\r\n"));
  CHECK(has(named, chromium(), "Cross-Origin-Resource-Policy: same-origin"));
  CHECK(!has(named, page, "Cross-Origin-Resource-Policy"));
}

TEST_CASE("over TLS and HTTP/2, a certificate acts for no page that only the star allows") {
  using testing::FrameWriter;
  const auto user = [](std::vector<std::string> origins, const Headers& headers) -> std::string {
    testing::TestMember member({.allowed_origins = std::move(origins)});
    testing::FakeSocket& socket = member.connect();
    socket.common_name = "ann";
    const Headers head = {{":method", "GET"}, {":authority", "a.example"}, {":scheme", "https"}, {":path", "/keys/a"}};
    member.exchange(socket, FrameWriter::opening() + FrameWriter().headers(1, with(head, headers), true));
    return member.inbox.requests.empty() ? "refused" : member.inbox.callers.back().common_name;
  };
  CHECK(user({}, chromium({{"sec-fetch-site", "same-origin"}})) == "ann");
  for (const Headers& page : {chromium({{"origin", "http://a.example"}}),
                              chromium({{"referer", "http://a.example/"}, {"sec-fetch-site", "cross-site"}})}) {
    CHECK(user({}, page) == "refused");
    CHECK(user({"*"}, page).empty());
    CHECK(user({"http://a.example"}, page) == "ann");
  }
}

}  // namespace
}  // namespace metastore::api::http_access_test
