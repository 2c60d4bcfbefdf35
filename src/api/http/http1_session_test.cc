#include "api/http/http1_session.h"

#include <doctest/doctest.h>

#include <vector>

namespace metastore::api::http1_session_test {
namespace {

constexpr std::string_view get_health = "GET /health HTTP/1.1\r\nHost: x\r\n\r\n";

std::vector<HttpRequest> feed(Http1Session& session, std::string_view bytes, std::size_t piece) {
  std::vector<HttpRequest> requests;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    session.receive(bytes.substr(at, piece));
    while (auto request = session.next()) {
      session.respond({200, "text/plain", request->target + ";"});
      request->headers.clear();
      requests.push_back(*std::move(request));
    }
  }
  return requests;
}

std::string output(Http1Session& session) {
  std::string out;
  session.write_to(out);
  return out;
}

TEST_CASE("pipelined requests are answered in order, however their bytes are split") {
  const std::string bytes = std::string(get_health) +
                            "POST /a?b=c HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello"
                            "POST /chunked HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                            "3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"
                            "POST /empty HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
                            "HEAD /head HTTP/1.1\r\nHost: x\r\n\r\n";
  const std::vector<HttpRequest> expected = {{"GET", "/health", ""},
                                             {"POST", "/a?b=c", "hello"},
                                             {"POST", "/chunked", "abcde"},
                                             {"POST", "/empty", ""},
                                             {"HEAD", "/head", ""}};
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    Http1Session session(SessionOptions{});
    CHECK(feed(session, bytes, piece) == expected);
    CHECK(output(session) ==
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 8\r\n\r\n/health;"
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 7\r\n\r\n/a?b=c;"
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 9\r\n\r\n/chunked;"
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 7\r\n\r\n/empty;"
          "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 6\r\n\r\n");
    CHECK(!session.is_finished());
  }
}

TEST_CASE("the next request waits until the one before it is answered") {
  Http1Session session(SessionOptions{});
  session.receive(std::string(get_health) + std::string(get_health));
  CHECK(session.next());
  CHECK(!session.next());
  CHECK(session.waiting_bytes() == get_health.size());
  session.respond({404, "text/plain", ""});
  CHECK(session.next());
}

TEST_CASE("a request with Connection: close, or of HTTP/1.0, ends the connection after its answer") {
  for (const std::string_view request :
       {"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", "GET / HTTP/1.0\r\n\r\n",
        "GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"}) {
    Http1Session session(SessionOptions{});
    CHECK(feed(session, request, 1'000).size() == 1);
    CHECK(!session.is_finished());
    CHECK(output(session).contains("Connection: close\r\n"));
    CHECK(session.is_finished());
    CHECK(feed(session, get_health, 1'000).empty());
  }
}

TEST_CASE("a shutdown ends an idle connection at once and a busy one after its answer") {
  Http1Session idle(SessionOptions{});
  idle.begin_shutdown();
  CHECK(idle.is_finished());
  Http1Session busy(SessionOptions{});
  busy.receive(get_health);
  CHECK(busy.next());
  busy.begin_shutdown();
  CHECK(!busy.is_finished());
  busy.respond({200, "text/plain", "x"});
  CHECK(output(busy).contains("Connection: close\r\n"));
  CHECK(busy.is_finished());
}

TEST_CASE("an invalid or too large request gets an error and ends the connection") {
  const auto answer = [](const std::string& bytes) {
    SessionOptions options;
    options.limits.header_bytes_max = 200;
    options.limits.request_bytes_max = 5;
    options.limits.receive_slack_bytes = 0;
    Http1Session session(options);
    CHECK(feed(session, bytes, 7).empty());
    const std::string out = output(session);
    CHECK(session.is_finished());
    CHECK(feed(session, std::string(get_health), 1'000).empty());
    return out.substr(0, out.find("\r\n"));
  };
  CHECK(answer("\x16\x03\x01 garbage\r\n\r\n") == "HTTP/1.1 400 Bad Request");
  CHECK(answer("GET / HTTP/3.0\r\n\r\n") == "HTTP/1.1 505 HTTP Version Not Supported");
  CHECK(answer("GET / HTTP/1.1\r\nX: " + std::string(300, 'x') + "\r\n\r\n") ==
        "HTTP/1.1 431 Request Header Fields Too Large");
  CHECK(answer("POST / HTTP/1.1\r\nContent-Length: 11\r\n\r\n") == "HTTP/1.1 413 Payload Too Large");
  CHECK(answer("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nb\r\n01234567890\r\n") ==
        "HTTP/1.1 413 Payload Too Large");
  CHECK(answer("POST / HTTP/1.1\r\nContent-Length: x\r\n\r\n") == "HTTP/1.1 400 Bad Request");
  CHECK(answer("GET / HTTP/1.1\r\n\r\n") == "HTTP/1.1 400 Bad Request");
  CHECK(answer("GET / HTTP/1.1\r\nHost: x\r\nHost: x\r\n\r\n") == "HTTP/1.1 400 Bad Request");
}

TEST_CASE("large chunks are read, and large trailers are refused") {
  const std::string head = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string large(0x20000, 'x');
  Http1Session session(SessionOptions{});
  CHECK(feed(session, head + "20000\r\n" + large + "\r\n0\r\n\r\n", 1'000'000).at(0).body == large);
  CHECK(output(session).starts_with("HTTP/1.1 200 "));
  CHECK(feed(session, head + "0\r\nX: " + large + "\r\n\r\n", 1'000'000).empty());
  CHECK(output(session).starts_with("HTTP/1.1 400 "));
}

TEST_CASE("a target with scheme and host means its path") {
  const auto target = [](std::string_view sent) {
    Http1Session session(SessionOptions{});
    return feed(session, "GET " + std::string(sent) + " HTTP/1.1\r\nHost: x\r\n\r\n", 1'000).at(0).target;
  };
  CHECK(target("http://x:2379/health?serializable=true") == "/health?serializable=true");
  CHECK(target("http://x") == "/");
  CHECK(target("http://x?a=b") == "/?a=b");
  CHECK(target("/health?next=http://x/y") == "/health?next=http://x/y");
}

TEST_CASE("a WebSocket reads its input between two frames, although each turn ends within one") {
  using std::string_literals::operator""s;
  Http1Session session({});
  session.receive("GET /v3/watch HTTP/1.1\r\nHost: x\r\n\r\n");
  REQUIRE(session.next());
  session.begin_response({.status = 101});
  session.send("ab", 3);
  session.receive("\x89\x81\0\0\0\0p\x81\x81\0\0\0\0m"s);
  CHECK(session.take_messages() == "");
  session.send("cd\n");
  session.send("e", 2);
  CHECK(session.take_messages() == "m\n");
  session.receive("\x88\x80\0\0\0\0"s);
  session.send("f\n");
  session.send("never", 1);
  CHECK(session.take_messages() == std::nullopt);
  std::string out;
  session.write_to(out);
  CHECK(out.ends_with("\r\n\r\n\x81\4abcd\x8a\1p\x81\2ef\x88\2\3\xe8"));
}

TEST_CASE("a request with Expect: 100-continue gets one 100 Continue") {
  Http1Session session(SessionOptions{});
  const std::string head = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n";
  CHECK(feed(session, head, 1).empty());
  CHECK(output(session) == "HTTP/1.1 100 Continue\r\n\r\n");
  CHECK(feed(session, "a", 1).empty());
  CHECK(output(session).empty());
  CHECK(feed(session, "b", 1).size() == 1);
}

}  // namespace
}  // namespace metastore::api::http1_session_test
