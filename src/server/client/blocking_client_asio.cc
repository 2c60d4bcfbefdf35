#include "server/client/blocking_client_asio.h"

#include <algorithm>
#include <utility>

namespace metastore::server {
namespace {

CallFailure closed_by_server() {
  return {.text = "the server closed the connection", .kind = CallFailure::Kind::closed_by_server};
}

}  // namespace

void run_for(net::LoopAsio& loop, Duration time) {
  net::StopLoop stop(loop);
  loop.run_at(stop, loop.now() + time);
  loop.run();
}

BlockingClient::BlockingClient(net::LoopAsio& loop, const Url& url, std::size_t message_bytes_max)
    : loop_(loop),
      url_(url),
      http2_({.authority = url.is_unix() ? "localhost" : address_text(url.host, url.port),
              .message_bytes_max = message_bytes_max}) {}

Status<CallFailure> BlockingClient::connect(port::Network& network, Duration timeout) {
  const auto attempt = network.connect(url_.host, url_.port, *this);
  for (const Instant deadline = loop_.now() + timeout; connection_ == nullptr;) {
    if (!wait(deadline)) return failure();
  }
  return Done{};
}

Result<Bytes, CallFailure> BlockingClient::call(std::string_view path, BytesView request, Duration timeout) {
  const auto results = TRY(call_all(path, {Bytes::copy_of(request)}, timeout));
  const api::CallResult& result = results.front();
  if (result.code != StatusCode::ok) return CallFailure{result.code, result.text};
  return result.message;
}

Result<std::vector<api::CallResult>, CallFailure> BlockingClient::call_all(std::string_view path,
                                                                           const std::vector<Bytes>& requests,
                                                                           Duration timeout) {
  for (const Bytes& request : requests) {
    if (!http2_.usable()) return closed_by_server();
    http2_.call(path, request, timeout, metadata_);
    // Otherwise the streams would take turns, and a small request would overtake a large one.
    http2_.write_to(unsent_, usual_message_bytes_max, results_);
  }
  for (const Instant deadline = loop_.now() + timeout; results_.size() < requests.size();) {
    if (!wait(deadline)) return failure();
  }
  // Each call has its own stream, so this is a total order.
  std::ranges::sort(results_, {}, &api::CallResult::stream);
  return std::exchange(results_, {});
}

Status<CallFailure> BlockingClient::await_responses(std::string_view path, BytesView request, std::size_t count,
                                                    Duration time) {
  if (!http2_.usable()) return closed_by_server();
  const auto stream = http2_.open(path, std::nullopt, metadata_);
  http2_.send(stream, Bytes::copy_of(request));
  const Instant deadline = loop_.now() + time;
  for (std::size_t seen = 0; seen < count && results_.empty() && wait(deadline);) seen += http2_.take_received().size();
  if (!results_.empty()) return CallFailure{results_.front().code, results_.front().text};
  if (failure_) return failure();
  http2_.cancel(stream, results_);
  results_.clear();
  return Done{};
}

Status<CallFailure> BlockingClient::read_stream(const StreamWish& wish, const std::function<bool(BytesView)>& take) {
  if (!http2_.usable()) return closed_by_server();
  const auto stream = http2_.open(wish.path, std::nullopt, metadata_);
  http2_.send(stream, Bytes::copy_of(wish.request));
  const bool is_finite = wish.reminder.empty();
  if (is_finite) http2_.end(stream);
  Instant reminder_due = loop_.now() + wish.period;
  Instant deadline = loop_.now() + wish.silence_max;
  bool wants_more = true;
  while (wants_more && loop_.now() < deadline) {
    if (failure_) return failure();
    if (!wait(reminder_due) && !failure_) {
      if (is_finite && std::exchange(is_silent_, true)) return failure();
      is_finite ? http2_.ping() : http2_.send(stream, Bytes::copy_of(wish.reminder));
      reminder_due = loop_.now() + wish.period;
    }
    for (const api::StreamMessage& response : http2_.take_received()) {
      wants_more = wants_more && take(response.message.view());
      deadline = loop_.now() + wish.silence_max;
    }
    if (results_.empty()) continue;
    const api::CallResult end = std::exchange(results_, {}).front();
    if (!wants_more || (is_finite && end.code == StatusCode::ok)) return Done{};
    return end.code == StatusCode::ok ? CallFailure{.text = "the server ended the stream"}
                                      : CallFailure{end.code, end.text};
  }
  http2_.cancel(stream, results_);
  results_.clear();
  if (wants_more) return CallFailure{.text = "no answer in time", .kind = CallFailure::Kind::silent_stream};
  return Done{};
}

bool BlockingClient::wait(Instant deadline) {
  if (failure_ || loop_.now() >= deadline) return false;
  if (connection_ != nullptr && !is_writing_) {
    http2_.write_to(unsent_, usual_message_bytes_max, results_);
    is_writing_ = !unsent_.empty();
    if (is_writing_) connection_->write(std::exchange(unsent_, {}));
  }
  loop_.run_at(*this, deadline);
  loop_.run();
  loop_.cancel(*this);
  return true;
}

void BlockingClient::on_connected(std::unique_ptr<port::Connection> connection) {
  connection_ = std::move(connection);
  connection_->set_user(*this);
  loop_.stop();
}

void BlockingClient::on_connect_failed(const port::ConnectError& error) {
  failure_ = CallFailure{.text = error.message};
  loop_.stop();
}

void BlockingClient::on_bytes(BytesView bytes) {
  is_silent_ = false;
  http2_.receive(bytes, results_);
  loop_.stop();
}

void BlockingClient::on_drained() {
  is_writing_ = false;
  loop_.stop();
}

void BlockingClient::on_closed() {
  failure_ = closed_by_server();
  loop_.stop();
}

}  // namespace metastore::server
