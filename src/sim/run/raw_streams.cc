#include "sim/run/raw_streams.h"

#include <memory>
#include <utility>

#include "api/http2/frame.h"
#include "api/http2/http2_client.h"
#include "core/base/endian.h"

namespace metastore::sim {
namespace {

class RawLine final : private port::ConnectionUser {
 public:
  explicit RawLine(Simulation& simulation) : simulation_(simulation) {
    const ClientTransport& transport = simulation.transports().of(1);
    // The oracles expect the calls of the usual host to be in the history.
    connection_ = transport.network()->connect(transport.port(), {"root", "127.0.1.1"});
    connection_->set_user(*this);
  }

  /// Sends the bytes, and runs the simulation until `is_done()`, or for the time.
  void exchange(std::string bytes, Duration time, const auto& is_done) {
    connection_->write(std::move(bytes));
    const Instant ends_at = simulation_.now() + time;
    while (!is_closed && !is_done() && simulation_.now() < ends_at && simulation_.step()) {
    }
  }

  std::string received;
  bool is_closed = false;

 private:
  void on_bytes(BytesView bytes) override { received += bytes; }
  void on_drained() override {}
  void on_closed() override { is_closed = true; }

  Simulation& simulation_;
  std::unique_ptr<port::Connection> connection_;
};

/// With a mask of zeros. Requires: the payload has less than 126 bytes.
std::string short_frame(char head, BytesView payload) {
  return head + big_endian(0x80 | payload.size(), 1) + big_endian(0, 4) + std::string(payload);
}

}  // namespace

std::string leave_stream_silent(Simulation& simulation, const Limits& limits) {
  using api::http2::FrameType;
  std::string block;
  // Literals without a table (RFC 7541, 6.2.2).
  for (const auto& [name, value] :
       api::Metadata{{":method", "POST"}, {":scheme", "http"}, {":path", "/v3/watch"}, {":authority", "localhost"}})
    block += big_endian(name.size(), 2) + name + big_endian(value.size(), 1) + value;
  std::string bytes = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  api::http2::append_frame(bytes, FrameType::settings, 0, 0, {});
  api::http2::append_frame(bytes, FrameType::headers, api::http2::flag::end_headers, 1, block);
  RawLine line(simulation);
  line.exchange(bytes, Duration::milliseconds(static_cast<std::int64_t>(2 * limits.client_deadline_ms)),
                [] { return false; });
  return line.is_closed ? "the connection was closed\n" : "the connection is open\n";
}

std::string ping_in_backlog(Simulation& simulation) {
  constexpr Duration patience = Duration::seconds(10);
  RawLine line(simulation);
  line.exchange(
      "GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: c2ltdWxhdGVkIGNsaWVudA==\r\n\r\n" +
          short_frame('\x81', R"({"create_request":{"key":"AA==","range_end":"AA==","start_revision":1}})"),
      patience, [&] { return line.received.contains("events"); });
  line.exchange(short_frame('\x89', "ping"), patience, [] { return false; });
  const std::size_t pong_at = line.received.find("\x8a\x04ping");
  if (pong_at == std::string::npos) return "no pong has arrived\n";
  return pong_at < line.received.size() / 2 ? "the pong has passed most events\n"
                                            : "the pong has waited for most events\n";
}

}  // namespace metastore::sim
