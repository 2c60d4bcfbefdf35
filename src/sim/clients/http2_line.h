// One simulated client's HTTP/2 connection to a member, over simulated sockets. It connects on demand and passes bytes
// both ways. Its owner interprets the calls.
#ifndef METASTORE_SIM_CLIENTS_HTTP2_LINE_H_
#define METASTORE_SIM_CLIENTS_HTTP2_LINE_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "api/grpc/http2_client.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "sim/world/network_sim.h"

namespace metastore::sim {

/// The port at which the member with this number serves clients.
constexpr int client_port(std::uint64_t number) { return 2369 + 10 * static_cast<int>(number); }
constexpr int peer_port(std::uint64_t number) { return client_port(number) + 1; }

class Http2Line final : private port::ConnectionUser {
 public:
  /// `news` runs whenever data arrived or a call ended. It must not destroy this object.
  Http2Line(NetworkSim& network, int port, port::Task& news) : network_(network), port_(port), news_(news) {}

  /// The calls of a connection that works, as far as can be known. Connects if there is none.
  api::Http2Client& calls();
  void cancel(api::StreamId stream);
  /// Sends one more message on a stream. Does nothing if the stream has ended.
  void send(api::StreamId stream, Bytes message);
  /// Sends the pending output of the calls. Must be called after each change to them.
  void flush();
  void pause_reading(bool is_paused);

  std::vector<api::CallResult> take_results() { return std::exchange(results_, {}); }
  std::vector<api::StreamMessage> take_received();

 private:
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;

  NetworkSim& network_;
  const int port_;
  port::Task& news_;
  std::unique_ptr<api::Http2Client> http2_;
  std::unique_ptr<port::Connection> connection_;
  std::vector<api::CallResult> results_;
  bool is_writing_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_HTTP2_LINE_H_
