#include "api/gateway.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/urls.h"

namespace metastore::api {
namespace {

constexpr Duration engine_glance = Duration::milliseconds(5);
constexpr Duration memory_glance = Duration::milliseconds(100);
/// A connection that sends no more than this at once is served first.
constexpr std::uint64_t light_read_bytes = 4'096;

}  // namespace

void Gateway::serve() {
  for (const auto& listener : listeners_) listener->accept();
  serves_since_ = loop_.now();
}

void Gateway::send_away(bool is_away) {
  calls_.send_away(is_away);
  for (const auto& [number, connection] : connections_) connection->on_send_away();
}

void Gateway::reply(std::vector<Reply> replies) {
  calls_.reply(std::move(replies));
  // Even the answer to a canceled call makes room.
  loop_.run_soon(*this);
}

void Gateway::stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) {
  calls_.stream(std::move(chunks), ends);
  loop_.run_soon(*this);
}

void Gateway::accept(std::unique_ptr<port::Connection> connection, Admission admission, bool has_local_clients) {
  if (is_shutting_down_) return;
  loop_.run_soon(*this);
  const Limits& limits = options_.limits;
  const std::uint64_t number = ++connection_last_;
  if (is_probe(admission)) {
    probes_.insert(number);
  } else if (clients_ < limits.connections_max && budget_.room(Pool::connections) > 0) {
    ++clients_;
  } else {
    budget_.report(clients_ < limits.connections_max ? budget_.limit(Pool::connections) : &Limits::connections_max,
                   connection->remote_address(), "a connection is refused");
    if (connections_refused_ >= limits.connections_refused_max) return;
    admission = Admission::refused;
    ++connections_refused_;
  }
  const std::string_view address = connection->remote_address();
  const bool is_local = address == unix_socket_address || is_loopback(address.substr(0, address.rfind(':')));
  connections_.emplace(
      number, std::make_unique<ClientConnection>(*this, loop_, options_, number, admission, std::move(connection)));
  connections_.at(number)->account().is_local = has_local_clients && is_local;
  if (probes_.size() <= limits.probe_connections_max) return;
  connections_.at(probes_.extract(probes_.begin()).value())
      ->evict(&Limits::probe_connections_max, "closed: it is the oldest");
}

bool Gateway::admits(ClientConnection& connection, bool has_asked, std::uint64_t bytes) {
  if (has_asked && bytes <= light_read_bytes) return true;
  if (must_wait(connection, bytes) || bytes > piece_bytes_max(connection)) return false;
  if (!arrived_.empty() || !remaining_.empty() || read_bytes_ >= turn_read_bytes) return false;
  read_bytes_ += bytes / connection.read_discount();
  return true;
}

void Gateway::read_soon(ClientConnection& connection, bool are_bytes_new) {
  if (std::exchange(connection.waits_for_share, true)) return;
  are_bytes_new ? arrived_.push_back(connection.number()) : remaining_.push_back(connection.number());
  loop_.run_soon(*this);
}

void Gateway::flush_soon(ClientConnection& connection) {
  if (std::exchange(connection.waits_for_flush, true)) return;
  to_flush_.push_back(&connection);
  loop_.run_soon(*this);
}

void Gateway::run() {
  budget_.follow(facts_.memory());
  budget_.is_engine_behind = facts_.is_engine_behind();
  calls_.answer_refused();
  calls_.post_large();
  read_waiting();
  flush_all();
  hand_out_room();
  report_memory();
  stalled_.watch(facts_.memory());
  // Nothing reports room that the replica has made.
  if (!parked_.empty() || calls_.has_large_waiting() || budget_.waiting(Pool::reserved) > 0 ||
      budget_.waiting(Pool::answers) > 0)
    loop_.run_at(*this, loop_.now() + (budget_.is_engine_behind ? engine_glance : memory_glance));
}

void Gateway::report_memory() {
  for (const Pool pool : {Pool::connections, Pool::requests, Pool::answers}) {
    if (facts_.memory().is_outdated(use_of(pool), budget_.bytes(pool)))
      inbox_.post(MemoryCharged{use_of(pool), budget_.bytes(pool)});
  }
}

bool Gateway::must_wait(ClientConnection& connection, std::uint64_t bytes) const {
  if (!budget_.is_replica_behind() || bytes <= light_read_bytes) return false;
  // This connection's unsent responses hold memory that the replica may need to catch up. The WINDOW_UPDATE that frees
  // them can only be read after these bytes.
  if (connection.waits_for_window()) return false;
  // Large requests wait by flow control, so that their connection can still be read.
  return connection.account().bytes(Pool::reserved) == 0 && !connection.account().waits_for(Pool::reserved);
}

std::uint64_t Gateway::piece_bytes_max(ClientConnection& connection) const {
  if (connection.account().bytes(Pool::reserved) > 0) return UINT64_MAX;
  return std::max(light_read_bytes, budget_.room(Pool::requests) / 512);
}

void Gateway::read_waiting() {
  if (!budget_.is_replica_behind()) {
    for (const std::uint64_t number : std::exchange(parked_, {})) remaining_.push_back(number);
  }
  for (std::size_t queued = arrived_.size() + remaining_.size(); queued > 0 && read_bytes_ < turn_read_bytes;
       --queued) {
    const bool is_arrived = !arrived_.empty() && (remaining_.empty() || is_arrived_next_);
    const auto found = connections_.find(is_arrived ? arrived_.back() : remaining_.front());
    is_arrived ? arrived_.pop_back() : remaining_.pop_front();
    is_arrived_next_ = !is_arrived;
    if (found == connections_.end()) continue;
    ClientConnection& connection = *found->second;
    connection.is_parked = must_wait(connection, connection.unread_bytes());
    if (connection.is_parked) {
      parked_.push_back(found->first);
      continue;
    }
    connection.waits_for_share = false;
    read_bytes_ += connection.read_share(std::min(turn_read_bytes - read_bytes_, piece_bytes_max(connection)));
    if (connection.has_unread() && !connection.waits_for_drain()) read_soon(connection);
  }
  read_bytes_ = 0;
  if (!arrived_.empty() || !remaining_.empty()) loop_.run_soon(*this);
}

void Gateway::flush_all() {
  flushing_.clear();
  flushing_.swap(to_flush_);
  bulky_.clear();
  // Connections with little to write go first. Of the others a turn serves as many as its limit allows.
  for (ClientConnection* connection : flushing_) {
    if (connection->is_bulky()) {
      bulky_.push_back(connection);
    } else {
      flush(*connection, options_.limits.connection_write_bytes);
    }
  }
  // A step makes an event once for many watchers. If a turn wrote no more than a step makes, they would fall behind.
  std::uint64_t bytes = std::max(4 * options_.limits.range_bytes_a_step, light_read_bytes);
  for (ClientConnection* connection : bulky_) {
    if (bytes > 0) {
      bytes -= std::min(bytes, flush(*connection, bytes));
    } else {
      to_flush_.push_back(connection);
      loop_.run_soon(*this);
    }
  }
}

std::uint64_t Gateway::flush(ClientConnection& connection, std::uint64_t bytes_max) {
  connection.waits_for_flush = false;
  const std::uint64_t written_bytes = connection.flush(bytes_max);
  if (connection.is_gone()) {
    // A connection ends in a callback of the loop, never in its own flush, so to_flush_ does not point to it.
    ASSERT(!connection.waits_for_flush);
    if (is_probe(connection.admission())) {
      probes_.erase(connection.number());
    } else {
      --(connection.admission() == Admission::refused ? connections_refused_ : clients_);
    }
    connections_.erase(connection.number());
  } else if (connection.is_parked && connection.waits_for_window() && std::erase(parked_, connection.number()) > 0) {
    remaining_.push_back(connection.number());
    loop_.run_soon(*this);
  }
  return written_bytes;
}

void Gateway::hand_out_room() {
  for (const Pool pool : {Pool::reserved, Pool::answers}) {
    // Each connection gets one thing at a time, until none of them can use the room.
    for (std::size_t unserved = 0; unserved < budget_.waiting(pool) && budget_.room(pool) > 0;) {
      const Account& account = *budget_.take_waiting(pool);
      const bool is_used = connections_.at(account.connection())->use_room(pool);
      unserved = is_used ? 0 : unserved + (account.waits_for(pool) ? 1 : 0);
    }
  }
}

void Gateway::begin_shutdown() {
  listeners_.clear();
  is_shutting_down_ = true;
  for (const auto& [number, connection] : connections_) connection->begin_shutdown();
}

bool Gateway::is_announcing_shutdown() const {
  return std::any_of(connections_.begin(), connections_.end(),
                     [](const auto& entry) { return entry.second->is_announcing_shutdown(); });
}

void Gateway::end_shutdown() {
  for (const auto& [number, connection] : connections_) connection->end_shutdown();
}

bool Gateway::has_finite_calls() const {
  return std::ranges::any_of(connections_, [](const auto& entry) { return entry.second->has_finite_calls(); });
}

bool Gateway::is_idle() const {
  return std::all_of(connections_.begin(), connections_.end(),
                     [](const auto& entry) { return entry.second->is_idle(); });
}

}  // namespace metastore::api
