// The requests of one HTTP/1.1 connection. One is open at a time; those that were sent ahead wait in the session.
#ifndef METASTORE_API_HTTP1_EXCHANGES_H_
#define METASTORE_API_HTTP1_EXCHANGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/calls/progress.h"
#include "api/http/http1_session.h"
#include "api/routes/http_exchange.h"
#include "core/base/bytes.h"
#include "core/base/rope.h"
#include "core/base/time.h"
#include "core/host/port/loop.h"

namespace metastore::api {

class Http1Exchanges final : private port::Task {
 public:
  explicit Http1Exchanges(const ConnectionContext& context) : context_(context), http1_(context.options) {}

  void reject(int status, std::string_view reason) { http1_.reject(status, reason); }
  void receive(BytesView bytes, Instant now);
  /// Goes on with requests that were sent ahead.
  void begin_turn(Instant now);
  void submit_waiting() {}
  std::uint64_t requests_taken() const { return 0; }
  bool has_waiting() const { return false; }
  bool has_asked() const { return has_asked_; }

  /// Appends about `bytes_max`. What is written is always a reply.
  bool write_to(Rope& out, std::uint64_t bytes_max);
  std::uint64_t unsent_reply_bytes() const { return exchange_ ? exchange_->unsent_bytes() : 0; }
  /// Without what its reservation covers.
  std::uint64_t held_bytes() const {
    return left_of(http1_.held_bytes(), reservation_.bytes()) + (exchange_ ? exchange_->held_bytes() : 0);
  }
  std::uint64_t buffered_bytes() const { return http1_.buffered_bytes(); }
  bool is_link_busy() const { return false; }
  /// Reserves the large request that is arriving, if there is room.
  bool use_room(Instant now);
  /// A large request is not read on until it is reserved.
  bool waits_for_room() const;
  bool is_backed_up(bool) const;
  std::optional<Instant> unfinished_since() const { return unfinished_since_; }
  const Progress& sending() const { return sending_; }
  /// HTTP/1.1 has no pings.
  bool send_ping() { return false; }

  void begin_shutdown() { http1_.begin_shutdown(); }
  void end_shutdown() {}
  bool is_announcing_shutdown() const { return false; }
  bool is_finished() const { return http1_.is_finished(); }
  bool is_idle() const { return !http1_.request_open(); }
  bool has_finite_calls() const { return http1_.request_open() || http1_.request_unfinished(); }
  void close();
  void check(Recount& recount) const {
    reservation_.check(recount);
    if (exchange_) exchange_->check(recount);
  }

 private:
  /// The open exchange has more to do.
  void run() override;
  void update_sending(std::uint64_t received_bytes, Instant now);
  void pass_response(std::uint64_t bytes_max);

  const ConnectionContext context_;
  Http1Session http1_;
  std::optional<HttpExchange> exchange_;
  std::optional<Instant> unfinished_since_;  ///< A request has arrived in part. Each part of its body renews this.
  Reservation reservation_;
  Progress sending_;
  bool has_asked_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP1_EXCHANGES_H_
