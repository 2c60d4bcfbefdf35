// Resolves host names on the loop. c-ares asks the name servers over sockets that the loop watches, so no lookup waits
// for another one, and stopping waits for none. /etc/hosts comes first, then the servers and search domains of
// /etc/resolv.conf. A worker reads both for each lookup, because they change while a member runs. /etc/nsswitch.conf
// is not read: its other sources would need threads that cannot be stopped.
#ifndef METASTORE_NET_NAMES_ASIO_H_
#define METASTORE_NET_NAMES_ASIO_H_

#include <boost/asio/ip/address.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/loop_asio.h"
#include "net/worker_asio.h"

struct ares_channeldata;

namespace metastore::net {

/// Turns "::ffff:10.0.0.1" into "10.0.0.1", as Go does.
boost::asio::ip::address unmapped(const boost::asio::ip::address& address);

/// An SRV record (RFC 2782), without its priority and weight.
struct ServiceRecord {
  std::string host;
  int port = 0;
};

/// The addresses of one name, or its SRV records. IPv4 and IPv6 addresses come in separate answers, and either may be
/// late or missing.
class NameLookup final : public std::enable_shared_from_this<NameLookup>, private port::Job {
 public:
  enum class For : bool { addresses, services };

  /// `servers`: see NamesAsio.
  NameLookup(LoopAsio& loop, std::string name, For wanted, std::string servers);
  ~NameLookup();
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;

  /// Until the lookup has ended, it may be stopped or destroyed only after `worker`.
  void start(port::Worker& worker);
  void stop();

  const std::string& name() const { return name_; }
  /// Those known so far. Within one answer's arrival, IPv6 comes first.
  const std::vector<boost::asio::ip::address>& addresses() const { return addresses_; }
  const std::vector<ServiceRecord>& services() const { return services_; }
  /// No more addresses will arrive.
  bool has_ended() const { return has_ended_; }
  /// Why there is no address; empty if there is one.
  const std::string& error() const { return error_; }
  /// It has ended, and its result is too old or empty: the next attempt needs a new lookup.
  bool is_stale() const;
  /// Calls `told` once, from the loop, when there are more addresses or the lookup has ended.
  void on_change(std::function<void()> told);

 private:
  struct Socket;
  struct Callbacks;
  friend struct Callbacks;

  /// Reads the files. It sets `channel_`, `setup_status_`, `listed_` and `names_`, which the loop uses only afterwards.
  void run() override;
  void done() override;
  bool has_found() const { return !addresses_.empty() || !services_.empty(); }
  void ask(const std::string& name);
  /// Notes that one of the two queries has ended. True if it returned a reply.
  bool is_answer(int status);
  /// Continues after new answers: the next name, or the end. Never call it from a callback of c-ares, because the
  /// channel cannot be destroyed there.
  void settle();
  void process(int readable, int writable);
  void watch(int descriptor, bool reads, bool writes);
  void wait(const std::shared_ptr<Socket>& socket, boost::asio::posix::stream_descriptor::wait_type type);
  void wait_for_timeout();
  void end();

  LoopAsio& loop_;
  const std::string name_;
  const For wanted_;
  const std::string servers_;
  int setup_status_ = 0;
  std::vector<boost::asio::ip::address> listed_;  ///< In /etc/hosts.
  ares_channeldata* channel_ = nullptr;
  std::map<int, std::shared_ptr<Socket>> sockets_;  ///< Sockets of c-ares, by descriptor.
  boost::asio::steady_timer timeout_;               ///< The next timeout of c-ares.
  boost::asio::steady_timer change_;                ///< Never expires; canceling it runs the callbacks of on_change().
  std::vector<std::string> names_;                  ///< To query, in order: the name with and without search domains.
  std::size_t next_name_ = 0;
  int answers_due_ = 0;
  bool is_server_lost_ = false;  ///< One of the queries was not answered at all.
  std::vector<boost::asio::ip::address> addresses_;
  std::vector<ServiceRecord> services_;
  std::size_t addresses_told_ = 0;
  std::string error_;
  bool has_ended_ = false;
  Instant ended_at_;
};

/// The lookups of one network. A lookup continues when its connection attempt is given up, and serves the next attempt.
/// Otherwise name servers slower than one attempt's timeout would never help.
class NamesAsio {
 public:
  /// `servers`: "127.0.0.1:5300" instead of those of /etc/resolv.conf, for tests.
  NamesAsio(LoopAsio& loop, std::string servers) : loop_(loop), servers_(std::move(servers)) {}
  ~NamesAsio();
  NamesAsio(const NamesAsio&) = delete;
  NamesAsio& operator=(const NamesAsio&) = delete;

  /// An IP address and "localhost" are resolved at once.
  std::shared_ptr<NameLookup> look_up(const std::string& name, NameLookup::For wanted = NameLookup::For::addresses);
  /// See port::Network.
  std::optional<std::vector<std::string>> addresses_of(const std::string& name);

 private:
  /// A name whose addresses are polled.
  struct Polled {
    std::shared_ptr<NameLookup> newest;
    std::shared_ptr<NameLookup> ended;  ///< The newest one that has ended.
    Instant asks_at;
  };

  LoopAsio& loop_;
  const std::string servers_;
  std::map<std::string, Polled> polled_;
  std::map<std::pair<std::string, NameLookup::For>, std::shared_ptr<NameLookup>> lookups_;
  std::unique_ptr<WorkerAsio> worker_ = std::make_unique<WorkerAsio>(loop_, "resolver");
};

}  // namespace metastore::net

#endif  // METASTORE_NET_NAMES_ASIO_H_
