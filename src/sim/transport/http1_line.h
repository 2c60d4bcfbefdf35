// A client's HTTP/1.1 connection to a member, over simulated sockets. It carries one call at a time. A call that
// sends several requests turns it into a WebSocket. Source: RFC 9112, 6.3 and 7.1; RFC 6455, 5.2.
#ifndef METASTORE_SIM_TRANSPORT_HTTP1_LINE_H_
#define METASTORE_SIM_TRANSPORT_HTTP1_LINE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "core/host/port/network.h"
#include "sim/transport/exchange.h"
#include "sim/transport/http_forms.h"

namespace metastore::sim {

/// Http2Line describes the functions.
class Http1Line final : private port::ConnectionUser {
 public:
  explicit Http1Line(std::unique_ptr<port::Connection> connection);

  bool is_usable() const { return connection_ != nullptr; }
  std::size_t calls() const { return exchange_ != nullptr ? 1 : 0; }
  void begin(Exchange& exchange);
  void send(Exchange& exchange, BytesView message);
  void cancel(Exchange& exchange);
  void pause_reading(bool is_paused) { connection_->pause_reading(is_paused); }
  std::uint64_t moves() const { return moves_; }

 private:
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;

  void ask(const HttpForm& form, std::string headers);
  void flush();
  /// The value of a header of the response, or "".
  BytesView header(const std::string& name) const;
  /// Each takes one part from the input, and returns false if that has not arrived yet.
  bool read_head();
  bool read_chunk();
  bool read_frame();
  bool read_whole();
  void add_to_body(BytesView bytes);
  void finish();

  std::unique_ptr<port::Connection> connection_;
  Exchange* exchange_ = nullptr;
  std::uint64_t requests_ = 0;
  bool asks_keys_ = false;
  std::uint64_t moves_ = 0;
  bool can_write_ = true;
  std::string out_;
  std::string frames_;  ///< They wait for the handshake.
  std::string in_;
  bool (Http1Line::*read_)() = &Http1Line::read_head;
  std::string head_;
  std::string status_;
  std::string body_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_HTTP1_LINE_H_
