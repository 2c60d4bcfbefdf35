#include "api/gateway.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::api {
namespace {

constexpr Duration engine_glance = Duration::milliseconds(5);
constexpr std::uint64_t tight_piece_bytes = 4'096;

}  // namespace

void Gateway::serve() {
  for (const auto& listener : listeners_) listener->accept();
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

void Gateway::accept(std::unique_ptr<port::Connection> connection, Admission admission) {
  if (is_shutting_down_) return;
  const Limits& limits = options_.limits;
  const std::uint64_t number = ++connection_last_;
  if (is_probe(admission)) {
    probes_.insert(number);
  } else if (clients_ < limits.connections_max) {
    ++clients_;
  } else {
    budget_.report(&Limits::connections_max, connection->remote_address(), "a connection is refused");
    if (connections_refused_ >= limits.connections_refused_max) return;
    admission = Admission::refused;
    ++connections_refused_;
  }
  connections_.emplace(
      number, std::make_unique<ClientConnection>(*this, loop_, options_, number, admission, std::move(connection)));
  if (probes_.size() <= limits.probe_connections_max) return;
  connections_.at(probes_.extract(probes_.begin()).value())
      ->evict(&Limits::probe_connections_max, "closed: it is the oldest");
}

void Gateway::read_soon(ClientConnection& connection, ReadScheduler::Waiting waiting) {
  if (std::exchange(connection.waits_for_share, true)) return;
  reads_.queue(connection.number(), waiting);
  loop_.run_soon(*this);
}

void Gateway::flush_soon(ClientConnection& connection) {
  if (std::exchange(connection.waits_for_flush, true)) return;
  to_flush_.push_back(&connection);
  loop_.run_soon(*this);
}

void Gateway::run() {
  budget_.is_engine_behind = facts_.is_engine_behind();
  // Nothing reports the end of that. An earlier turn replaces this one.
  if (budget_.is_engine_behind) loop_.run_at(*this, loop_.now() + engine_glance);
  calls_.answer_refused();
  read_waiting();
  flush_all();
  hand_out_room();
  calls_.report_backlog();
  stalled_.watch();
}

bool Gateway::must_wait(ClientConnection& connection, std::uint64_t bytes) const {
  if (!budget_.is_replica_behind() || bytes <= options_.limits.light_read_bytes) return false;
  // Large requests wait by flow control, so that their connection can still be read.
  return connection.account().bytes(Pool::reserved) == 0 && !connection.account().waits_for(Pool::reserved);
}

std::uint64_t Gateway::piece_bytes_max(ClientConnection& connection) const {
  const bool is_tight = budget_.is_half_full(Pool::requests) && connection.account().bytes(Pool::reserved) == 0;
  return is_tight ? tight_piece_bytes : UINT64_MAX;
}

void Gateway::read_waiting() {
  if (!budget_.is_replica_behind()) {
    for (const std::uint64_t number : std::exchange(parked_, {}))
      reads_.queue(number, ReadScheduler::Waiting::remaining);
  }
  reads_.begin_turn(loop_.now());
  for (std::size_t queued = reads_.queued(); queued > 0; --queued) {
    const auto found = connections_.find(reads_.front());
    if (found == connections_.end()) {
      reads_.pop_front();
      continue;
    }
    ClientConnection& connection = *found->second;
    connection.is_parked = must_wait(connection, connection.unread_bytes());
    if (connection.is_parked) {
      parked_.push_back(reads_.front());
      reads_.pop_front();
      continue;
    }
    const auto share_bytes = reads_.share_of_front(connection.account().bytes(Pool::reserved) > 0);
    if (!share_bytes.has_value()) break;
    reads_.pop_front();
    connection.waits_for_share = false;
    reads_.charge(connection.read_share(std::min(*share_bytes, piece_bytes_max(connection))));
    if (connection.has_unread() && !connection.waits_for_drain())
      read_soon(connection, ReadScheduler::Waiting::remaining);
  }
  if (reads_.queued() == 0) return;
  const Instant next = reads_.next_turn_at();
  loop_.now() < next ? loop_.run_at(*this, next) : loop_.run_soon(*this);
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
  std::uint64_t bytes = options_.limits.turn_write_bytes;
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
  if (written_bytes > 0) reads_.on_answered(connection.number(), loop_.now());
  if (connection.is_gone()) {
    // A connection ends in a callback of the loop, never in its own flush, so to_flush_ does not point to it.
    ASSERT(!connection.waits_for_flush);
    if (is_probe(connection.admission())) {
      probes_.erase(connection.number());
    } else {
      --(connection.admission() == Admission::refused ? connections_refused_ : clients_);
    }
    connections_.erase(connection.number());
  }
  return written_bytes;
}

void Gateway::hand_out_room() {
  // Credit is not counted until the replica uses it, and writes take time. So a turn hands out only so much.
  std::uint64_t bytes_left = options_.limits.turn_write_bytes;
  for (const Pool pool : {Pool::reserved, Pool::writes, Pool::answers}) {
    // Each connection gets one thing at a time, until none of them can use the room.
    for (std::size_t unserved = 0; unserved < budget_.waiting(pool) && budget_.has_room(pool);) {
      if (bytes_left == 0) return loop_.run_soon(*this);
      const Account& account = *budget_.take_waiting(pool);
      const std::uint64_t used_bytes = connections_.at(account.connection())->use_room(pool);
      if (pool != Pool::reserved) bytes_left -= std::min(bytes_left, used_bytes);
      unserved = used_bytes > 0 ? 0 : unserved + (account.waits_for(pool) ? 1 : 0);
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

bool Gateway::is_idle() const {
  return std::all_of(connections_.begin(), connections_.end(),
                     [](const auto& entry) { return entry.second->is_idle(); });
}

}  // namespace metastore::api
