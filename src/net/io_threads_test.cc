#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <string>

#include "core/base/prng.h"
#include "net/io_threads_asio.h"
#include "net/network_asio.h"
#include "net/tls/self_signed_openssl.h"
#include "net/tls/tls_network_openssl.h"
#include "net/worker_asio.h"

namespace metastore::net::io_threads_test {
namespace {

constexpr IoThreads::Thresholds one_byte = {1, 1, 1};

void run_until(LoopAsio& loop, const std::function<bool()>& condition) {
  while (!condition()) loop.context().run_one();
}

struct Call final : port::Job {
  explicit Call(std::function<void()> function) : act(std::move(function)) {}
  void run() override { act(); }
  void done() override { is_done = true; }
  std::function<void()> act;
  bool is_done = false;
};

/// The real loop with a clock that only the test advances.
struct ManualClock final : port::Loop {
  explicit ManualClock(LoopAsio& loop) : real(loop) {}
  Instant now() const override { return time; }
  WallTime wall_now() const override { return real.wall_now(); }
  std::array<std::uint64_t, 2> entropy() override { return real.entropy(); }
  void run_soon(port::Task& task) override { real.run_soon(task); }
  void run_at(port::Task& task, Instant at) override { deadlines[&task] = at; }
  void cancel(port::Task& task) override {
    deadlines.erase(&task);
    real.cancel(task);
  }
  void tick() {
    time = time + Duration::seconds(1);
    for (auto& [task, at] : deadlines) {
      if (at > time) continue;
      at = Instant::never();
      real.run_soon(*task);
    }
  }
  LoopAsio& real;
  Instant time = Instant::from_nanoseconds(1);
  std::map<port::Task*, Instant> deadlines;
};

/// Notes the free port that it listens on.
struct Loopback final : port::Network {
  explicit Loopback(LoopAsio& loop) : real(loop) {}
  TlsNetwork::Listening listen(std::string_view host, int port, port::Acceptor& acceptor) override {
    auto listener = real.listen(host, port, acceptor);
    REQUIRE(listener.ok());
    port_number = static_cast<ListenerAsio&>(*listener.value()).port();
    return listener;
  }
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port, port::Connector& connector) override {
    return real.connect(host, port, connector);
  }
  NetworkAsio real;
  int port_number = 0;
};

/// Sends a repeating pattern, and checks that it receives the same. Each connection begins at another position.
struct End final : port::Acceptor, port::Connector, port::ConnectionUser {
  void on_accepted(std::unique_ptr<port::Connection> opened) override { on_connected(std::move(opened)); }
  void on_connected(std::unique_ptr<port::Connection> opened) override {
    connection = std::move(opened);
    connection->set_user(*this);
  }
  void on_connect_failed(const port::ConnectError& error) override { FAIL(error.message); }
  void on_bytes(BytesView bytes) override {
    while (!bytes.empty()) {
      const BytesView expected = pattern.view().substr(received % pattern.size(), bytes.size());
      REQUIRE(bytes.starts_with(expected));
      received += expected.size();
      bytes.remove_prefix(expected.size());
    }
  }
  void on_drained() override {
    REQUIRE(std::exchange(is_writing, false));
    if (on_idle) on_idle();
  }
  void on_closed() override { connection.reset(); }

  void write(Prng& prng) {
    if (connection == nullptr || std::exchange(is_writing, true)) return;
    Rope rope;
    for (std::uint64_t parts = 1 + prng.below(6); parts > 0; --parts) {
      const Bytes part =
          Bytes::copy_of(pattern.view().substr(sent % pattern.size(), 1 + prng.below(1 << prng.below(20))));
      rope.append(part, 0, part.size());
      sent += part.size();
    }
    connection->write(std::move(rope));
  }

  Bytes pattern;
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
  std::unique_ptr<port::Connection> connection;
  std::function<void()> on_idle;
  bool is_writing = false;
};
using Pair = std::array<End, 2>;

/// Real sockets and four threads. The seed decides the actions, and the system decides how the threads interleave.
struct Fixture final : port::Logger {
  explicit Fixture(std::uint64_t seed) : prng(seed, "actions") {
    REQUIRE(::mkdtemp(directory.data()) != nullptr);
    TlsSettings settings;
    settings.certificate_file = settings.key_file = settings.authorities_file = directory + "/all.pem";
    settings.demands_certificate = true;
    if (seed % 2 == 0) settings.version_max = "TLS1.2";
    install(pem);
    std::vector<std::unique_ptr<port::Worker>> workers;
    workers.push_back(std::make_unique<WorkerAsio>(loop, "tls-handshake"));
    tls = std::make_unique<TlsNetwork>(TlsContexts::open(settings).value(), TlsPorts{clock, plain, *this},
                                       std::move(workers), "rejected");
  }
  ~Fixture() { std::filesystem::remove_all(directory); }
  void log(const std::vector<LogLine>&) override {}

  void install(const std::string& content) const {
    std::ofstream(directory + "/new.pem") << content;
    std::filesystem::rename(directory + "/new.pem", directory + "/all.pem");
  }
  /// Replaces the pair's connection. The new sockets get the lowest free descriptors.
  void open(Pair& pair, port::Network& network) {
    const std::uint64_t position = prng.below(pattern.size());
    for (End& end : pair) {
      end = End();
      end.pattern = pattern;
      end.sent = end.received = position;
    }
    const auto listener = network.listen("127.0.0.1", 0, pair[0]).value();
    listener->accept();
    const auto attempt = network.connect("127.0.0.1", plain.port_number, pair[1]);
    run_until(loop, [&] { return pair[0].connection != nullptr && pair[1].connection != nullptr; });
  }
  void open(Pair& pair) { prng.chance(1, 2) ? open(pair, *tls) : open(pair, plain); }

  /// All bytes must arrive, also those of a write that is under way at the shutdown.
  void finish(End& end, End& other) {
    for (End* one : {&end, &other}) one->connection->pause_reading(false);
    run_until(loop, [&] { return end.received == other.sent; });
    end.write(prng);
    end.connection->shut_down();
    run_until(loop, [&] { return other.connection == nullptr; });
    REQUIRE(other.received == end.sent);
  }

  void act(Pair& pair) {
    const std::uint64_t side = prng.below(2);
    End& end = pair[side];
    End& other = pair[1 - side];
    REQUIRE((end.connection != nullptr && other.connection != nullptr));
    end.write(prng);
    for (std::uint64_t turns = prng.below(4); turns > 0; --turns) loop.context().poll_one();
    const std::uint64_t action = prng.below(100);
    if (action < 10) return end.connection->pause_reading(prng.chance(1, 2));
    if (action < 15) return clock.tick();
    if (action == 15) return install(pem += "# renewed\n");
    if (action == 16) finish(end, other);
    if (action == 17) end.connection->discard_on_close();
    if (action == 17 || action == 18) {
      other.write(prng);
      end.connection.reset();
      other.connection->pause_reading(false);
      run_until(loop, [&] { return other.connection == nullptr; });
    }
    if (action < 20) open(pair);
  }

  Prng prng;
  const Bytes pattern = Bytes::build(
      500'009, [this](char* out) { std::generate_n(out, 500'009, [this] { return static_cast<char>(prng.next()); }); });
  std::string pem = make_self_signed({"127.0.0.1"}, 1);
  std::string directory = (std::filesystem::temp_directory_path() / "io-threads-XXXXXX").string();
  LoopAsio loop;
  IoThreads threads{loop, 4, one_byte};
  ManualClock clock{loop};
  Loopback plain{loop};
  std::unique_ptr<TlsNetwork> tls;
  std::array<Pair, 6> pairs;
};

TEST_CASE("I/O threads deliver each byte once and in order, despite closes, stalls, evictions and reloads") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Fixture f(seed);
    for (Pair& pair : f.pairs) f.open(pair);
    for (int step = 0; step < 600; ++step) f.act(f.pairs[f.prng.below(f.pairs.size())]);
    for (Pair& pair : f.pairs) f.finish(pair[0], pair[1]);
    // Everything is destroyed during a job.
    f.open(f.pairs[0]);
    f.pairs[0][0].write(f.prng);
  }
}

TEST_CASE("I/O threads that always hold a connection let it read, and let a changed CA close it") {
  Fixture f(1);
  Pair& pair = f.pairs[0];
  f.open(pair, *f.tls);
  const std::uint64_t goal = pair[0].received + 2'000'000;
  for (End& end : pair) {
    end.on_idle = [&] { end.write(f.prng); };
    end.on_idle();
  }
  run_until(f.loop, [&] { return pair[0].received > goal && pair[1].received > goal; });
  f.install(make_self_signed({"127.0.0.1"}, 1));
  run_until(f.loop, [&] {
    f.clock.tick();
    return pair[0].connection == nullptr && pair[1].connection == nullptr;
  });
}

TEST_CASE("I/O threads never write to the next connection with the same descriptor") {
  struct SlowBorrower final : port::Borrower {
    std::string encode(const Rope&) override { return bytes.get(); }
    void on_returned() override { is_returned = true; }
    std::future<std::string> bytes;
    bool is_returned = false;
  } borrower;
  Fixture f(1);
  std::promise<std::string> late;
  borrower.bytes = late.get_future();
  Pair& pair = f.pairs[0];
  f.open(pair, f.plain);
  Rope rope = "x";
  REQUIRE(pair[0].connection->lend(borrower, rope));
  f.open(pair, f.plain);
  late.set_value("for the closed connection");
  run_until(f.loop, [&] { return borrower.is_returned; });
  f.finish(pair[0], pair[1]);
  pair = {};
  f.loop.sockets().limit_to(1);
  run_until(f.loop, [&] { return f.loop.sockets().make_room(); });
}

TEST_CASE("I/O threads serve peers first, and short writes before lists") {
  LoopAsio loop;
  IoThreads threads(loop, 1);
  std::string order;
  Call list([&] { order += "list"; });
  Call event([&] { order += "event "; });
  Call append([&] { order += "append "; });
  threads.submit(list, 262'144, false);
  threads.submit(event, 12'000, false);
  threads.submit(append, 1'000'000, true);
  run_until(loop, [&] { return list.is_done; });
  CHECK(order == "append event list");
}

TEST_CASE("I/O threads sleep through small calls") {
  LoopAsio loop;
  IoThreads threads(loop, 1);
  CHECK(!threads.wants(300));
  std::thread::id ran_on;
  Call get([&] { ran_on = std::this_thread::get_id(); });
  threads.submit(get, 12'000, false);
  run_until(loop, [&] { return get.is_done; });
  CHECK((ran_on == std::this_thread::get_id()));
}

TEST_CASE("I/O threads follow the cores") {
  CHECK(io_threads_for(2) == 0);
  CHECK(io_threads_for(8) == 4);
  CHECK(io_threads_for(256) == 8);
}

}  // namespace
}  // namespace metastore::net::io_threads_test
