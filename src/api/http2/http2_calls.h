// The gRPC calls of one HTTP/2 connection, between its protocol and the table of calls. Requests beyond the
// connection's share of a turn wait here. Requests that are
// not gRPC are passed on to Http2Exchanges.
#ifndef METASTORE_API_HTTP2_HTTP2_CALLS_H_
#define METASTORE_API_HTTP2_HTTP2_CALLS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/calls/call_table.h"
#include "api/calls/session_options.h"
#include "api/http2/http2_exchanges.h"
#include "api/http2/http2_session.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/host/port/call_sink.h"

namespace metastore::api {

class Http2Calls final : public port::CallSink {
 public:
  explicit Http2Calls(const ConnectionContext& context)
      : limits_(context.options.limits),
        calls_(context.calls),
        context_(context),
        http2_(context.options, calls_.ids(), context.account),
        exchanges_(context, http2_) {}
  Http2Calls(const Http2Calls&) = delete;
  Http2Calls& operator=(const Http2Calls&) = delete;

  void refuse_calls(std::string_view reason) { http2_.refuse_calls(reason); }
  void allow_all_pings() { http2_.allow_all_pings(); }
  void refuse_grpc(std::string_view reason) { http2_.refuse_grpc(reason); }
  void receive(BytesView bytes, Instant now);
  /// The connection may take a turn's worth of requests again.
  void begin_turn(Instant now);
  /// Submits requests that have waited for this turn.
  void submit_waiting();
  std::uint64_t requests_taken() const { return requests_taken_; }
  bool has_waiting() const { return !waiting_.empty(); }
  bool has_asked() const { return has_asked_; }

  /// Appends up to `bytes_max`, and returns whether replies are among them.
  bool write_to(Rope& out, std::uint64_t bytes_max);
  std::uint64_t unsent_reply_bytes() const { return http2_.waiting_bytes() + exchanges_.unsent_bytes(); }
  std::uint64_t held_bytes() const { return held_request_bytes_ + http2_.held_bytes() + exchanges_.held_bytes(); }
  std::uint64_t buffered_bytes() const { return 0; }
  /// Whether responses wait for the socket or for the connection's window.
  bool is_link_busy() const {
    return http2_.is_link_busy() || (exchanges_.has_ready() && exchanges_.unsent_bytes() > 0);
  }
  bool use_room(Instant now) { return http2_.use_room(now); }
  bool waits_for_room() const { return http2_.waits_for_room(); }
  /// Whether reading must pause because the socket does not take the frames that reading causes. Replies do not count:
  /// resets, window updates and small calls must be read beside a large reply.
  bool is_backed_up(bool is_writing) const;
  std::optional<Instant> unfinished_since() const { return http2_.unfinished_since(); }
  /// See Http2Session.
  void add_holders(Pool pool, Instant since, Instant now, std::vector<Holder>& holders) const {
    http2_.add_holders(pool, since, now, holders);
  }
  bool reset(StreamId stream, Limit limit, Instant now);
  bool send_ping();

  void begin_shutdown() { http2_.begin_shutdown(); }
  /// Whether the client waits for our settings, while the member sends its clients away.
  bool withholds_settings() const { return calls_.sends_away(context_.account) && http2_.is_unused(); }
  bool is_grpc_java() const { return http2_.is_grpc_java(); }
  void dismiss() {
    http2_.dismiss();
    context_.flush.run();
  }
  void end_shutdown() { http2_.end_shutdown(); }
  bool is_announcing_shutdown() const { return http2_.is_announcing_shutdown(); }
  bool is_finished() const { return http2_.is_finished(); }
  bool is_idle() const { return http2_.calls_open() == 0 && http2_.waiting_bytes() == 0; }
  bool has_finite_calls() const { return http2_.has_finite_calls(); }
  /// Cancels all calls: the connection has ended.
  void close();
  void check(Recount& recount) const {
    http2_.check(recount);
    exchanges_.check(recount);
  }

 private:
  void send(port::CallTag call, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) override;
  bool takes_bundles() const override { return true; }
  void send_bundle(port::CallTag call, std::span<Bytes> parts) override;
  void finish(port::CallTag call, std::optional<ErrorCode> error, BytesView detail) override;

  void handle_events();
  /// Adds a new call to the table, or passes on an event that must not wait. Returns whether the event must be
  /// submitted.
  bool announce(CallEvent& event);
  void submit(CallEvent& event);
  const port::Credentials& completed(port::Credentials& credentials) const;

  const Limits& limits_;
  CallTable& calls_;
  const ConnectionContext context_;
  Http2Session http2_;
  Http2Exchanges exchanges_;
  Instant turn_began_;
  std::vector<CallEvent> events_;         ///< Scratch.
  std::deque<CallEvent> waiting_;         ///< Requests beyond this turn's share, as they arrived.
  std::uint64_t held_request_bytes_ = 0;  ///< Of those.
  std::uint64_t requests_taken_ = 0;      ///< In this turn.
  bool has_asked_ = false;
  bool is_sharing_ = false;
  bool is_closed_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_CALLS_H_
