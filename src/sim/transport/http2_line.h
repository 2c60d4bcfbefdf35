// A client's HTTP/2 connection to a member, over simulated sockets. It carries any number of gRPC calls at once.
#ifndef METASTORE_SIM_TRANSPORT_HTTP2_LINE_H_
#define METASTORE_SIM_TRANSPORT_HTTP2_LINE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "api/http2/http2_client.h"
#include "core/host/port/network.h"
#include "sim/transport/exchange.h"
#include "sim/transport/http2_variety.h"

namespace metastore::sim {

class Http2Line final : private port::ConnectionUser {
 public:
  Http2Line(std::unique_ptr<port::Connection> connection, Http2Variety& variety);

  bool is_usable() const { return http2_.usable(); }
  std::size_t calls() const { return exchanges_.size(); }
  /// Requires: is_usable(). The exchange must stay until it is over or canceled.
  void begin(Exchange& exchange);
  /// These three do nothing if the call has ended.
  void send(Exchange& exchange, BytesView message);
  void end_requests(Exchange& exchange);
  void cancel(Exchange& exchange);
  void pause_reading(bool is_paused) { connection_->pause_reading(is_paused); }
  /// Rises when bytes arrive, and with each part of a long request.
  std::uint64_t moves() const { return moves_; }

 private:
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;

  api::StreamId stream_of(const Exchange& exchange) const;
  void flush();
  /// Returns the library's frames as they are to be sent, and notes the errors that they report.
  std::string reframe(BytesView frames);
  void report();

  Http2Variety& variety_;
  api::Http2Client http2_;
  const std::unique_ptr<port::Connection> connection_;
  std::map<api::StreamId, Exchange*> exchanges_;
  std::vector<api::CallResult> results_;
  std::uint64_t moves_ = 0;
  std::string out_;
  std::string fault_;
  bool can_write_ = true;
  bool is_refused_ = false;  ///< The member has too many connections, and closes this one after some seconds.
  bool are_windows_shut_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_HTTP2_LINE_H_
