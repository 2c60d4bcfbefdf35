#include "sim/transport/client_transport.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/calls/memory_budget.h"
#include "core/base/assert.h"
#include "core/base/error.h"
#include "core/base/memory.h"
#include "sim/plan/addresses.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// Closes the connections that have ended. Like a library, it keeps only a few idle ones.
template <typename Line>
void close_needless(std::list<Line>& lines) {
  int idle = 0;
  lines.remove_if([&](const Line& line) { return line.calls() == 0 && (!line.is_usable() || ++idle > 4); });
}

/// Null if all connections are busy.
template <typename Line>
Line* find_room(std::list<Line>& lines, std::uint64_t calls_max) {
  for (Line& line : lines) {
    if (line.is_usable() && line.calls() < calls_max) return &line;
  }
  return nullptr;
}

/// A small memory limit is sometimes raised, by less than this.
std::uint64_t raise_bytes_max(std::uint64_t limit) {
  return limit < memory_bytes_min ? std::min<std::uint64_t>(limit / 32, 32'768) : 0;
}

}  // namespace

/// A time in which the member is told that answers back up, as a gateway does beside slow readers.
class ClientTransport::Backlog final : private port::Task {
 public:
  Backlog(ClientTransport& transport, Duration length) : transport_(transport) {
    Memory memory(transport.plan().limits);
    memory.resize(memory.limit_bytes() + raise_bytes_max(memory.limit_bytes()));
    transport.post(MemoryCharged{Use::answers, memory.share(Use::answers)});
    timer_ = transport.world_.after(length, *this);
  }
  bool is_over() const { return is_over_; }

 private:
  void run() override {
    is_over_ = true;
    transport_.post(MemoryCharged{Use::answers, 0});
  }

  ClientTransport& transport_;
  Timer timer_;
  bool is_over_ = false;
};

/// A call of submit() over sockets.
class ClientTransport::Submitted final : private port::Task {
 public:
  Submitted(ClientTransport& transport, kv::Method method, BytesView message, const CallTerms& terms)
      : transport_(transport), method_(method), call_(transport, method, terms, *this) {
    call_.send(std::string(message));
  }
  bool is_over() const { return is_over_; }

 private:
  void run() override {
    for (const std::string& message : call_.take_messages()) {
      if (method_ == kv::Method::authenticate)
        transport_.credentials_[call_.terms().user].token = decode_token(message);
    }
    if (!call_.fault().empty()) transport_.fault_ = call_.fault() + ": " + std::string(kv::name(method_));
    is_over_ = call_.is_over();
  }

  ClientTransport& transport_;
  const kv::Method method_;
  ClientCall call_;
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
  steady_since_ = world_.now();
  if (plan_.gap_bytes > 0) post(MemoryCharged{Use::gaps, plan_.gap_bytes});
}

void ClientTransport::close() {
  inbox_ = nullptr;
  loop_ = nullptr;
  backlog_.reset();
  expect_breaks();
  set_away(false);
  break_off();
}

void ClientTransport::set_out_of_reach(bool is_out_of_reach) {
  is_out_of_reach_ = is_out_of_reach;
  if (is_out_of_reach) break_off();
}

void ClientTransport::break_off() {
  while (!posted_.empty()) {
    const auto [id, call] = *posted_.begin();
    cancel(id);
    call->on_end("");
  }
}

void ClientTransport::cancel(RequestId id) {
  const bool is_unary = posted_.extract(id).mapped()->is_unary();
  if (inbox_ != nullptr) post(is_unary ? Event(RequestCanceled{id}) : StreamClosed{id});
}

void ClientTransport::draw_measurements() {
  const std::uint64_t limit = plan_.limits.memory_bytes_max;
  if (limit >= memory_bytes_min || inbox_ == nullptr || !readers_.chance(1, 50)) return;
  // The limit stays above the planned one, and the charge within what the ledger leaves for it.
  if (readers_.chance(1, 4)) return post(MemoryResized{limit + readers_.below(raise_bytes_max(limit))});
  post(MemoryCharged{Use::other, readers_.below(limit / 8)});
}

void ClientTransport::on_sent(const Exchange& exchange) {
  sent_.on_sent(exchange, certificate_of(exchange.terms.user));
  draw_measurements();
  std::erase_if(submitted_, [](const auto& call) { return call->is_over(); });
  for (auto& [certificate, lines] : http1_lines_) close_needless(lines);
  for (auto& [certificate, lines] : http2_lines_) close_needless(lines);
}

void ClientTransport::stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) {
  if (reading_pause_max_ > Duration() && (backlog_ == nullptr || backlog_->is_over()) && readers_.chance(1, 100)) {
    backlog_ = std::make_unique<Backlog>(*this, readers_.between(Duration(), reading_pause_max_));
    ++backlogs_;
  }
  for (const Chunk& chunk : chunks) {
    if (const auto found = posted_.find(chunk.id); found != posted_.end()) found->second->on_chunk(chunk);
  }
  for (const StreamEnd& end : ends) {
    const auto found = posted_.extract(end.id);
    if (found) found.mapped()->on_end(end.error ? std::optional<std::string>(text(*end.error)) : std::nullopt);
  }
}

void ClientTransport::reply(std::vector<Reply> replies) {
  draw_measurements();
  for (const Reply& reply : replies) {
    const auto login = logins_.extract(reply.id);
    const auto found = posted_.extract(reply.id);
    if (const auto* message = get_if<Bytes>(&reply.result)) {
      if (login) credentials_[login.mapped()].token = decode_token(message->view());
      if (found) found.mapped()->on_reply(message->view());
    } else if (found) {
      found.mapped()->on_end(std::string(text(get_as<ErrorCode>(reply.result))));
    }
  }
}

RequestId ClientTransport::post_call(kv::Method method, Bytes message, const CallTerms& terms, ClientCall* call) {
  ASSERT(is_open() && network_ == nullptr);
  const RequestId id(next_request_++);
  if (call != nullptr) posted_.emplace(id, call);
  port::Credentials credentials =
      terms.token.empty() ? credentials_[terms.user] : port::Credentials{.token = terms.token};
  credentials.connection = 1 + id.value() % 4;
  const Instant deadline = terms.patience > Duration() ? loop_->now() + terms.patience : Instant::never();
  if (kv::kind(method) == kv::Kind::stream) {
    // The other streams stand for those of the JSON gateway.
    const bool is_grpc = id.value() % 5 != 0;
    inbox_->post_call(StreamOpened{id, method, deadline, terms.requires_leader, {}, is_grpc}, credentials);
    return id;
  }
  if (method == kv::Method::authenticate && call == nullptr) logins_.emplace(id, terms.user);
  inbox_->post_call(ClientRequest{id, method, std::move(message), deadline, loop_->wall_now()}, credentials);
  return id;
}

void ClientTransport::submit(kv::Method method, Bytes message, Duration patience, std::uint64_t user) {
  // Over HTTP/1.1, a flood would take more connections than a small memory limit allows.
  const CallTerms terms{.patience = patience, .user = user, .needs_grpc = plan_.gap_bytes > 0};
  if (network_ != nullptr) {
    submitted_.push_back(std::make_unique<Submitted>(*this, method, message.view(), terms));
    return on_unlisted(submitted_.size() * api::open_call_bytes);
  }
  const RequestId id = post_call(method, message, terms, nullptr);
  if (kv::kind(method) == kv::Kind::stream) post(StreamRequest{id, std::move(message)});
}

Duration ClientTransport::draw_delay() {
  return network_ != nullptr ? Duration() : prng_.between(plan_.network.delay_min, plan_.network.delay_max);
}

Duration ClientTransport::draw_reading_pause_max() {
  return reading_pause_max_ > Duration() && readers_.chance(1, 2) ? reading_pause_max_ : Duration();
}

Duration ClientTransport::draw_reading_pause(Duration longest) {
  ++parts_left_lying_;
  return readers_.between(Duration(), longest);
}

bool ClientTransport::may_have_broken(Instant began) const {
  if (network_ == nullptr) return true;
  // A member closes a connection whose request takes too long.
  if (static_cast<std::uint64_t>(plan_.network.delay_max.milliseconds()) >= plan_.limits.client_deadline_ms)
    return true;
  return began - plan_.network.delay_max * 2 <= std::max(steady_since_, network_->disturbed_at(0, number_));
}

bool ClientTransport::draws_http1(const Exchange& exchange) {
  const bool is_drawn = prng_.below(100) < plan_.http1_percent && !exchange.terms.needs_grpc;
  const bool is_http1 = exchange.terms.page || (is_drawn && !json_path(exchange.method).empty());
  ++(is_http1 ? http1_calls_ : http2_calls_);
  return is_http1;
}

CallTerms ClientTransport::with_token(CallTerms terms) const {
  if (network_ != nullptr && terms.token.empty()) terms.token = credentials_[terms.user].token;
  return terms;
}

const std::string& ClientTransport::certificate_of(std::uint64_t user) const {
  // A token overrides the certificate. So calls of different users share a connection, as they do behind a proxy.
  return credentials_[credentials_[user].token.empty() ? user : 0].common_name;
}

std::unique_ptr<port::Connection> ClientTransport::connect(std::uint64_t user) {
  connections_max_ = std::max(connections_max_, network_->connections_open() + 1);
  return network_->connect(port_, {certificate_of(user)});
}

bool ClientTransport::may_refuse_connections() const {
  // Connections may always take a 16th of the limit. One takes less than 16 KiB.
  return connections_max_ * 16'384 >= plan_.limits.memory_bytes_max / 16;
}

Http1Line& ClientTransport::http1_line(std::uint64_t user) {
  std::list<Http1Line>& lines = http1_lines_[certificate_of(user)];
  Http1Line* const line = find_room(lines, 1);
  return line != nullptr ? *line : lines.emplace_back(connect(user));
}

Http2Line& ClientTransport::http2_line(std::uint64_t user) {
  std::list<Http2Line>& lines = http2_lines_[certificate_of(user)];
  Http2Line* const line = find_room(lines, plan_.calls_a_connection);
  return line != nullptr ? *line : lines.emplace_back(connect(user), variety_);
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
  counts.add("transport: calls over HTTP/1.1", http1_calls_);
  counts.add("transport: calls over HTTP/2", http2_calls_);
  variety_.count(counts);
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
