#include "api/gateway.h"

#include <algorithm>

#include "api/calls/recount.h"
#include "core/base/assert.h"
#include "core/base/urls.h"

namespace metastore::api {

void Gateway::serve() {
  for (const auto& listener : listeners_) listener->accept();
  serves_since_ = loop_.now();
}

void Gateway::send_away(bool is_away) {
  calls_.send_away(is_away);
  for (const auto& [number, connection] : connections_) connection->on_send_away();
}

void Gateway::on_turn(const port::Capacity& capacity) {
  budget_.now = loop_.now();
  budget_.follow(capacity);
  for (const RequestId id : capacity.executed) calls_.on_executed(id);
  for (const Work& work : capacity.work) calls_.on_work(work);
  calls_.on_turn();
  const bool is_report_due = std::ranges::any_of(all_pools, [this](Pool pool) { return budget_.is_report_due(pool); });
  if (is_report_due || calls_.can_post_large() || (!parked_.empty() && !budget_.is_replica_behind()) ||
      evictions_.is_due(budget_.now))
    loop_.run_soon(*this);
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
  } else if (const Limit limit = budget_.refusing_limit(clients_); limit == nullptr) {
    ++clients_;
  } else {
    budget_.report(limit, connection->remote_address(), "a connection is refused");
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
  if (connection.must_wait(bytes) || bytes > connection.account().read_bytes_max()) return false;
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
  const Instant now = budget_.now = loop_.now();
  calls_.answer_refused();
  calls_.post_large();
  read_waiting();
  flush_all();
  hand_out_room();
  evictions_.look(now);
  while (const std::optional<Eviction> eviction = evictions_.next(now)) evict(*eviction);
  if (calls_.has_new_backups()) make_room_for_backups();
  report_memory();
  if (const Instant at = evictions_.wake_at(); at != Instant::never()) loop_.run_at(*this, at);
}

void Gateway::evict(const Eviction& eviction) {
  const auto found = connections_.find(eviction.holder.connection);
  if (found == connections_.end()) return;
  ClientConnection& connection = *found->second;
  if (eviction.holder.stream != 0) {
    if (!connection.reset(StreamId(eviction.holder.stream), eviction.limit)) return;
    connection.account().report(eviction.limit, "a stream is reset: " + eviction.cause);
  } else if (connection.account().bytes(eviction.pool) > 0) {
    connection.evict(eviction.limit, "closed: " + eviction.cause);
  }
  flush_all();
  hand_out_room();
}

void Gateway::make_room_for_backups() {
  const auto backups = calls_.backups();
  const auto is_crowded = [this] { return calls_.backups().size() > options_.limits.backups_max; };
  for (const Holder& holder : is_crowded() ? evictions_.stalled(budget_.now) : std::vector<Holder>()) {
    // A backup by JSON has no tag.
    const bool has_backup = std::ranges::any_of(backups, [&](const auto& backup) {
      const auto stream = backup.second.value();
      return backup.first == holder.connection && (holder.stream == 0 || stream == 0 || stream == holder.stream);
    });
    if (!has_backup) continue;
    evict(eviction_of(holder, Pool::answers, &Limits::backups_max));
    if (!is_crowded()) break;
  }
  calls_.post_backups();
}

void Gateway::report_memory() {
  for (const Pool pool : all_pools) {
    if (!budget_.is_report_due(pool)) continue;
    inbox_.post(MemoryCharged{use_of(pool), budget_.bytes(pool)});
    budget_.on_reported(pool);
  }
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
    connection.is_parked = connection.must_wait(connection.unread_bytes());
    if (connection.is_parked) {
      parked_.push_back(found->first);
      continue;
    }
    connection.waits_for_share = false;
    read_bytes_ +=
        connection.read_share(std::min(turn_read_bytes - read_bytes_, connection.account().read_bytes_max()));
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
  while (const auto number = budget_.relieved()) connections_.at(*number)->use_room(Pool::answers);
  // Each connection gets one reservation at a time. The others wait again afterwards, so that each is asked once.
  for (bool is_used = true; std::exchange(is_used, false);) {
    std::vector<ClientConnection*> asked;
    while (const auto number = budget_.take_unreserved()) {
      if (asked.emplace_back(connections_.at(*number).get())->use_room(Pool::requests)) {
        is_used = true;
      } else {
        // It will wait as the newest again, and would otherwise waste each turn of that end.
        budget_.repeat_turn();
      }
    }
    for (ClientConnection* connection : asked) {
      if (connection->waits_for_room()) connection->account().wait_for_reservation();
    }
  }
}

std::string Gateway::miscount() const {
  Recount recount;
  calls_.check(recount);
  for (const auto& [number, connection] : connections_) connection->check(recount);
  budget_.check(recount);
  return recount.miscount;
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
