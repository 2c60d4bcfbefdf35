#include "core/base/urls.h"

#include <doctest/doctest.h>

namespace metastore {
namespace {

TEST_CASE("the URL of a unix socket has a path") {
  CHECK(parse_url("unix://localhost:2380").value() == Url{"unix", "localhost:2380", unix_socket_port});
  CHECK(to_string(parse_url("unixs:/run/a.sock").value()) == "unixs:///run/a.sock");
  CHECK(parse_url("unix://" + std::string(107, 'a')).ok());
  CHECK(!parse_url("unix://" + std::string(108, 'a')).ok());
  CHECK(certified_host("/run/node1:2380", unix_socket_port) == "node1");
  CHECK(certified_host("/run/a.sock", unix_socket_port) == "localhost");
}

TEST_CASE("a URL is a scheme, a host and a port, and prints as it was read") {
  for (const char* text :
       {"http://localhost:2379", "https://10.0.0.1:1", "http://[::1]:0", "http://db-1.example.org:65535"}) {
    const Result<Url, std::string> url = parse_url(text);
    REQUIRE(url.ok());
    CHECK(to_string(url.value()) == text);
  }
  CHECK(parse_url(" http://a:1 \r\n").value() == Url{"http", "a", 1});
  CHECK(parse_url("http://[::1]:2").value() == Url{"http", "::1", 2});
}

TEST_CASE("what Go parses is a URL, and is stored as written") {
  const std::pair<const char*, Url> rows[] = {{"http://[fe80::1%25eth0]:2", {"http", "fe80::1%eth0", 2}},
                                              {"http://A.:", {"http", "A.", 0}},
                                              {"http://a:0080", {"http", "a", 80}},
                                              {"http://a:1?x=/#y", {"http", "a", 1}},
                                              {"unix:name", {"unix", "name", unix_socket_port}}};
  for (const auto& [text, url] : rows) {
    CHECK(parse_url(text).value() == url);
    CHECK(parse_url(to_string(url)).value() == url);
    CHECK(stored_url(text) == text);
  }
  CHECK(parse_url("HTTPS://A:1").value() == Url{"https", "A", 1});
  CHECK(stored_url(" HTTPS://A:1\n") == "https://A:1");
  CHECK(certified_host("fe80::1%eth0", 2) == "fe80::1");
}

TEST_CASE("a malformed URL is quoted with the reason") {
  const std::pair<const char*, const char*> rows[] = {
      {"localhost:2379", "is no URL; write http://HOST:PORT"},
      {"", "is no URL; write http://HOST:PORT"},
      {"ftp://a:1", "has a scheme other than http, https, unix or unixs"},
      {"unix://", "has no path; write unix:///PATH"},
      {"http://a:1/x", "has text after its port; remove it"},
      {"http://a:1/", "has text after its port; remove it"},
      {"http://a", "has no port; write http://HOST:PORT"},
      {"http://[::1]", "has no port; write http://HOST:PORT"},
      {"http://a:x", "has a port that is not a number up to 65535"},
      {"http://a:-1", "has a port that is not a number up to 65535"},
      {"http://a:65536", "has a port that is not a number up to 65535"},
      {"http://a:99999999999", "has a port that is not a number up to 65535"},
      {"http://:1", "has no host; write http://HOST:PORT"},
      {"http://::1:2", "has an IPv6 address without brackets; write http://[ADDRESS]:PORT"},
      {"http://[a]:2", "has brackets around something that is not an IPv6 address"},
      {"http://me@a:2", "has a user name; remove it"},
      {"http://a%25b:2", "has an invalid host"},
      {"http://[fe80::1%eth0]:2", "has an invalid zone; write http://[ADDRESS%25INTERFACE]:PORT"},
      {"http://[fe80::1%25]:2", "has an invalid zone; write http://[ADDRESS%25INTERFACE]:PORT"},
      {"http://a b:2", "has a space; put commas between URLs"},
      {"http://a:1\nhttp://b:2", "has a space; put commas between URLs"},
      {"\"http://a:1\"", "has a quotation mark; leave it out"},
  };
  for (const auto& [text, wrong] : rows) {
    const Result<Url, std::string> url = parse_url(text);
    REQUIRE_FALSE(url.ok());
    CHECK(url.error() == "'" + std::string(text) + "' " + wrong);
  }
}

TEST_CASE("a URL that is not UTF-8 is refused, and not quoted") {
  CHECK(parse_url("http://a\xff:1").error() == "a URL has bytes that are no UTF-8");
}

TEST_CASE("a list may have spaces, line ends and extra commas, but no invalid URL") {
  const std::vector<Url> both = {{"http", "a", 1}, {"http", "b", 2}};
  for (const char* list : {"http://a:1,http://b:2", "http://a:1, http://b:2", "http://a:1,http://b:2,",
                           ",http://a:1,,http://b:2\n", "http://a:1 ,\n  http://b:2 ,\n"}) {
    CHECK(parse_urls(list).value() == both);
  }
  for (const char* list : {"", ",", " \n", "http://a:1,b"}) CHECK_FALSE(parse_urls(list).ok());
}

TEST_CASE("an address can be listened on without a name server") {
  for (const char* host : {"localhost", "127.0.0.1", "0.0.0.0", "::1", "::ffff:1.2.3.4", "fe80::1"})
    CHECK(is_address(host));
  for (const char* host : {"example.com", "1.2.3", "1.2.3.4.5", "1.2.3.256", "1.2.3.", "1.2.3.4x", "", "a::g", "10"}) {
    CHECK_FALSE(is_address(host));
  }
}

}  // namespace
}  // namespace metastore
