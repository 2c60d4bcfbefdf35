#include "sim/crowd/sockets.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace metastore::sim::crowd {
namespace {

/// TCP_NOTSENT_LOWAT. The kernel wakes a writer when half of it is left.
constexpr std::uint64_t not_sent_bytes = 262'144;
constexpr std::uint64_t member_buffer_bytes = 262'144;
constexpr std::uint64_t client_buffer_bytes = 65'536;

}  // namespace

class Socket::MemberEnd final : public port::Connection {
 public:
  explicit MemberEnd(Socket& socket) : socket_(socket) {}
  ~MemberEnd() override { socket_.close(); }
  MemberEnd(const MemberEnd&) = delete;
  MemberEnd& operator=(const MemberEnd&) = delete;

  void set_user(port::ConnectionUser& user) override { changed().member_ = &user; }
  void write(Rope bytes) override {
    ASSERT(!socket_.is_writing_);
    socket_.is_writing_ = true;
    if (socket_.is_closed_) return;
    const Instant now = socket_.world_.now();
    const Instant previous = std::exchange(socket_.written_at_, now);
    socket_.add(socket_.down_, std::move(bytes).join(), {unsent_bytes() > 0 ? previous : now, now});
    socket_.taken_ = std::min(socket_.down_.written, socket_.down_.sent + not_sent_bytes);
    changed();
  }
  void pause_reading(bool paused) override { changed().is_paused_ = paused; }
  void shut_down() override { changed().is_ending_ = true; }
  std::uint64_t unsent_bytes() const override { return socket_.taken_ - socket_.down_.arrived; }
  std::uint64_t unread_bytes() const override { return socket_.up_.arrived - socket_.read_; }
  std::uint64_t unwritten_bytes() const override { return socket_.down_.written - socket_.taken_; }
  void discard_on_close() override { socket_.discards_ = true; }
  std::string_view remote_address() const override { return socket_.address_; }

 private:
  Socket& changed() {
    socket_.wake_at(socket_.world_.now());
    return socket_;
  }

  Socket& socket_;
};

Socket::Socket(World& world, const ClientPlan& plan, port::ConnectionUser& client)
    : world_(world),
      plan_(plan),
      address_(plan.host + ":40000"),
      segment_bytes_(std::clamp<std::uint64_t>(plan.bytes_a_second / 10, 1'448, 65'536)),
      client_(&client) {
  up_.window_end = member_buffer_bytes;
  if (plan.stops_reading) down_.window_end = client_buffer_bytes;
}

std::unique_ptr<port::Connection> Socket::member_end() { return std::make_unique<MemberEnd>(*this); }

void Socket::add(Pipe& pipe, BytesView bytes, Stamp stamp) {
  if (is_closed_) return;
  pipe.written += bytes.size();
  for (std::size_t at = 0; at < bytes.size(); at += segment_bytes_)
    pipe.waiting.push_back({std::string(bytes.substr(at, segment_bytes_)), stamp});
  wake_at(pipe.busy_until);
}

void Socket::wake_at(Instant at) {
  if (at >= wakes_at_) return;
  wakes_at_ = at;
  timer_ = world_.at(at, *this);
}

void Socket::run() {
  wakes_at_ = Instant::never();
  for (Pipe* pipe : {&down_, &up_}) {
    while (!pipe->flying.empty() && pipe->flying.front().arrives <= world_.now()) {
      Segment segment = std::move(pipe->flying.front());
      pipe->flying.pop_front();
      pipe->arrived += segment.bytes.size();
      if (pipe == &up_) {
        unread_.push_back(std::move(segment.bytes));
      } else if (client_ != nullptr) {
        stamp_ = segment.stamp;
        client_->on_bytes(segment.bytes);
      }
    }
  }
  transmit(down_);
  serve_member();
  transmit(up_);
  if (client_ != nullptr && has_room()) client_->on_drained();
}

void Socket::transmit(Pipe& pipe) {
  const auto can_send = [&pipe] { return !pipe.waiting.empty() && pipe.sent < pipe.window_end; };
  if (can_send() && pipe.busy_until <= world_.now()) {
    Segment& segment = pipe.flying.emplace_back(std::move(pipe.waiting.front()));
    pipe.waiting.pop_front();
    pipe.sent += segment.bytes.size();
    const std::uint64_t nanoseconds = segment.bytes.size() * 1'000'000'000 / plan_.bytes_a_second;
    pipe.busy_until = world_.now() + Duration::nanoseconds(static_cast<std::int64_t>(nanoseconds));
    segment.arrives = pipe.busy_until + plan_.delay;
  }
  if (can_send()) wake_at(pipe.busy_until);
  if (!pipe.flying.empty()) wake_at(pipe.flying.front().arrives);
}

void Socket::serve_member() {
  if (taken_ < down_.sent + not_sent_bytes / 2) taken_ = std::min(down_.written, down_.sent + not_sent_bytes);
  // Each callback may destroy the member's end.
  if (member_ != nullptr && is_writing_ && taken_ == down_.written) {
    is_writing_ = false;
    member_->on_drained();
  }
  if (member_ != nullptr && !is_paused_ && !unread_.empty()) {
    const std::string bytes = std::move(unread_.front());
    unread_.pop_front();
    read_ += bytes.size();
    up_.window_end = read_ + member_buffer_bytes;
    // One read in each turn of the member's loop.
    if (!unread_.empty()) wake_at(world_.now());
    member_->on_bytes(bytes);
  }
  if (member_ != nullptr && is_ending_ && down_.arrived == down_.written) {
    port::ConnectionUser* const member = member_;
    close();
    member->on_closed();
  }
}

void Socket::reveal() {
  port::ConnectionUser* const client = std::exchange(client_, nullptr);
  if (client == nullptr) return;
  for (const std::deque<Segment>* segments : {&down_.flying, &down_.waiting}) {
    for (const Segment& segment : *segments) {
      stamp_ = segment.stamp;
      client->on_bytes(segment.bytes);
    }
  }
}

void Socket::close() {
  if (std::exchange(is_closed_, true)) return;
  member_ = nullptr;
  // The kernel keeps sending what it has taken, unless the member discards it.
  for (; !down_.waiting.empty() && (discards_ || down_.written > taken_); down_.waiting.pop_back())
    down_.written -= down_.waiting.back().bytes.size();
  taken_ = down_.written;
  up_ = {};
  unread_.clear();
  read_ = 0;
  port::ConnectionUser* const client = client_;
  reveal();
  stamp_ = {world_.now(), world_.now()};
  if (client != nullptr) client->on_closed();
}

class CrowdNetwork::Listening final : public port::Listener {
 public:
  explicit Listening(CrowdNetwork& network) : network_(network) {}
  void accept() override { network_.is_accepting_ = true; }

 private:
  CrowdNetwork& network_;
};

Result<std::unique_ptr<port::Listener>, port::NetworkError> CrowdNetwork::listen(std::string_view, int,
                                                                                 port::Acceptor& acceptor) {
  ASSERT(acceptor_ == nullptr);
  acceptor_ = &acceptor;
  return std::unique_ptr<port::Listener>(std::make_unique<Listening>(*this));
}

std::unique_ptr<port::ConnectAttempt> CrowdNetwork::connect(std::string_view, int, port::Connector&) { UNREACHABLE(); }

}  // namespace metastore::sim::crowd
