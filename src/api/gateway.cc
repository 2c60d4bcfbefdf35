#include "api/gateway.h"

#include <algorithm>

#include "core/base/assert.h"

namespace metastore::api {

void Gateway::serve() {
  for (const auto& listener : listeners_) listener->accept();
}

void Gateway::accept(std::unique_ptr<port::Connection> connection, Admission admission) {
  if (is_shutting_down_) return;
  const bool is_full = connections_.size() - connections_refused_ >= options_.limits.connections_max;
  if (is_full && connections_refused_ >= options_.limits.connections_refused_max) return;
  if (is_full) {
    admission = Admission::refused;
    ++connections_refused_;
  }
  const std::uint64_t number = ++connection_last_;
  connections_.emplace(
      number, std::make_unique<ClientConnection>(*this, loop_, options_, number, admission, std::move(connection)));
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
  calls_.answer_refused();
  read_waiting();
  flush_all();
  close_largest();
}

void Gateway::read_waiting() {
  reads_.begin_turn(loop_.now());
  for (std::size_t queued = reads_.queued(); queued > 0; --queued) {
    const auto found = connections_.find(reads_.front());
    if (found == connections_.end()) {
      reads_.pop_front();
      continue;
    }
    const auto share_bytes = reads_.share_of_front(false);
    if (!share_bytes.has_value()) break;
    reads_.pop_front();
    ClientConnection& connection = *found->second;
    connection.waits_for_share = false;
    reads_.charge(connection.read_share(*share_bytes));
    if (connection.has_unread()) read_soon(connection, ReadScheduler::Waiting::remaining);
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
  count(connection, connection.is_gone() ? 0 : connection.held_bytes());
  if (connection.is_gone()) {
    // A connection ends in a callback of the loop, never in its own flush, so to_flush_ does not point to it.
    ASSERT(!connection.waits_for_flush);
    if (connection.admission() == Admission::refused) --connections_refused_;
    connections_.erase(connection.number());
  }
  return written_bytes;
}

void Gateway::count(ClientConnection& connection, std::uint64_t bytes) {
  budget_.update_connection(connection.number(), std::exchange(connection.counted_bytes, bytes), bytes);
}

void Gateway::close_largest() {
  while (const auto number = budget_.connection_to_close()) {
    ClientConnection& connection = *connections_.at(*number);
    count(connection, 0);
    connection.drop();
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
