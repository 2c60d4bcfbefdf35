#include "net/peer/waiting_port.h"

#include <optional>
#include <string>

#include "net/peer/peer_frame.h"
#include "net/peer/peer_inquiry.h"

namespace metastore::net {

/// One connection. It ends after one exchange, or when its time is over.
class WaitingPort::Caller final : private port::ConnectionUser, private port::Task {
 public:
  Caller(WaitingPort& owner, std::unique_ptr<port::Connection> connection)
      : owner_(owner), connection_(std::move(connection)) {
    connection_->set_user(*this);
    owner_.loop_.run_at(*this, owner_.loop_.now() + owner_.patience_);
  }
  ~Caller() { owner_.loop_.cancel(*this); }

  bool has_ended() const { return connection_ == nullptr; }

 private:
  void on_bytes(BytesView bytes) override {
    if (auto roster = has_answered_ ? std::nullopt : decode_etcd_call(bytes))
      return finish({.hello = {}, .roster = std::move(roster)});
    while (!has_ended()) {
      const auto frame = reader_.next(bytes);
      if (!frame) return run();
      if (!frame.value().has_value()) return;
      has_answered_ ? listen_to(*frame.value()) : answer(*frame.value());
    }
  }
  void on_drained() override {}
  void on_closed() override { run(); }
  void run() override { connection_.reset(); }

  void answer(const Frame& frame) {
    has_answered_ = true;
    if (frame.kind == FrameKind::inquiry) return write(FrameKind::welcome, encode(Welcome{owner_.self_}));
    const std::optional<Hello> hello = frame.kind == FrameKind::hello ? decode_hello(frame.payload) : std::nullopt;
    if (!hello) return run();
    const std::string sentence = "the process at its URL has not started a member yet";
    if (hello->lane == Lane::bulk)
      return write(FrameKind::refusal, encode(Refusal{RefusalReason::wrong_member, sentence}));
    call_ = {*hello};
    if (owner_.places_.contains({hello->from.cluster, hello->to})) {
      call_->data_id = owner_.self_.data_id;
      return write(FrameKind::welcome, encode(Welcome{{hello->to, hello->from.cluster, call_->data_id}}));
    }
    reader_.set_payload_bytes_max(roster_bytes_max);
    write(FrameKind::refusal, encode(Refusal{RefusalReason::unknown_member, sentence}));
  }

  void listen_to(const Frame& frame) {
    if (!call_) return run();
    if (frame.kind == FrameKind::ping) {
      call_->token = decode_ping(frame.payload).value_or(Ping()).token;
      return;
    }
    if (frame.kind == FrameKind::roster) call_->roster = decode_roster(frame.payload);
    const auto message = frame.kind == FrameKind::message ? decode_envelope(frame.payload) : std::nullopt;
    if (const auto* reply = message ? get_if<RejoinReply>(&message->message) : nullptr) call_->verdict = reply->verdict;
    finish(*std::move(call_));
  }

  void finish(Call call) {
    owner_.calls_.push_back(std::move(call));
    owner_.loop_.run_soon(owner_.told_);
    run();
  }

  void write(FrameKind kind, BytesView payload) {
    std::string out;
    append_frame(out, kind, payload);
    connection_->write(std::move(out));
  }

  WaitingPort& owner_;
  std::unique_ptr<port::Connection> connection_;
  FrameBudget budget_{2 * roster_bytes_max, 0};
  FrameReader reader_{budget_, greeting_bytes_max};
  bool has_answered_ = false;
  std::optional<Call> call_;
};

WaitingPort::WaitingPort(port::Loop& loop, const Limits& limits, port::Task& told)
    : loop_(loop), patience_(hello_patience(limits)), told_(told) {}

WaitingPort::~WaitingPort() = default;

void WaitingPort::on_accepted(std::unique_ptr<port::Connection> connection) {
  constexpr std::size_t callers_max = 32;
  std::erase_if(callers_, [](const auto& caller) { return caller->has_ended(); });
  if (callers_.size() < callers_max) callers_.push_back(std::make_unique<Caller>(*this, std::move(connection)));
}

}  // namespace metastore::net
