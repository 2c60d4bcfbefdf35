#include "net/names_asio.h"

// Debian 12's c-ares lacks the successors of the functions that newer versions deprecate.
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <utility>

#include "net/search_domains_posix.h"

namespace metastore::net {

using boost::asio::ip::address;
using boost::asio::ip::address_v4;
using boost::asio::ip::address_v6;
using boost::asio::posix::stream_descriptor;
using boost::system::error_code;

namespace {

/// A name server without an answer after this time is asked again, after the others. Each round waits twice as long as
/// the last one. Late answers count too.
constexpr int answer_wait_ms = 500;
constexpr int rounds_max = 3;
/// How long the result of a lookup is reused. Backoff between connection attempts is at most a second. Records' times
/// to live are seldom below five seconds, so a moved peer is found no later than its record allows.
constexpr Duration answer_kept = Duration::seconds(2);
constexpr Duration between_polled_lookups = Duration::seconds(1);
/// Further addresses of one answer are ignored. No cluster has a name with more.
constexpr int addresses_max = 32;

constexpr int dns_class_internet = 1;
constexpr int dns_type_a = 1;
constexpr int dns_type_aaaa = 28;
constexpr int dns_type_srv = 33;

address_v6 address_of(const void* sixteen_bytes, unsigned long scope) {
  address_v6::bytes_type bytes;
  std::memcpy(bytes.data(), sixteen_bytes, bytes.size());
  return address_v6(bytes, scope);
}

}  // namespace

address unmapped(const address& given) {
  if (!given.is_v6() || !given.to_v6().is_v4_mapped()) return given;
  return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, given.to_v6());
}

struct NameLookup::Socket {
  explicit Socket(LoopAsio& loop) : descriptor(loop.context()) {}
  stream_descriptor descriptor;
  bool wants_write = false;
  bool waits_to_write = false;
};

/// Callbacks of c-ares. They only record results.
struct NameLookup::Callbacks {
  static void on_socket(void* lookup, ares_socket_t socket, int reads, int writes) {
    static_cast<NameLookup*>(lookup)->watch(socket, reads != 0, writes != 0);
  }

  static void on_hosts(void* lookup, int, int, ares_addrinfo* found) {
    if (found == nullptr) return;
    auto& addresses = static_cast<NameLookup*>(lookup)->listed_;
    for (const ares_addrinfo_node* node = found->nodes; node != nullptr; node = node->ai_next) {
      if (node->ai_family == AF_INET) {
        const auto* endpoint = reinterpret_cast<const sockaddr_in*>(node->ai_addr);
        addresses.push_back(address_v4(ntohl(endpoint->sin_addr.s_addr)));
      } else if (node->ai_family == AF_INET6) {
        const auto* endpoint = reinterpret_cast<const sockaddr_in6*>(node->ai_addr);
        addresses.push_back(address_of(&endpoint->sin6_addr, endpoint->sin6_scope_id));
      }
    }
    ares_freeaddrinfo(found);
  }

  static void on_ipv4(void* lookup, int status, int, unsigned char* message, int size) {
    auto& self = *static_cast<NameLookup*>(lookup);
    std::array<ares_addrttl, addresses_max> found;
    int count = addresses_max;
    if (self.is_answer(status) && ares_parse_a_reply(message, size, nullptr, found.data(), &count) == ARES_SUCCESS) {
      for (int i = 0; i < count; ++i) {
        self.addresses_.push_back(address_v4(ntohl(found[static_cast<std::size_t>(i)].ipaddr.s_addr)));
      }
    }
  }

  static void on_services(void* lookup, int status, int, unsigned char* message, int size) {
    auto& self = *static_cast<NameLookup*>(lookup);
    ares_srv_reply* found = nullptr;
    if (!self.is_answer(status) || ares_parse_srv_reply(message, size, &found) != ARES_SUCCESS) return;
    for (const ares_srv_reply* record = found; record != nullptr; record = record->next) {
      // The root as the target says that the domain does not have the service.
      if (record->host[0] != '\0') self.services_.push_back({record->host, record->port});
    }
    ares_free_data(found);
  }

  static void on_ipv6(void* lookup, int status, int, unsigned char* message, int size) {
    auto& self = *static_cast<NameLookup*>(lookup);
    std::array<ares_addr6ttl, addresses_max> found;
    int count = addresses_max;
    if (self.is_answer(status) && ares_parse_aaaa_reply(message, size, nullptr, found.data(), &count) == ARES_SUCCESS) {
      for (int i = 0; i < count; ++i) {
        self.addresses_.insert(self.addresses_.begin() + i, address_of(&found[static_cast<std::size_t>(i)].ip6addr, 0));
      }
    }
  }
};

NameLookup::NameLookup(LoopAsio& loop, std::string name, For wanted, std::string servers)
    : loop_(loop),
      name_(std::move(name)),
      wanted_(wanted),
      servers_(std::move(servers)),
      timeout_(loop.context()),
      change_(loop.context()) {
  change_.expires_at(std::chrono::steady_clock::time_point::max());
}

NameLookup::~NameLookup() { stop(); }

void NameLookup::start(port::Worker& worker) {
  error_code not_an_address;
  const address literal = boost::asio::ip::make_address(name_, not_an_address);
  if (name_ == "localhost") {
    addresses_ = {address_v4::loopback(), address_v6::loopback()};
  } else if (!not_an_address) {
    addresses_ = {unmapped(literal)};
  }
  if (!addresses_.empty()) return end();
  worker.submit(*this);
}

void NameLookup::run() {
  ares_options options{};
  std::array<char, 2> hosts_file = {'f', '\0'};
  options.timeout = answer_wait_ms;
  options.tries = rounds_max;
  // This affects only ares_getaddrinfo; ares_query always asks the servers.
  options.lookups = hosts_file.data();
  options.sock_state_cb = &Callbacks::on_socket;
  options.sock_state_cb_data = this;
  setup_status_ = ares_init_options(&channel_, &options,
                                    ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_LOOKUPS | ARES_OPT_SOCK_STATE_CB);
  if (setup_status_ == ARES_SUCCESS && !servers_.empty())
    setup_status_ = ares_set_servers_ports_csv(channel_, servers_.c_str());
  if (setup_status_ != ARES_SUCCESS) return;
  const ares_addrinfo_hints hints{ARES_AI_NOSORT, AF_UNSPEC, SOCK_STREAM, 0};
  // The names in /etc/hosts have no final dot.
  const std::string listed_name = name_.substr(0, name_.size() - name_.ends_with('.'));
  ares_getaddrinfo(channel_, listed_name.c_str(), nullptr, &hints, &Callbacks::on_hosts, this);
  if (listed_.empty()) names_ = names_to_ask(name_, resolver_settings());
}

void NameLookup::done() {
  if (setup_status_ != ARES_SUCCESS) error_ = ares_strerror(setup_status_);
  addresses_ = std::move(listed_);
  settle();
}

void NameLookup::stop() {
  has_ended_ = true;
  if (channel_ != nullptr) ares_destroy(std::exchange(channel_, nullptr));
  timeout_.cancel();
  change_.cancel();
}

void NameLookup::end() {
  ended_at_ = loop_.now();
  if (!has_found() && error_.empty()) {
    error_ = is_server_lost_ ? "no name server has an answer for " + name_ : "no such host: " + name_;
  }
  stop();
}

bool NameLookup::is_stale() const {
  return has_ended_ && (addresses_.empty() || loop_.now() - ended_at_ > answer_kept);
}

void NameLookup::on_change(std::function<void()> told) {
  change_.async_wait([told = std::move(told)](const error_code&) { told(); });
}

void NameLookup::ask(const std::string& name) {
  if (wanted_ == For::services) {
    answers_due_ = 1;
    return ares_query(channel_, name.c_str(), dns_class_internet, dns_type_srv, &Callbacks::on_services, this);
  }
  answers_due_ = 2;
  // Two separate queries, because some servers never answer the one for IPv6.
  ares_query(channel_, name.c_str(), dns_class_internet, dns_type_aaaa, &Callbacks::on_ipv6, this);
  ares_query(channel_, name.c_str(), dns_class_internet, dns_type_a, &Callbacks::on_ipv4, this);
}

bool NameLookup::is_answer(int status) {
  --answers_due_;
  const bool is_nothing = status == ARES_ENOTFOUND || status == ARES_ENODATA || status == ARES_EBADNAME;
  if (status != ARES_SUCCESS && !is_nothing) is_server_lost_ = true;
  return status == ARES_SUCCESS;
}

void NameLookup::settle() {
  while (answers_due_ == 0 && !has_found() && next_name_ < names_.size()) ask(names_[next_name_++]);
  if (answers_due_ == 0) return end();
  if (std::exchange(addresses_told_, addresses_.size()) != addresses_.size()) change_.cancel();
  wait_for_timeout();
}

void NameLookup::process(int readable, int writable) {
  if (channel_ == nullptr) return;
  ares_process_fd(channel_, readable, writable);
  settle();
}

void NameLookup::wait_for_timeout() {
  timeval left{};
  ares_timeout(channel_, nullptr, &left);
  timeout_.expires_after(std::chrono::seconds(left.tv_sec) + std::chrono::microseconds(left.tv_usec));
  timeout_.async_wait([self = shared_from_this()](const error_code& error) {
    if (!error) self->process(ARES_SOCKET_BAD, ARES_SOCKET_BAD);
  });
}

void NameLookup::watch(int descriptor, bool reads, bool writes) {
  const auto found = sockets_.find(descriptor);
  if (!reads && !writes) {
    if (found == sockets_.end()) return;
    // c-ares closes the socket.
    found->second->descriptor.release();
    sockets_.erase(found);
    return;
  }
  const bool is_new = found == sockets_.end();
  const std::shared_ptr<Socket> socket = is_new ? std::make_shared<Socket>(loop_) : found->second;
  if (is_new) {
    error_code cannot_watch;  // The query then times out, as if the server did not answer.
    socket->descriptor.assign(descriptor, cannot_watch);
    if (cannot_watch) return;
    sockets_.emplace(descriptor, socket);
    wait(socket, stream_descriptor::wait_read);
  }
  socket->wants_write = writes;
  if (writes && !std::exchange(socket->waits_to_write, true)) wait(socket, stream_descriptor::wait_write);
}

void NameLookup::wait(const std::shared_ptr<Socket>& socket, stream_descriptor::wait_type type) {
  socket->descriptor.async_wait(type, [self = shared_from_this(), socket, type](const error_code& error) {
    if (error || !socket->descriptor.is_open()) return;
    const int descriptor = socket->descriptor.native_handle();
    const bool is_read = type == stream_descriptor::wait_read;
    if (is_read || socket->wants_write) {
      self->process(is_read ? descriptor : ARES_SOCKET_BAD, is_read ? ARES_SOCKET_BAD : descriptor);
    }
    if (!socket->descriptor.is_open()) return;
    if (is_read || socket->wants_write) return self->wait(socket, type);
    socket->waits_to_write = false;
  });
}

NamesAsio::~NamesAsio() {
  worker_.reset();
  for (const auto& [name, lookup] : lookups_) lookup->stop();
}

std::shared_ptr<NameLookup> NamesAsio::look_up(const std::string& name, NameLookup::For wanted) {
  std::erase_if(lookups_, [](const auto& known) { return known.second->is_stale(); });
  std::shared_ptr<NameLookup>& lookup = lookups_[{name, wanted}];
  if (lookup == nullptr) {
    lookup = std::make_shared<NameLookup>(loop_, name, wanted, servers_);
    lookup->start(*worker_);
  }
  return lookup;
}

std::optional<std::vector<std::string>> NamesAsio::addresses_of(const std::string& name) {
  Polled& polled = polled_[name];
  if (polled.newest == nullptr || (polled.newest->has_ended() && loop_.now() >= polled.asks_at)) {
    polled.ended = std::exchange(polled.newest, look_up(name));
    polled.asks_at = loop_.now() + between_polled_lookups;
  }
  if (polled.newest->has_ended()) polled.ended = polled.newest;
  if (polled.ended == nullptr) return std::nullopt;
  std::vector<std::string> texts;
  for (const address& found : polled.ended->addresses()) texts.push_back(found.to_string());
  return texts;
}

}  // namespace metastore::net
