#include "net/tls/tls_network_openssl.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/urls.h"
#include "net/read_ahead.h"

namespace metastore::net {
namespace {

constexpr Duration handshake_time = Duration::seconds(10);
/// Callers that have sent nothing yet, and callers that owe an answer. Beyond it, the oldest is closed: a real client
/// answers at once.
constexpr std::size_t unfinished_max = 1'000;
constexpr std::uint64_t half_open_bytes = 50'000;
/// So many times more callers may wait for a worker. They take less, and a worker handles about a thousand a second.
constexpr std::size_t ready_factor = 10;
/// Log lines about refused callers in a minute.
constexpr std::uint64_t lines_max = 10;

}  // namespace

/// A handshake, and what becomes of the connection.
class TlsNetwork::Pending final : public TlsHandshake::User {
 public:
  Pending(TlsNetwork& network, std::unique_ptr<port::Connection> raw, TlsHandshake::Options options)
      : owner(network), handshake(network.ports_.loop, *network.contexts_, std::move(raw), std::move(options), *this) {}

  void on_ready() override {
    move_to(owner.ready_);
    if (owner.ready_.size() > ready_factor * owner.half_open_max_)
      owner.ready_.front()->handshake.fail("too many handshakes");
    owner.dispatch();
  }
  void on_returned() override {
    owner.free_workers_.push_back(std::exchange(worker, nullptr));
    owner.dispatch();
  }
  void on_waiting() override {
    move_to(owner.half_open_);
    if (owner.half_open_.size() > owner.half_open_max_) owner.half_open_.front()->handshake.fail("too many handshakes");
  }
  void on_encrypted(std::unique_ptr<port::Connection> raw, SslPointer ssl, bool is_sending) override {
    finish(owner.open(std::move(raw), std::move(ssl), is_sending));
  }
  void on_plain(std::unique_ptr<port::Connection> raw, std::string first) override {
    finish(std::make_unique<ReadAhead>(owner.ports_.loop, std::move(raw), std::move(first)));
  }
  void on_failed(const std::string& why) override;

  void move_to(Stage& next) {
    next.splice(next.end(), *stage, place);
    stage = &next;
  }

  TlsNetwork& owner;
  Stage* stage = nullptr;
  Stage::iterator place;
  port::Worker* worker = nullptr;
  port::Acceptor* acceptor = nullptr;  ///< Either this or the next two. All are null if the result is not wanted.
  port::Connector* connector = nullptr;
  Attempt* attempt = nullptr;
  TlsHandshake handshake;

 private:
  void finish(std::unique_ptr<port::Connection> connection);
};

/// Connects without TLS, then begins the handshake.
class TlsNetwork::Attempt final : public port::ConnectAttempt, private port::Connector {
 public:
  Attempt(TlsNetwork& network, std::string_view host, int port, port::Connector& connector)
      : network_(network), host_(certified_host(host, port)), connector_(connector) {
    raw_ = network_.ports_.network.connect(host, port, *this);
  }
  ~Attempt() override {
    if (pending_ == nullptr) return;
    pending_->connector = nullptr;
    pending_->attempt = nullptr;
    pending_->handshake.fail("canceled");
  }
  std::string waits_for() const override {
    return pending_ == nullptr ? raw_->waits_for() : pending_->handshake.remote_address();
  }
  void forget() { pending_ = nullptr; }

 private:
  void on_connected(std::unique_ptr<port::Connection> connection) override {
    pending_ = &network_.begin(std::move(connection), {.patience = handshake_time, .server = host_});
    pending_->connector = &connector_;
    pending_->attempt = this;
    pending_->handshake.start();
  }
  void on_connect_failed(const port::ConnectError& error) override { connector_.on_connect_failed(error); }

  TlsNetwork& network_;
  const std::string host_;
  port::Connector& connector_;
  std::unique_ptr<port::ConnectAttempt> raw_;
  Pending* pending_ = nullptr;
};

class TlsNetwork::Listener final : public port::Listener, public port::Acceptor {
 public:
  Listener(TlsNetwork& network, port::Acceptor& acceptor, bool accepts_plain)
      : network_(network), acceptor_(acceptor), accepts_plain_(accepts_plain) {}
  ~Listener() override {
    for (Stage* stage : {&network_.silent_, &network_.ready_, &network_.computing_, &network_.half_open_}) {
      for (const auto& pending : *stage) {
        if (pending->acceptor == &acceptor_) pending->acceptor = nullptr;
      }
    }
  }
  void listen_with(std::unique_ptr<port::Listener> raw) { raw_ = std::move(raw); }
  void accept() override { raw_->accept(); }

 private:
  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    Pending& pending =
        network_.begin(std::move(connection), {.patience = handshake_time, .may_be_plain = accepts_plain_});
    pending.acceptor = &acceptor_;
    pending.handshake.start();
    if (network_.silent_.size() > unfinished_max) network_.silent_.front()->handshake.fail("too many silent callers");
  }

  TlsNetwork& network_;
  port::Acceptor& acceptor_;
  const bool accepts_plain_;
  std::unique_ptr<port::Listener> raw_;
};

void TlsNetwork::Pending::finish(std::unique_ptr<port::Connection> connection) {
  port::Acceptor* accepts = acceptor;
  port::Connector* connects = connector;
  if (attempt != nullptr) attempt->forget();
  stage->erase(place);  // Destroys this object.
  if (accepts != nullptr) accepts->on_accepted(std::move(connection));
  if (connects != nullptr) connects->on_connected(std::move(connection));
}

void TlsNetwork::Pending::on_failed(const std::string& why) {
  const std::string message = handshake.remote_address() + ": " + why;
  port::Connector* connects = connector;
  if (acceptor != nullptr) owner.on_refused(handshake.remote_address(), why);
  if (attempt != nullptr) attempt->forget();
  stage->erase(place);  // Destroys this object.
  if (connects != nullptr) {
    connects->on_connect_failed({port::ConnectError::Kind::unreachable, message});
  }
}

TlsNetwork::TlsNetwork(std::unique_ptr<TlsContexts> contexts, const TlsPorts& ports,
                       std::vector<std::unique_ptr<port::Worker>> workers, std::string_view refusal)
    : contexts_(std::move(contexts)),
      ports_(ports),
      workers_(std::move(workers)),
      refusal_(refusal),
      half_open_max_(unfinished_max) {
  for (const auto& worker : workers_) free_workers_.push_back(worker.get());
}

TlsNetwork::~TlsNetwork() {
  if (sockets_ != nullptr) sockets_->remove(*this);
  // The handshakes must outlive the workers' last jobs.
  workers_.clear();
}

void TlsNetwork::fit_into(std::uint64_t memory_bytes) {
  half_open_max_ = std::min(half_open_max_, memory_bytes / 8 / half_open_bytes);
}

void TlsNetwork::yield_to(SocketBudget& sockets) {
  sockets_ = &sockets;
  sockets.add(*this);
}

const TlsNetwork::Stage& TlsNetwork::fullest_stage() const {
  return *std::ranges::max({&silent_, &half_open_, &ready_}, {}, [](const Stage* stage) { return stage->size(); });
}

void TlsNetwork::close_oldest() { fullest_stage().front()->handshake.fail("too many open files (ulimit -n)"); }

void TlsNetwork::dispatch() {
  while (!free_workers_.empty() && !ready_.empty()) {
    Pending& next = *ready_.back();
    next.move_to(computing_);
    next.worker = free_workers_.back();
    free_workers_.pop_back();
    next.handshake.compute_on(*next.worker);
  }
}

TlsNetwork::Pending& TlsNetwork::begin(std::unique_ptr<port::Connection> raw, TlsHandshake::Options options) {
  silent_.push_back(std::make_unique<Pending>(*this, std::move(raw), std::move(options)));
  Pending& pending = *silent_.back();
  pending.stage = &silent_;
  pending.place = std::prev(silent_.end());
  return pending;
}

std::unique_ptr<port::Connection> TlsNetwork::open(std::unique_ptr<port::Connection> raw, SslPointer ssl,
                                                   bool is_sending) {
  auto connection = std::make_unique<TlsConnection>(ports_.loop, std::move(raw), std::move(ssl), is_sending,
                                                    [this](TlsConnection& ended) { review_.remove(ended); });
  review_.add(*connection);
  return connection;
}

TlsNetwork::Listening TlsNetwork::listen_for(std::string_view host, int port, port::Acceptor& acceptor,
                                             bool accepts_plain) {
  auto listener = std::make_unique<Listener>(*this, acceptor, accepts_plain);
  auto raw = TRY(ports_.network.listen(host, port, *listener));
  listener->listen_with(std::move(raw));
  return std::unique_ptr<port::Listener>(std::move(listener));
}

std::unique_ptr<port::ConnectAttempt> TlsNetwork::connect(std::string_view host, int port, port::Connector& connector) {
  return std::make_unique<Attempt>(*this, host, port, connector);
}

void TlsNetwork::on_refused(const std::string& address, const std::string& why) {
  const Instant now = ports_.loop.now();
  if (now >= next_line_) {
    next_line_ = now + Duration::seconds(60);
    lines_left_ = lines_max;
  }
  // Load balancers often look whether the port is open, and say nothing.
  const bool is_probe = why == "EOF";
  if (!is_probe && lines_left_ == 0) {
    ++suppressed_;
    return;
  }
  LogLine line{is_probe ? LogLevel::debug : LogLevel::warn, refusal_, {{"remote-addr", address}, {"error", why}}};
  if (!is_probe) {
    --lines_left_;
    if (suppressed_ > 0) line.fields.push_back({"more-like-it", std::exchange(suppressed_, 0)});
  }
  ports_.logger.log({std::move(line)});
}

}  // namespace metastore::net
