// Two members that talk through their peer links on the simulated network, for the tests of this folder. A test can
// restart the second one, and sees the messages, events and log lines of both.
#ifndef METASTORE_NET_PEER_PEER_PAIR_TEST_H_
#define METASTORE_NET_PEER_PEER_PAIR_TEST_H_

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "net/peer/peer_link.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "sim/world/world.h"

namespace metastore::net {

using sim::LoopSim;
using sim::NetworkFaults;
using sim::NetworkSim;
using sim::World;

constexpr NetworkFaults calm = {Duration::microseconds(50), Duration::microseconds(500), 0, 0, Duration(), 65'536};
constexpr NetworkFaults chopping = {Duration::microseconds(50), Duration::milliseconds(3), 700, 0, Duration(), 65'536};

constexpr NetworkFaults slow = {Duration::milliseconds(1), Duration::milliseconds(20), 0, 0, Duration(), 65'536};

constexpr int port_of(std::uint64_t member) { return static_cast<int>(2'380 + member); }

/// One member: records the messages, events and log lines of its link.
struct Member final : port::Inbox, port::Logger, MemberTable {
  Member(World& world, NetworkSim& network, PeerIdentity self, const Limits& limits = {}, PeerFlags flags = {})
      : network_(network),
        loop(world, Prng(self.incarnation.value(), raft::describe(self.member))),
        link(self, limits, self.incarnation.value(), {loop, network, *this, *this, this}, std::move(flags)) {}

  void listen(int port) {
    listener = network_.listen("127.0.0.1", port, link.acceptor()).value();
    listener->accept();
  }
  /// Its replica has this member table at that index.
  void apply(std::uint64_t index, std::vector<Peer> peers) {
    applied = LogIndex(index);
    link.set_peers(std::move(peers));
  }
  LogIndex applied_index() const override { return applied; }
  bool has_member(MemberId) const override { return true; }
  bool has_voter(MemberId) const override { return true; }
  std::uint64_t memory_limit_bytes() const override { return memory_limit; }
  void post(Event event) override {
    if (auto* message = get_if<Envelope>(&event)) {
      messages.push_back(std::move(*message));
      arrived.push_back(loop.now());
    } else {
      events.push_back(std::move(event));
    }
  }
  void storage_failed(const port::StorageError&) override { UNREACHABLE(); }
  void log(const std::vector<LogLine>& more) override { lines.insert(lines.end(), more.begin(), more.end()); }

  /// The second field of each line with the message `fact`: the error.
  std::vector<std::string> reasons(std::string_view fact) const {
    std::vector<std::string> all;
    for (const LogLine& line : lines) {
      if (line.message == fact) all.push_back(get_as<std::string>(line.fields.at(1).value));
    }
    return all;
  }

  NetworkSim& network_;
  LoopSim loop;
  LogIndex applied;
  std::uint64_t memory_limit = 0;
  std::vector<Envelope> messages;
  std::vector<Instant> arrived;
  std::vector<Event> events;
  std::vector<LogLine> lines;
  PeerLink link;
  std::unique_ptr<port::Listener> listener;
};

inline Peer peer(std::uint64_t member, std::uint64_t data_id = 0) {
  return {MemberId(member), {"http://127.0.0.1:" + std::to_string(port_of(member))}, DataId(data_id), false};
}

inline PeerIdentity identity(std::uint64_t member, std::uint64_t incarnation = 1, std::uint64_t run_id = 0) {
  return {MemberId(member), ClusterId(9), DataId(100 + member), Incarnation(incarnation), RunId(run_id)};
}

inline Envelope heartbeat(std::uint64_t from, std::uint64_t to, std::uint64_t round) {
  return {MemberId(from), MemberId(to), raft::AppendRequest{.term = Term(2), .read_round = round}};
}

inline Envelope append(std::uint64_t from, std::uint64_t to, std::uint64_t index, std::size_t bytes) {
  raft::AppendRequest request{.term = Term(2), .previous_index = LogIndex(index - 1), .previous_term = Term(1)};
  request.entries.push_back({Term(2), LogIndex(index), raft::EntryType::normal,
                             Bytes::copy_of(std::string(bytes, static_cast<char>(index)))});
  return {MemberId(from), MemberId(to), std::move(request)};
}

struct Pair {
  explicit Pair(const NetworkFaults& faults = calm, std::uint64_t seed = 1, const Limits& limits = {})
      : network(world, Prng(seed, "network"), faults), one(world, network, identity(1), limits), limits_(limits) {
    one.listen(port_of(1));
    begin_two();
  }
  void begin_two(std::uint64_t incarnation = 1, std::uint64_t run_id = 0) {
    two = std::make_unique<Member>(world, network, identity(2, incarnation, run_id), limits_);
    two->listen(port_of(2));
    two->link.set_peers({peer(1, 101)});
  }
  void meet() {
    one.link.set_peers({peer(2, 102)});
    run(Duration::milliseconds(200));
    REQUIRE(one.events == std::vector<Event>{PeerConnected{MemberId(2)}});
    REQUIRE(two->events == std::vector<Event>{PeerConnected{MemberId(1)}});
  }
  void run(Duration duration) {
    struct Alarm final : port::Task {
      void run() override { is_over = true; }
      bool is_over = false;
    } alarm;
    world.after(duration, alarm);
    while (!alarm.is_over) REQUIRE(world.step());
  }

  World world;
  NetworkSim network;
  Member one;
  std::unique_ptr<Member> two;
  Limits limits_;
};
}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_PAIR_TEST_H_
