#include "sim/clients/stalling_clients.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/http2/frame.h"
#include "sim/plan/draw_scaled.h"
#include "sim/transport/wire.h"

namespace metastore::sim {

/// It writes its own frames, because a library would not stall. It ignores all that it receives.
class StallingClients::Line final : private port::ConnectionUser {
 public:
  Line(ClientTransport& transport, Stall stall, Duration patience)
      : connection_(transport.network()->connect(transport.port(), {"root", host_of(stall), true})),
        stall_(stall),
        patience_(patience) {
    connection_->set_user(*this);
    connection_->pause_reading(stall == Stall::unread_socket);
    add(Type::settings, 0,
        api::http2::number_bytes(static_cast<std::uint64_t>(api::http2::Setting::initial_window_size), 2) +
            api::http2::number_bytes(stall == Stall::unread_socket ? wide_window_bytes : 0));
    open_window();
  }

  void begin_call() {
    stream_ += stream_ == 0 ? 1 : 2;
    std::string block;
    // Literals without a table (RFC 7541, 6.2.2).
    for (const auto& [name, value] : api::call_headers(kv::path(kv::Method::range), "localhost", patience_))
      block += api::http2::number_bytes(name.size(), 2) + name + api::http2::number_bytes(value.size(), 1) + value;
    add(Type::headers, api::http2::flag::end_headers, block);
  }
  void announce_message(std::uint64_t bytes) { add(Type::data, 0, api::http2::number_bytes(bytes, 5) + '\n'); }
  void ask(const KeyRange& keys) {
    begin_call();
    const std::string message = encode_request(Get{.keys = keys, .is_serializable = true});
    add(Type::data, api::http2::flag::end_stream, api::http2::number_bytes(message.size(), 5) + message);
  }
  void go_on() {
    if (!can_write_) return;
    if (stall_ == Stall::some_streams) {
      ask({"absent", ""});
      open_window();
    }
    can_write_ = out_.empty();
    if (!can_write_) connection_->write(std::exchange(out_, {}));
  }

 private:
  using Type = api::http2::FrameType;
  static constexpr std::uint64_t wide_window_bytes = 1 << 30;

  void add(Type type, std::uint8_t flags, BytesView payload) {
    api::http2::append_frame(out_, type, flags, stream_, payload);
  }
  void open_window() { add(Type::window_update, 0, api::http2::number_bytes(wide_window_bytes)); }
  void on_bytes(BytesView) override {}
  void on_drained() override { can_write_ = true; }
  void on_closed() override { can_write_ = false; }

  const std::unique_ptr<port::Connection> connection_;
  const Stall stall_;
  const Duration patience_;
  std::string out_ = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  std::int32_t stream_ = 0;
  bool can_write_ = true;
};

StallingClients::StallingClients(Stage& stage, ClientTransports& transports,
                                 const std::vector<std::unique_ptr<Machine>>& machines)
    : stage_(stage), transports_(transports), machines_(machines), prng_(stage.plan.seed, "stalling clients") {
  if (stage.plan.uses_sockets && stage.plan.stalling_groups > 0)
    timer_ = stage_.world.after(draw_odd_pause(prng_, {}, stall_time()), acting_);
}

StallingClients::~StallingClients() = default;

Duration StallingClients::stall_time() const {
  return Duration::milliseconds(static_cast<std::int64_t>(stage_.plan.limits.client_stall_ms));
}

void StallingClients::act() {
  // A fast workload leaves no time to stall, and faults end many groups early. So two more groups follow it.
  if (!oracle_ && stage_.is_final && ++final_attempts_ > 2) return;
  if (!oracle_ && (stage_.is_final || (groups_ < stage_.plan.stalling_groups && prng_.chance(1, 4)))) begin_group();
  if (oracle_ && clients_left_ > 0 && stage_.world.now() >= comes_at_) add_client();
  for (const auto& line : lines_) line->go_on();
  timer_ = stage_.world.after(
      draw_odd_pause(prng_, Duration::milliseconds(10), Duration::milliseconds(10) + stall_time() / 4), acting_);
}

void StallingClients::begin_group() {
  member_ = 1 + prng_.below(machines_.size());
  // Lists need some keys.
  if (machine().serving() == nullptr || machine().status().revision < Revision(8)) return;
  ++groups_;
  oracle_.emplace(machine().subject());
  member_steady_since_ = machine().steady_since();
  usual_stall_ = static_cast<Stall>(prng_.below(stall_kinds));
  clients_left_ = 3 + prng_.below(4);
  leaves_at_ = stage_.world.now() + stall_time() * 6 + Duration::seconds(2);
  const bool overstays = usual_stall_ == Stall::unfinished_requests && prng_.chance(1, 2);
  overstay_ = Duration::milliseconds(overstays ? static_cast<std::int64_t>(stage_.plan.limits.client_deadline_ms) : 0);
}

void StallingClients::add_client() {
  --clients_left_;
  const Instant now = stage_.world.now();
  comes_at_ = now + prng_.between(Duration(), stall_time() + Duration::milliseconds(200));
  const Stall stall = prng_.chance(3, 4) ? usual_stall_ : static_cast<Stall>(prng_.below(stall_kinds));
  ClientTransport& transport = transports_.of(member_);
  const Duration patience = std::max(leaves_at_ - now, Duration::seconds(1));
  Line& line = *lines_.emplace_back(std::make_unique<Line>(transport, stall, patience));
  const Limits& limits = machine().subject().limits;
  transport.on_unlisted(limits.clients_bytes_max);
  const std::uint64_t bytes = limits.clients_bytes_max / draw_scaled(prng_, 2, 12);
  const auto calls_of = [bytes](std::uint64_t call_bytes) {
    return std::clamp<std::uint64_t>(bytes / call_bytes, 1, 48);
  };
  if (stall != Stall::unfinished_requests) {
    const mvcc::Store& store = machine().replica().store();
    std::uint64_t list_bytes = 0;
    store.range(mvcc::KeyRange::all(), store.current_revision(), [&](mvcc::Record record) {
      list_bytes += record.size();
      return list_bytes < bytes;
    });
    for (std::uint64_t left = calls_of(std::max(list_bytes, api::open_call_bytes)); left > 0; --left)
      line.ask(all_keys());
    return;
  }
  for (std::uint64_t left = calls_of(api::open_call_bytes) + 1; left > 0; --left) line.begin_call();
  if (prng_.chance(1, 2)) line.announce_message(std::min(bytes / 2, limits.request_bytes_max));
}

void StallingClients::on_event() {
  if (!oracle_) return;
  const bool is_steady = machine().serving() != nullptr && machine().steady_since() == member_steady_since_;
  if (is_steady) evicted_ += oracle_->look();
  if (is_steady && stage_.world.now() < leaves_at_ + (stage_.is_final ? Duration() : overstay_)) return;
  oracle_.reset();
  lines_.clear();
}

void StallingClients::count(Counts& counts) const {
  if (stage_.plan.stalling_groups > 0) counts.add("mark: stalled clients evicted", evicted_);
}

}  // namespace metastore::sim
