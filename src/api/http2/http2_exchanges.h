// The requests of one HTTP/2 connection that are not gRPC. A response is continued only when the session has sent its
// last part, so a stream that the client does not read holds little and delays no other. Idle streams cost no time.
#ifndef METASTORE_API_HTTP2_HTTP2_EXCHANGES_H_
#define METASTORE_API_HTTP2_HTTP2_EXCHANGES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "api/http2/http2_session.h"
#include "api/routes/http_exchange.h"
#include "core/base/time.h"
#include "core/host/port/loop.h"

namespace metastore::api {

class Http2Exchanges {
 public:
  /// `http2` outlives this.
  Http2Exchanges(const ConnectionContext& context, Http2Session& http2) : context_(context), http2_(http2) {}

  void on_received(HttpReceived received);
  void on_continued(const HttpContinued& continued);
  void on_drained(StreamId id);
  void on_canceled(StreamId id);
  /// Begins or continues a turn's share of the streams, and gives the session about `bytes_max` of their responses.
  void advance(Instant now, std::uint64_t bytes_max);
  std::uint64_t held_bytes() const { return held_bytes_; }
  bool has_ready() const { return !ready_.empty(); }
  /// The answers that are not converted into responses yet.
  std::uint64_t unsent_bytes() const { return unsent_bytes_; }
  void check(Recount& recount) const;

 private:
  struct Stream final : port::Task {
    Stream(Http2Exchanges& of, StreamId number) : owner(of), id(number), exchange(of.context_, *this) {}
    void run() override { owner.wake(*this); }

    Http2Exchanges& owner;
    const StreamId id;
    std::optional<HttpRequest> request;  ///< Until the exchange begins.
    HttpExchange exchange;
    bool was_open = false;  ///< Its request has had more than `request`.
    std::string messages;   ///< Those that the exchange has not taken.
    bool has_last_message = false;
    bool is_flooded = false;         ///< Messages were dropped, so the stream must end.
    std::uint64_t held_bytes = 0;    ///< As counted in the sum.
    std::uint64_t unsent_bytes = 0;  ///< As counted in the sum.
    bool is_ready = false;           ///< It is in `ready_`.
    bool is_sending = false;         ///< The session has not sent all that it got.
  };

  void wake(Stream& stream);
  void advance(Stream& stream, Instant now, std::uint64_t bytes_max);
  void count(Stream& stream);
  void remove(Stream& stream);

  const ConnectionContext context_;
  Http2Session& http2_;
  std::map<StreamId, Stream> streams_;
  std::deque<StreamId> ready_;  ///< Some may have ended.
  std::uint64_t held_bytes_ = 0;
  std::uint64_t unsent_bytes_ = 0;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_EXCHANGES_H_
