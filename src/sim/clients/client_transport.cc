#include "sim/clients/client_transport.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/error.h"
#include "sim/clients/wire.h"

namespace metastore::sim {
/// A reply on its way to one client.
class ClientTransport::Delivery final : public port::Task {
 public:
  Delivery(World& world, Client& client) : world_(world), client_(client) {}
  ~Delivery() { world_.cancel(ticket_); }

  void expect(RequestId id) { expected_ = id; }
  std::optional<RequestId> expected() const { return expected_; }
  void deliver(Answer answer, Duration delay) {
    expected_.reset();
    answer_ = std::move(answer);
    ticket_ = world_.after(delay, *this);
  }
  void abandon() {
    expected_.reset();
    world_.cancel(ticket_);
  }
  void run() override { client_.on_answer(std::move(answer_)); }

 private:
  World& world_;
  Client& client_;
  std::optional<RequestId> expected_;
  Answer answer_;
  World::Ticket ticket_;
};

/// One client's connection.
class ClientTransport::Line final : private port::Task {
 public:
  Line(NetworkSim& network, int port, Client& client) : client_(client), http2_(network, port, *this) {}

  void call(kv::Method method, Bytes message, Duration patience) {
    stream_ = http2_.calls().call(kv::path(method), std::move(message), patience);
    http2_.flush();
    run();
  }
  void abandon() {
    if (stream_) http2_.cancel(*std::exchange(stream_, std::nullopt));
  }

 private:
  void run() override {
    for (const api::CallResult& result : http2_.take_results()) {
      if (!stream_ || result.stream != *stream_) continue;
      stream_.reset();
      client_.on_answer(answer(result));
    }
  }
  static Answer answer(const api::CallResult& result) {
    if (result.code == StatusCode::ok) return {result.message, ""};
    // An error that is not from the store counts as a broken connection, unless HTTP/2 says that the call was not
    // processed.
    const bool is_status = result.text.starts_with("etcdserver: ") || result.text == text(ErrorCode::deadline_exceeded);
    if (is_status) return {std::nullopt, result.text};
    return {std::nullopt, result.outcome == Outcome::refused ? "the connection refused it" : ""};
  }

  Client& client_;
  Http2Line http2_;
  std::optional<api::StreamId> stream_;
};

/// A reply that comes in chunks. A slow client reads them after a pause.
class ClientTransport::Reading final : private port::Task {
 public:
  Reading(ClientTransport& transport, RequestId id) : transport_(transport), id_(id) {
    const Duration longest = transport.reading_pause_max_;
    if (longest > Duration() && transport.readers_.chance(1, 2)) pause_max_ = longest;
  }
  ~Reading() { transport_.world_.cancel(ticket_); }

  void take(const Chunk& chunk) {
    if (chunk.message_bytes > 0) message_bytes_ = chunk.message_bytes;
    const bool is_pausing = undrained_ > 0;
    for (const Bytes& part : chunk.parts) {
      bytes_ += part.view();
      undrained_ += part.size();
    }
    if (pause_max_ == Duration()) return run();
    ++transport_.parts_left_lying_;
    if (!is_pausing) ticket_ = transport_.world_.after(transport_.readers_.between(Duration(), pause_max_), *this);
  }
  Bytes message() const {
    ASSERT(bytes_.size() == message_bytes_);
    return Bytes::copy_of(bytes_);
  }

 private:
  void run() override { transport_.post(StreamDrained{id_, std::exchange(undrained_, 0)}); }

  ClientTransport& transport_;
  const RequestId id_;
  Duration pause_max_;
  std::uint64_t message_bytes_ = 0;
  std::string bytes_;
  std::uint64_t undrained_ = 0;
  World::Ticket ticket_;
};

/// A time in which the member is told that answers back up, as a gateway does beside slow readers.
class ClientTransport::Backlog final : private port::Task {
 public:
  Backlog(ClientTransport& transport, Duration length) : transport_(transport) {
    transport.post(AnswersBackedUp{true});
    ticket_ = transport.world_.after(length, *this);
  }
  ~Backlog() { transport_.world_.cancel(ticket_); }
  bool is_over() const { return is_over_; }

 private:
  void run() override {
    is_over_ = true;
    transport_.post(AnswersBackedUp{false});
  }

  ClientTransport& transport_;
  World::Ticket ticket_;
  bool is_over_ = false;
};

ClientTransport::ClientTransport(World& world, const Plan& plan, NetworkSim* network, std::uint64_t number,
                                 std::vector<port::Credentials>& credentials)
    : world_(world),
      plan_(plan),
      number_(number),
      port_(client_port(number)),
      prng_(plan.seed, numbered("door", number)),
      readers_(plan.seed, numbered("readers", number)),
      reading_pause_max_(plan.reading_pause_max),
      network_(network),
      credentials_(credentials) {
  // Beyond the ids of recorded calls.
  if (plan.origin != nullptr) next_request_ <<= 48;
}

ClientTransport::~ClientTransport() = default;

void ClientTransport::open(port::Inbox& inbox, const port::Loop& loop) {
  inbox_ = &inbox;
  loop_ = &loop;
}

void ClientTransport::close() {
  inbox_ = nullptr;
  loop_ = nullptr;
  backlog_.reset();
  for (const auto& [id, call] : std::exchange(streams_, {})) call->on_end();
  readings_.clear();
  for (const auto& [id, client] : std::exchange(posted_, {})) break_off(id, client);
}

void ClientTransport::set_out_of_reach(bool is_out_of_reach) {
  is_out_of_reach_ = is_out_of_reach;
  if (!is_out_of_reach || inbox_ == nullptr) return;
  for (const auto& [id, call] : std::exchange(streams_, {})) {
    call->on_end();
    inbox_->post(StreamClosed{id});
  }
  // Replies to these requests will still arrive here, and are dropped.
  for (const auto& [id, client] : posted_) break_off(id, client);
}

void ClientTransport::break_off(RequestId id, std::uint64_t client) {
  Delivery& delivery = *deliveries_.at(client);
  if (delivery.expected() != id) return;
  if (inbox_ != nullptr) inbox_->post(RequestCanceled{id});
  delivery.deliver({std::nullopt, ""}, prng_.between(plan_.network.delay_min, plan_.network.delay_max));
}

void ClientTransport::stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) {
  if (reading_pause_max_ > Duration() && (backlog_ == nullptr || backlog_->is_over()) && readers_.chance(1, 100)) {
    backlog_ = std::make_unique<Backlog>(*this, readers_.between(Duration(), reading_pause_max_));
    ++backlogs_;
  }
  for (const Chunk& chunk : chunks) {
    if (posted_.contains(chunk.id)) {
      std::unique_ptr<Reading>& reading = readings_[chunk.id];
      if (reading == nullptr) reading = std::make_unique<Reading>(*this, chunk.id);
      reading->take(chunk);
    }
    if (const auto found = streams_.find(chunk.id); found != streams_.end()) found->second->on_chunk(chunk);
  }
  for (const StreamEnd& end : ends) {
    if (auto found = streams_.extract(end.id); !found.empty()) found.mapped()->on_end();
    if (!posted_.contains(end.id)) continue;
    const std::unique_ptr<Reading> reading = std::move(readings_.extract(end.id).mapped());
    if (end.error.has_value()) {
      answer(end.id, {std::nullopt, std::string(text(*end.error))});
    } else {
      answer(end.id, {reading->message(), ""});
    }
  }
}

void ClientTransport::answer(RequestId id, Answer answer) {
  const auto found = posted_.find(id);
  if (found == posted_.end()) return;  // The reply checker has already reported a reply without a request.
  Delivery& delivery = *deliveries_.at(found->second);
  posted_.erase(found);
  if (delivery.expected() != id) return;
  delivery.deliver(std::move(answer), prng_.between(plan_.network.delay_min, plan_.network.delay_max));
}

RequestId ClientTransport::open_stream(kv::Method method, const StreamCall::Terms& terms, StreamCall& call) {
  ASSERT(is_open());
  const RequestId id(next_request_++);
  streams_.emplace(id, &call);
  const Instant deadline = terms.patience > Duration() ? loop_->now() + terms.patience : Instant::never();
  inbox_->post_call(StreamOpened{id, method, deadline, terms.requires_leader}, credentials_[0]);
  return id;
}

void ClientTransport::reply(std::vector<Reply> replies) {
  for (const Reply& reply : replies) {
    const auto login = logins_.extract(reply.id);
    if (const auto* message = get_if<Bytes>(&reply.result)) {
      if (!login.empty()) credentials_[login.mapped()].token = decode_token(message->view());
      answer(reply.id, {*message, ""});
    } else {
      answer(reply.id, {std::nullopt, std::string(text(get_as<ErrorCode>(reply.result)))});
    }
  }
}

void ClientTransport::submit(Client& client, kv::Method method, Bytes message, Duration patience) {
  ASSERT(is_open());
  if (network_ != nullptr) {
    std::unique_ptr<Line>& line = lines_[client.id()];
    if (line == nullptr) line = std::make_unique<Line>(*network_, port_, client);
    return line->call(method, std::move(message), patience);
  }
  std::unique_ptr<Delivery>& delivery = deliveries_[client.id()];
  if (delivery == nullptr) delivery = std::make_unique<Delivery>(world_, client);
  const RequestId id(next_request_++);
  delivery->expect(id);
  posted_.emplace(id, client.id());
  inbox_->post_call(ClientRequest{id, method, std::move(message), loop_->now() + patience},
                    credentials_[client.id() <= plan_.user_clients() ? client.id() : 0]);
}

void ClientTransport::submit(kv::Method method, Bytes message, Duration patience, std::uint64_t user) {
  ASSERT(is_open() && network_ == nullptr);
  const RequestId id(next_request_++);
  const Instant deadline = loop_->now() + patience;
  if (kv::kind(method) == kv::Kind::stream) {
    inbox_->post_call(StreamOpened{id, method, deadline}, credentials_[user]);
    return inbox_->post(StreamRequest{id, std::move(message)});
  }
  if (method == kv::Method::authenticate) logins_.emplace(id, user);
  inbox_->post_call(ClientRequest{id, method, std::move(message), deadline, loop_->wall_now()}, credentials_[user]);
}

void ClientTransport::abandon(Client& client) {
  if (const auto line = lines_.find(client.id()); line != lines_.end()) line->second->abandon();
  const auto delivery = deliveries_.find(client.id());
  if (delivery == deliveries_.end()) return;
  if (const auto id = delivery->second->expected(); id && inbox_ != nullptr) inbox_->post(RequestCanceled{*id});
  delivery->second->abandon();
}

ClientTransports::ClientTransports(World& world, const Plan& plan, NetworkSim* network) : credentials_(plan.users + 1) {
  if (plan.has_users() || plan.origin != nullptr) credentials_[0].common_name = "root";
  for (std::uint64_t number = 1; number <= plan.machines(); ++number) {
    transports_.push_back(std::make_unique<ClientTransport>(world, plan, network, number, credentials_));
  }
}

void ClientTransports::heal() {
  for (const auto& transport : transports_) transport->heal();
}

void ClientTransport::count(Counts& counts) const {
  if (plan_.reading_pause_max == Duration()) return;
  counts.add("done: parts of long answers that were left lying", parts_left_lying_);
  counts.add("done: times that answers backed up", backlogs_);
}

void ClientTransports::count(Counts& counts) const {
  for (const auto& transport : transports_) transport->count(counts);
}

ClientTransport& ClientTransports::next(ClientTransport& former, Prng& prng) {
  if (transports_.size() == 1 || (former.is_open() && !prng.chance(1, 8))) return former;
  return *transports_[prng.below(transports_.size())];
}

}  // namespace metastore::sim
