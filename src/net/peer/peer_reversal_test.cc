#include "net/peer/peer_reversal.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "core/mvcc/hash.h"
#include "net/peer/peer_pair_test.h"

namespace metastore::net::peer_reversal_test {
namespace {

constexpr std::string_view rejected = "rejected connection on peer endpoint";

PeerFlags true_flags() { return {"two", peer(2).urls}; }

/// Member 1 knows member 2, which does not run.
struct Reversing : Pair {
  explicit Reversing(const NetworkFaults& faults = calm, std::uint64_t seed = 1) : Pair(faults, seed) {
    two.reset();
    Peer registered = peer(2, 102);
    registered.name = "two";
    one.link.set_peers({registered});
  }
  /// A run of member 2 that does not listen.
  std::unique_ptr<Member> begin_run(std::uint64_t run_id, PeerFlags flags = true_flags()) {
    auto member = std::make_unique<Member>(world, network, identity(2, 1, run_id), Limits(), std::move(flags));
    member->link.set_peers({peer(1, 101)});
    run(Duration::seconds(2));
    return member;
  }
  bool reaches(Member& member) {
    member.messages.clear();
    one.link.send({heartbeat(1, 2, 1), append(1, 2, 1, 300'000)});
    run(Duration::seconds(1));
    return member.messages.size() == 2;
  }
};

std::ptrdiff_t lines_with(const Member& member, std::string_view words) {
  return std::ranges::count_if(member.lines, [words](const LogLine& line) { return line.message.starts_with(words); });
}

TEST_CASE("a member that cannot be dialed gets small and large messages, and both sides warn once") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Reversing pair(chopping, seed);
    const auto two = pair.begin_run(5);
    pair.run(Duration::seconds(20));
    CHECK(pair.reaches(*two));
    CHECK(pair.one.events == std::vector<Event>{PeerUnreachable{MemberId(2)}, PeerConnected{MemberId(2)}});
    CHECK(lines_with(pair.one, "cannot dial a peer") == 1);
    CHECK(lines_with(*two, "a peer cannot dial this member") == 1);
  }
}

TEST_CASE("a member whose address another member has taken is reached too") {
  Reversing pair;
  Member other(pair.world, pair.network, identity(3));
  other.listen(port_of(2));
  const auto two = pair.begin_run(5);
  pair.run(Duration::seconds(10));
  CHECK(pair.reaches(*two));
  CHECK(lines_with(pair.one, "cannot dial a peer") == 1);
}

TEST_CASE("a member that can be dialed reverses no connection after a restart") {
  Pair pair;
  pair.meet();
  pair.two.reset();
  pair.run(Duration::seconds(5));
  pair.begin_two(2);
  pair.run(Duration::seconds(5));
  CHECK(lines_with(*pair.two, "a peer cannot dial this member") == 0);
}

TEST_CASE("a caller with another name or other peer URLs gets no messages, and both sides say why") {
  for (const PeerFlags& flags : {PeerFlags{"three", peer(2).urls}, PeerFlags{"two", peer(3).urls}}) {
    Reversing pair;
    const auto copy = pair.begin_run(5, flags);
    pair.run(Duration::seconds(10));
    CHECK(!pair.reaches(*copy));
    CHECK(copy->messages.empty());
    REQUIRE(pair.one.reasons(rejected).size() == 1);
    CHECK(pair.one.reasons(rejected)[0].contains(flags.name == "two" ? "peer-urls" : "--name"));
    CHECK(copy->reasons(rejected) == pair.one.reasons(rejected));
  }
}

TEST_CASE("a member with an encrypted URL gets no messages without TLS") {
  const Peer registered{MemberId(2), {"https://127.0.0.1:1"}};
  const Reversal reversal{.urls_hash = mvcc::hash_of("https://127.0.0.1:1")};
  CHECK(!judge_reversal(reversal, registered, {}, true).has_value());
  CHECK(judge_reversal(reversal, registered, {}, false).has_value());
}

TEST_CASE("a second run with the same flags gets no messages, not even after the first one has ended") {
  Reversing pair;
  auto first = pair.begin_run(5);
  const auto second = pair.begin_run(7);
  CHECK(pair.reaches(*first));
  first.reset();
  pair.run(Duration::seconds(10));
  CHECK(!pair.reaches(*second));
  CHECK(second->messages.empty());
}

TEST_CASE("the run that answers at the member's URL replaces the one on a reversed connection") {
  Reversing pair;
  const auto reversed = pair.begin_run(5);
  REQUIRE(pair.reaches(*reversed));
  const auto dialed = pair.begin_run(7);
  dialed->listen(port_of(2));
  pair.run(Duration::seconds(10));
  reversed->messages.clear();
  CHECK(pair.reaches(*dialed));
  CHECK(reversed->messages.empty());
}

}  // namespace
}  // namespace metastore::net::peer_reversal_test
