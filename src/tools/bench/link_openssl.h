// One connection of a load generator: an HTTP/2 client on a non-blocking socket.
#ifndef METASTORE_TOOLS_BENCH_LINK_OPENSSL_H_
#define METASTORE_TOOLS_BENCH_LINK_OPENSSL_H_

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/http2/http2_client.h"

namespace metastore::bench {

[[noreturn]] inline void die(const std::string& why) {
  std::fprintf(stderr, "%s: %s\n", program_invocation_short_name, why.c_str());
  std::fflush(nullptr);
  // Other threads may still use what exit() would destroy.
  std::_Exit(1);
}

template <typename Client, typename Result>
class BasicLink {
 public:
  /// `endpoint`: HOST:PORT, or https://HOST:PORT for TLS. The server may have any certificate; the client's own and its
  /// key are in the file that CLIENT_CERTIFICATE names. `receive_bytes` limits the system's receive buffer, for a slow
  /// reader.
  explicit BasicLink(std::string endpoint, int receive_bytes = 0)
      : descriptor_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const bool is_encrypted = endpoint.starts_with("https://");
    if (is_encrypted) endpoint.erase(0, 8);
    if (receive_bytes > 0) setsockopt(descriptor_, SOL_SOCKET, SO_RCVBUF, &receive_bytes, sizeof receive_bytes);
    const std::size_t colon = endpoint.rfind(':');
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(std::atoi(endpoint.c_str() + colon + 1)));
    if (inet_pton(AF_INET, endpoint.substr(0, colon).c_str(), &address.sin_addr) != 1) die("no address: " + endpoint);
    if (connect(descriptor_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
      die("cannot connect to " + endpoint);
    }
    const int on = 1;
    setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (is_encrypted) encrypt();
    fcntl(descriptor_, F_SETFL, O_NONBLOCK);
  }
  ~BasicLink() {
    SSL_free(ssl_);
    close(descriptor_);
  }
  BasicLink(const BasicLink&) = delete;
  BasicLink& operator=(const BasicLink&) = delete;

  /// Sends what can be sent now.
  void send() {
    for (;;) {
      if (out_.empty()) client.write_to(out_, 1 << 20, results);
      if (out_.empty()) return;
      const ssize_t size = write_some();
      if (size < 0 && errno == EAGAIN) return;
      if (size < 0) {
        hung_up = true;
        return;
      }
      out_.erase(0, static_cast<std::size_t>(size));
    }
  }

  /// Receives up to `bytes`.
  void receive(std::size_t bytes) {
    const ssize_t size = read_some(std::min(bytes, buffer().size()));
    if (size < 0 && errno == EAGAIN) return;
    if (size <= 0) die("the server hung up " + std::string(client.goaway_reason()));
    client.receive(BytesView(buffer().data(), static_cast<std::size_t>(size)), results);
  }

  void receive() {
    for (;;) {
      const ssize_t size = read_some(buffer().size());
      if (size < 0 && errno == EAGAIN) return;
      if (size <= 0) {
        hung_up = true;
        return;
      }
      client.receive(BytesView(buffer().data(), static_cast<std::size_t>(size)), results);
      // TLS gives one record at a time.
      if (ssl_ == nullptr && static_cast<std::size_t>(size) < buffer().size()) return;
    }
  }

  pollfd wanted() const { return {descriptor_, static_cast<short>(out_.empty() ? POLLIN : POLLIN | POLLOUT), 0}; }

  Client client;
  std::vector<Result> results;
  bool hung_up = false;

 private:
  /// One for all links of a thread, so that it stays in the cache.
  static std::vector<char>& buffer() {
    static thread_local std::vector<char> bytes(std::size_t{256} * 1024);
    return bytes;
  }
  static SSL_CTX* new_context() {
    SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (const char* const own = std::getenv("CLIENT_CERTIFICATE")) {
      SSL_CTX_use_certificate_chain_file(context, own);
      if (SSL_CTX_use_PrivateKey_file(context, own, SSL_FILETYPE_PEM) != 1) die(std::string("no key in ") + own);
    }
    return context;
  }
  void encrypt() {
    static SSL_CTX* const context = new_context();
    ssl_ = SSL_new(context);
    SSL_set_alpn_protos(ssl_, reinterpret_cast<const unsigned char*>("\x02h2"), 3);
    SSL_set_fd(ssl_, descriptor_);
    if (SSL_connect(ssl_) != 1) die("the TLS handshake failed");
  }
  /// Like the system calls, also with TLS.
  ssize_t write_some() {
    if (ssl_ == nullptr) return ::send(descriptor_, out_.data(), out_.size(), MSG_NOSIGNAL);
    return checked(SSL_write(ssl_, out_.data(), static_cast<int>(out_.size())));
  }
  ssize_t read_some(std::size_t bytes) {
    if (ssl_ == nullptr) return read(descriptor_, buffer().data(), bytes);
    return checked(SSL_read(ssl_, buffer().data(), static_cast<int>(bytes)));
  }
  ssize_t checked(int result) {
    if (result > 0) return result;
    const int error = SSL_get_error(ssl_, result);
    const bool is_blocked = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
    errno = is_blocked ? EAGAIN : EIO;
    return -1;
  }

  const int descriptor_;
  SSL* ssl_ = nullptr;
  std::string out_;
};

using Link = BasicLink<api::Http2Client, api::CallResult>;
using Links = std::vector<std::unique_ptr<Link>>;

/// Sends on all links, waits until one is readable, and receives. `AnyLinks` holds pointers of any kind. With
/// `wait_ms` other than -1, it returns after that time at the latest.
template <typename AnyLinks>
void turn(AnyLinks& links, int wait_ms = -1) {
  static thread_local std::vector<pollfd> wanted;
  wanted.clear();
  for (const auto& link : links) {
    link->send();
    wanted.push_back(link->wanted());
  }
  const int ready = poll(wanted.data(), wanted.size(), wait_ms < 0 ? 60'000 : wait_ms);
  if (ready < 0 && errno == EINTR) return;
  if (ready <= 0 && wait_ms < 0) die("no answer for 60 seconds");
  for (std::size_t i = 0; i < links.size(); ++i) {
    if ((wanted[i].revents & (POLLIN | POLLHUP | POLLERR)) != 0) links[i]->receive();
    if (links[i]->hung_up) die("the server hung up " + std::string(links[i]->client.goaway_reason()));
  }
}

/// Like turn(), for a fixed set of links. Its system call does not cost more with their number.
template <typename AnyLinks>
class LinkSet {
 public:
  explicit LinkSet(AnyLinks& links) : links_(links), events_(links.size()) {}
  ~LinkSet() { close(epoll_); }
  LinkSet(const LinkSet&) = delete;
  LinkSet& operator=(const LinkSet&) = delete;

  /// Call it after each change of a link's client.
  void send(std::size_t link) {
    links_[link]->send();
    if (links_[link]->hung_up) die("the server hung up " + std::string(links_[link]->client.goaway_reason()));
    const pollfd wanted = links_[link]->wanted();
    const short former = std::exchange(events_[link], wanted.events);
    if (former == wanted.events) return;
    epoll_event event{static_cast<std::uint32_t>(wanted.events), {.u64 = link}};
    if (epoll_ctl(epoll_, former == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, wanted.fd, &event) != 0) die("epoll_ctl failed");
  }
  /// Waits for links. Each receives, is passed to `visit` by its number, and sends.
  template <typename Visit>
  void turn(const Visit& visit) {
    std::array<epoll_event, 128> ready;
    const int count = epoll_wait(epoll_, ready.data(), ready.size(), 60'000);
    if (count < 0 && errno == EINTR) return;
    if (count <= 0) die("no answer for 60 seconds");
    for (const epoll_event& event : std::span(ready.data(), count)) {
      const std::size_t link = event.data.u64;
      links_[link]->receive();
      visit(link);
      send(link);
    }
  }

 private:
  AnyLinks& links_;
  std::vector<short> events_;
  const int epoll_ = epoll_create1(0);
};

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_LINK_OPENSSL_H_
