#include "api/client_connection.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "api/calls/recount.h"
#include "api/gateway.h"

namespace metastore::api {
namespace {

/// The first bytes of every HTTP/2 client, which no HTTP/1 client sends (RFC 9113, 3.4).
constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n";

constexpr std::string_view too_many_connections =
    "too many connections (--memory-limit, --limits=connections_max, ulimit -n)";
constexpr std::string_view only_pages = "only pages of metrics and health are served here";
constexpr std::string_view only_http = "only HTTP is served here; gRPC is served at --listen-client-urls";

/// A shorter pause of reading or writing is not worth a measurement of the socket, unless memory is short.
constexpr Duration paused_glance = Duration::milliseconds(50);

/// While the member sends its clients away, a new connection of gRPC waits so long for our settings.
constexpr Duration dismissal_time = Duration::seconds(2);

/// The memory of an idle connection. The buffers of TLS add twice as much.
constexpr std::uint64_t connection_bytes = 12'288;
/// The least cost of a request, and of a share of a client that has not made a request yet, in bytes read.
constexpr std::uint64_t request_cost = 256;
constexpr std::uint64_t first_request_cost = 1'024;

}  // namespace

void UnreadBytes::append(BytesView bytes) {
  bytes_.append(bytes);
  appended_bytes_ += bytes.size();
}

void UnreadBytes::clear() {
  bytes_.clear();
  at_ = appended_bytes_ = 0;
}

void UnreadBytes::shrink() {
  bytes_.erase(0, std::exchange(at_, 0));
  bytes_.shrink_to_fit();
}

void UnreadBytes::remove(std::size_t size) {
  at_ += size;
  if (at_ == bytes_.size()) clear();
}

ClientConnection::ClientConnection(Gateway& gateway, port::Loop& loop, const SessionOptions& options,
                                   std::uint64_t number, Admission admission,
                                   std::unique_ptr<port::Connection> connection)
    : gateway_(gateway),
      loop_(loop),
      options_(options),
      number_(number),
      admission_(admission),
      connection_(std::move(connection)),
      // Refused connections are few. In the pool, they would keep each other from being served.
      fixed_bytes_(admission == Admission::refused ? 0 : connection_bytes * (connection_->is_encrypted() ? 3 : 1)),
      account_(gateway.budget(), number, connection_->remote_address()),
      queues_(*connection_, gateway.budget(), account_),
      heard_at_(loop.now()) {
  connection_->set_user(*this);
  account_.add(Pool::connections, fixed_bytes_);
  const Duration timeout = admission == Admission::refused ? options.closing_timeout : options.client_deadline();
  loop_.run_at(*this, heard_at_ + timeout);
}

ClientConnection::~ClientConnection() {
  loop_.cancel(*this);
  loop_.cancel(measure_);
}

void ClientConnection::check(Recount& recount) const {
  visit(
      [&](const auto& protocol) {
        protocol.check(recount);
        // The next flush brings these two up to date.
        if (waits_for_flush || is_gone_ || is_closing_) return;
        recount.compare("a connection's input", received_bytes_, unread_.held_bytes() + protocol.held_bytes());
        recount.compare("a connection's output", copied_bytes_, written_bytes_ + protocol.buffered_bytes());
      },
      protocol_);
  PerPool<std::uint64_t> bytes;
  bytes[Pool::connections] = fixed_bytes_ + queues_.unread_bytes();
  bytes[Pool::requests] = received_bytes_;
  bytes[Pool::answers] = copied_bytes_ + queues_.unsent_bytes();
  recount.socket_bytes += queues_.unsent_bytes() + queues_.unread_bytes();
  account_.check(recount, bytes);
  if (is_idle() && !is_gone_ && !is_closing_)
    recount.compare("a connection without calls", account_.bytes(Pool::connections), bytes[Pool::connections]);
}

void ClientConnection::flush_soon() { gateway_.flush_soon(*this); }

void ClientConnection::on_bytes(BytesView bytes) {
  heard_at_ = loop_.now();
  if (is_closing_ || is_gone_) return;
  const bool has_asked = visit([](const auto& protocol) { return protocol.has_asked(); }, protocol_);
  if (!has_unread() && gateway_.admits(*this, has_asked, bytes.size())) {
    receive(bytes, heard_at_);
    if (has_unread()) gateway_.read_soon(*this);
  } else {
    unread_.append(bytes);
    gateway_.read_soon(*this, true);
  }
  flush_soon();
}

void ClientConnection::receive(BytesView bytes, Instant now) {
  if (auto* opening = get_if<Opening>(&protocol_)) {
    opening->bytes.append(bytes);
    const std::size_t compared = std::min(opening->bytes.size(), http2_preface.size());
    const bool may_be_http2 = http2_preface.starts_with(std::string_view(opening->bytes).substr(0, compared));
    if (may_be_http2 && compared < http2_preface.size()) return;
    begin_protocol(std::exchange(opening->bytes, {}));
  } else if (auto* http2 = get_if<Http2Calls>(&protocol_)) {
    http2->receive(bytes, now);
  } else {
    get_as<Http1Exchanges>(protocol_).receive(bytes, now);
  }
}

void ClientConnection::begin_protocol(std::string bytes) {
  const bool is_refused = admission_ == Admission::refused;
  if (!is_refused) set_timer();
  const ConnectionContext context{options_,
                                  gateway_.facts(),
                                  gateway_.page_counts(),
                                  gateway_.calls(),
                                  flush_,
                                  account_,
                                  admission_,
                                  connection_->is_encrypted(),
                                  {.common_name = std::string(connection_->common_name()),
                                   .address = Bytes::copy_of(connection_->remote_address()),
                                   .connection = number_}};
  if (bytes.starts_with(http2_preface)) {
    auto& http2 = protocol_.emplace<Http2Calls>(context);
    // etcd serves such a port by Go's HTTP server, which has no policy for pings. Source: its embed/serve.go.
    if (connection_->is_encrypted() && admission_ != Admission::grpc) http2.allow_all_pings();
    if (is_refused) http2.refuse_calls(too_many_connections);
    if (admission_ == Admission::pages) http2.refuse_grpc(only_pages);
    if (admission_ == Admission::http) http2.refuse_grpc(only_http);
    http2.receive(bytes, heard_at_);
    if (!is_refused && http2.withholds_settings()) set_timer();
    return;
  }
  auto& http1 = protocol_.emplace<Http1Exchanges>(context);
  if (is_refused) http1.reject(503, too_many_connections);
  http1.receive(bytes, loop_.now());
}

std::uint64_t ClientConnection::read_share(std::uint64_t bytes_max) {
  if (is_gone_ || is_closing_) return 0;
  visit(
      [this](auto& protocol) {
        protocol.begin_turn(loop_.now());
        protocol.submit_waiting();
      },
      protocol_);
  std::uint64_t bytes = 0;
  if (!unread_.empty() && !waits_for_drain() &&
      !visit([](const auto& protocol) { return protocol.has_waiting(); }, protocol_)) {
    const BytesView share = unread_.front(bytes_max * read_discount());
    bytes = share.size() / read_discount();
    receive(share, loop_.now());
    unread_.remove(share.size());
  }
  flush_soon();
  const std::uint64_t cost = visit(
      [](const auto& protocol) {
        return std::max(protocol.requests_taken() * request_cost, protocol.has_asked() ? 0 : first_request_cost);
      },
      protocol_);
  return std::max(bytes, cost);
}

bool ClientConnection::has_unread() const {
  return !unread_.empty() || visit([](const auto& protocol) { return protocol.has_waiting(); }, protocol_);
}

bool ClientConnection::is_backed_up() const {
  return visit([this](const auto& protocol) { return protocol.is_backed_up(is_writing_); }, protocol_);
}

bool ClientConnection::use_room(Pool pool) {
  if (pool == Pool::answers) {
    update_fullness();
  } else if (is_gone_ || is_closing_ ||
             !visit([this](auto& protocol) { return protocol.use_room(loop_.now()); }, protocol_)) {
    return false;
  }
  flush_soon();
  return true;
}

bool ClientConnection::waits_for_room() const {
  return !is_gone_ && !is_closing_ && visit([](const auto& protocol) { return protocol.waits_for_room(); }, protocol_);
}

void ClientConnection::update_fullness() {
  const bool is_link_busy = visit([](const auto& protocol) { return protocol.is_link_busy(); }, protocol_);
  const bool is_full = account_.update_fullness(is_link_busy) && !is_gone_;
  if (std::exchange(is_full_, is_full) != is_full) gateway_.post(ConnectionFull{number_, is_full});
}

void ClientConnection::add_holders(Pool pool, Instant since, Instant now, std::vector<Holder>& holders) const {
  Holder own{number_, 0, account_.bytes(pool)};
  if (is_gone_ || own.bytes == 0) return;
  const auto* http1 = get_if<Http1Exchanges>(&protocol_);
  // A request is late only if this member has read all that came. A parked connection's window updates wait unread.
  const bool is_at_fault = !is_parked && (pool == Pool::answers || (unread_.empty() && delayed_until_ <= since));
  Progress progress;
  // A client that does not read also keeps the streams of its finished calls.
  if (!is_parked && (pool == Pool::answers || taking_.is_stalled(since))) {
    progress = taking_;
  } else if (http1 != nullptr && is_at_fault) {
    progress = http1->sending();
  }
  if (progress.is_behind(since)) {
    own.bytes_a_second = progress.is_stalled(since) ? 0 : progress.bytes_a_second(now);
    own.pause = progress.pause(now);
  }
  if (progress.is_behind(since) || own.bytes > light_bytes) holders.push_back(own);

  const auto* http2 = get_if<Http2Calls>(&protocol_);
  if (http2 == nullptr || is_closing_ || !is_at_fault) return;
  const std::size_t first = holders.size();
  http2->add_holders(pool, since, now, holders);
  const std::span streams = std::span(holders).subspan(first);
  std::uint64_t bytes_a_second = 0;
  for (const Holder& stream : streams) bytes_a_second += stream.bytes_a_second;
  for (Holder& stream : streams) {
    // On a slow link, a stream's window stays shut until its earlier bytes have arrived.
    if (own.is_slow() || stream.is_slow()) stream.bytes_a_second = own.is_slow() ? own.bytes_a_second : bytes_a_second;
  }
}

bool ClientConnection::reset(StreamId stream, Limit limit) {
  if (is_gone_ || is_closing_ || !get_as<Http2Calls>(protocol_).reset(stream, limit, loop_.now())) return false;
  flush_soon();
  return true;
}

bool ClientConnection::is_bulky() const {
  return !is_gone_ && !is_closing_ && !is_writing_ &&
         visit([](const auto& protocol) { return protocol.unsent_reply_bytes() > light_bytes; }, protocol_);
}

std::uint64_t ClientConnection::flush(std::uint64_t bytes_max) {
  if (is_gone_ || is_closing_) return 0;
  std::uint64_t written_bytes = 0;
  const Instant now = loop_.now();
  visit([now](auto& protocol) { protocol.begin_turn(now); }, protocol_);
  if (!is_writing_) {
    bytes_max = std::min(bytes_max, write_bytes_max());
    Rope out;
    const bool has_replies = visit([&](auto& protocol) { return protocol.write_to(out, bytes_max); }, protocol_);
    waits_for_window_ =
        out.empty() && visit([](const auto& protocol) { return protocol.unsent_reply_bytes() > 0; }, protocol_);
    if (!out.empty()) {
      is_writing_ = true;
      written_bytes = written_bytes_ = out.size();
      has_replies_in_socket_ = has_replies || (has_replies_in_socket_ && queues_.unsent_bytes() > 0);
      queues_.on_write(written_bytes);
      // The socket may take only a part of it.
      if (written_bytes >= light_bytes && queues_.are_empty()) loop_.run_at(measure_, now + paused_glance);
      connection_->write(std::move(out));
    } else if (visit([](const auto& protocol) { return protocol.is_finished(); }, protocol_)) {
      begin_closing();
    }
  }
  update_reading();
  update_account(now);
  update_fullness();
  return written_bytes;
}

void ClientConnection::begin_closing() {
  is_closing_ = true;
  unread_.clear();
  visit([](auto& protocol) { protocol.close(); }, protocol_);
  loop_.run_at(*this, loop_.now() + options_.closing_timeout);
  connection_->shut_down();
}

void ClientConnection::on_closed() {
  if (is_gone_) return;
  has_client_left_ = true;
  // A client that has only closed its side may still read.
  if (written_bytes_ > 0 || !queues_.are_empty()) return measure_queues();
  drop();
}

void ClientConnection::update_account(Instant now) {
  // A request that waits for room would otherwise hold its first window twice, and take the place of another one.
  if (account_.waits_for(Pool::requests) || (unread_.empty() && !account_.budget().allows_spare_buffers()))
    unread_.shrink();
  visit(
      [&](const auto& protocol) {
        account_.replace(Pool::requests, received_bytes_, unread_.held_bytes() + protocol.held_bytes());
        account_.replace(Pool::answers, copied_bytes_, written_bytes_ + protocol.buffered_bytes());
      },
      protocol_);
  update_taking(0, now);
  if (is_parked || unread_.appended_bytes() >= turn_read_bytes) delayed_until_ = now;
}

void ClientConnection::update_taking(std::uint64_t bytes, Instant now) {
  const bool is_link_busy = visit([](const auto& protocol) { return protocol.is_link_busy(); }, protocol_);
  const std::uint64_t buffered_bytes = visit([](const auto& protocol) { return protocol.buffered_bytes(); }, protocol_);
  std::uint64_t waiting_bytes = buffered_bytes + written_bytes_ + queues_.unsent_bytes() + (is_link_busy ? 1 : 0);
  // The streams of HTTP/2 have their own progress. Without text to send, a response waits for this member.
  if (waiting_bytes > 0 && holds_alternative<Http1Exchanges>(protocol_)) waiting_bytes = account_.bytes(Pool::answers);
  // A client that takes only acknowledgements, and not its replies, makes no progress.
  taking_.update(has_replies_in_socket_ || !is_link_busy ? bytes : 0, waiting_bytes, now);
}

void ClientConnection::update_reading() {
  // A little is read ahead, so that the end of a connection is seen before its requests have had their turn.
  const bool is_paused = unread_.appended_bytes() >= turn_read_bytes || is_backed_up();
  if (is_paused == is_reading_paused_) return;
  is_reading_paused_ = is_paused;
  connection_->pause_reading(is_paused);
  if (!is_paused || !queues_.are_empty()) return;
  loop_.run_at(measure_,
               loop_.now() + (account_.budget().level(Pool::requests).is_short() ? Duration() : paused_glance));
}

void ClientConnection::on_drained() {
  const std::uint64_t bytes = std::exchange(written_bytes_, 0);
  if (queues_.on_written(bytes)) return measure_queues();
  if (queues_.unsent_bytes() == 0) update_taking(bytes, loop_.now());
  end_write_if_room();
}

void ClientConnection::measure_queues() {
  if (is_gone_) return;
  const Instant now = loop_.now();
  update_taking(queues_.measure(is_reading_paused_, now), now);
  if (has_client_left_ && queues_.unsent_bytes() == 0) return drop();
  if (has_client_left_ && !is_closing_) begin_closing();
  queues_.are_empty() && written_bytes_ == 0 ? loop_.cancel(measure_) : loop_.run_at(measure_, now + queues_.pause());
  end_write_if_room();
}

void ClientConnection::end_write_if_room() {
  if (is_writing_ && written_bytes_ == 0 && queues_.unsent_bytes() < write_bytes_max()) {
    is_writing_ = false;
    if (has_unread()) gateway_.read_soon(*this);
  }
  flush_soon();
}

void ClientConnection::begin_shutdown() {
  if (auto* http2 = get_if<Http2Calls>(&protocol_)) {
    http2->begin_shutdown();
  } else if (auto* http1 = get_if<Http1Exchanges>(&protocol_)) {
    http1->begin_shutdown();
  } else {
    return drop();
  }
  flush_soon();
}

void ClientConnection::on_send_away() {
  auto* const http2 = get_if<Http2Calls>(&protocol_);
  if (http2 == nullptr || is_gone_ || is_probe(admission_)) return;
  if (gateway_.calls().sends_away(account_)) http2->begin_shutdown();
  flush_soon();
}

void ClientConnection::end_shutdown() {
  visit([](auto& protocol) { protocol.end_shutdown(); }, protocol_);
  flush_soon();
}

bool ClientConnection::is_announcing_shutdown() const {
  return !is_gone_ && !is_closing_ &&
         visit([](const auto& protocol) { return protocol.is_announcing_shutdown(); }, protocol_);
}

bool ClientConnection::is_idle() const {
  if (is_gone_ || is_closing_ || holds_alternative<Opening>(protocol_)) return true;
  return !is_writing_ && !waits_for_flush && visit([](const auto& protocol) { return protocol.is_idle(); }, protocol_);
}

bool ClientConnection::has_finite_calls() const {
  return !is_gone_ && !is_closing_ &&
         visit([](const auto& protocol) { return protocol.has_finite_calls(); }, protocol_);
}

Instant ClientConnection::too_slow_at() const {
  const auto unfinished = visit([](const auto& protocol) { return protocol.unfinished_since(); }, protocol_);
  return std::max(unfinished.value_or(Instant::never()), parked_until_) + options_.client_deadline();
}

Instant ClientConnection::silent_at() const {
  // Source: etcd's embed/etcd.go, which sets neither if one of them is 0.
  if (options_.keepalive_interval == Duration() || options_.keepalive_timeout == Duration()) return Instant::never();
  return pinged_at_ ? *pinged_at_ + options_.keepalive_timeout : heard_at_ + options_.keepalive_interval;
}

Instant ClientConnection::dismissed_at() const {
  // Behind a balancer, its next connection may reach another member. The settings spare grpc-go its back-off.
  const auto* http2 = get_if<Http2Calls>(&protocol_);
  return http2 != nullptr && http2->withholds_settings() ? opened_at_ + dismissal_time : Instant::never();
}

void ClientConnection::set_timer() {
  // Anything that begins after this check cannot be overdue before the next one.
  const Instant next_look = loop_.now() + options_.client_deadline();
  loop_.run_at(*this, std::min({next_look, too_slow_at(), silent_at(), dismissed_at()}));
}

void ClientConnection::run() {
  const Instant now = loop_.now();
  // The system would keep those bytes, and nothing would count them.
  if (is_closing_ && queues_.unsent_bytes() > 0) return loop_.run_at(*this, now + options_.closing_timeout);
  if (is_closing_ || admission_ == Admission::refused || holds_alternative<Opening>(protocol_)) return drop();
  if (now >= dismissed_at()) {
    // grpc-java tries its next address only if a connection ends before our settings (its InternalSubchannel). Without
    // another address, that makes its back-off grow. So its connections get the settings in every second period.
    auto& http2 = get_as<Http2Calls>(protocol_);
    if (http2.is_grpc_java() && opened_at_.nanoseconds() / dismissal_time.nanoseconds() % 2 == 0) return drop();
    http2.dismiss();
  }
  if (is_parked) parked_until_ = now;
  if (now >= too_slow_at()) return evict(&Limits::client_deadline_ms, "closed: it has left a request unfinished");
  // An HTTP/1.1 client is silent while it watches or waits for a lock. TCP's keepalive notices if it is gone.
  if (const auto* http1 = get_if<Http1Exchanges>(&protocol_); http1 != nullptr && !http1->is_idle()) heard_at_ = now;
  // Source: grpc-go's server keepalive.
  if (pinged_at_ && heard_at_ >= *pinged_at_) pinged_at_.reset();
  if (now >= silent_at()) {
    if (pinged_at_ || !visit([](auto& protocol) { return protocol.send_ping(); }, protocol_)) return drop();
    pinged_at_ = now;
    flush_soon();
  }
  set_timer();
}

void ClientConnection::evict(Limit limit, std::string_view cause) {
  if (!is_gone_) account_.report(limit, cause);
  drop();
}

void ClientConnection::drop() {
  if (is_gone_) return;
  is_gone_ = true;
  // The socket is not measured at once after a large write.
  if (queues_.unsent_bytes() > 0 || (written_bytes_ >= light_bytes && !has_client_left_))
    connection_->discard_on_close();
  update_fullness();
  unread_.clear();
  loop_.cancel(*this);
  visit([](auto& protocol) { protocol.close(); }, protocol_);
  flush_soon();
}

}  // namespace metastore::api
