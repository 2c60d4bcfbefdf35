// Bounds on the instructions and turns of the main paths, and on how they grow with what clients can pile up. The
// bounds on instructions leave about a third for other compilers. If a change exceeds a bound, find the reason instead
// of raising the bound: count_instructions can keep a profile of each measurement.
#include <doctest/doctest.h>

#include "tests/guards/counted_cluster.h"

namespace metastore::guards {
namespace {

using bench::bytes_field;
using bench::number_field;
using Message = std::function<std::string(int number)>;

constexpr std::string_view put_path = "/etcdserverpb.KV/Put";
constexpr int burst = 50;

std::string name_of(int number) { return "/k/" + std::to_string(1'000'000 + number); }
std::string named(int number) { return bytes_field(1, name_of(number)); }
std::string put_of(int key, std::size_t bytes) { return named(key) + bytes_field(2, std::string(bytes, 'v')); }
std::string lease_of(int number) { return number_field(1, 3'600) + number_field(2, number + 1); }

/// A cluster with a client.
struct Scene {
  explicit Scene(std::uint64_t members = 1, const Limits& limits = {}, const std::vector<mvcc::QuotaRule>& quotas = {})
      : cluster(members, limits, quotas) {
    cluster.settle();
  }

  void in_bursts(int count, const std::function<void(int)>& act) {
    for (int number = 0; number < count; ++number) {
      act(number);
      if ((number + 1) % burst == 0 || number + 1 == count) cluster.settle();
    }
  }
  void call(const std::string& method, int count, const Message& message) {
    const std::size_t before = client.answers;
    const std::string path = "/etcdserverpb." + method;
    in_bursts(count, [&](int number) { client.http2.call(path, message(number)); });
    REQUIRE(client.answers == before + count);
  }
  void call(const std::string& method, const std::string& message) {
    call(method, 1, [&](int) { return message; });
  }
  static std::size_t open_watch(Client& of) {
    return of.http2.open("/etcdserverpb.Watch/Watch", [](BytesView) {});
  }
  /// On one new stream.
  static void watch(Client& of, int watchers, const std::string& request) {
    const std::size_t stream = open_watch(of);
    for (int i = 0; i < watchers; ++i) of.http2.send(stream, bytes_field(1, request));
  }
  void leave() {
    client.is_leaving = true;
    cluster.settle();
  }
  ReplicaMetrics metrics() const { return cluster.leader().metrics(); }

  CountedCluster cluster;
  Client& client = cluster.connect();
};

void check_cost(const std::string& unit, int units, double instructions_max, const std::function<void()>& work) {
  const double instructions = instructions_of(work) / units;
  MESSAGE(instructions, " instructions for ", unit);
  CHECK(instructions <= instructions_max);
}

TEST_CASE("a thousand watchers keep up with a writer that has 16 puts in flight") {
  constexpr int puts = 128;
  Scene scene;
  for (int i = 0; i < 10; ++i) Scene::watch(scene.cluster.connect(), 100, named(0));
  scene.cluster.settle();
  std::uint64_t slow_watchers = 0;
  check_cost("an event at one watcher", puts * 1'000, 420, [&] {
    std::size_t sent = 0;
    do {
      for (; sent < puts && sent < scene.client.answers + 16; ++sent) scene.client.http2.call(put_path, put_of(0, 256));
      slow_watchers += scene.metrics().slow_watchers;
    } while (scene.cluster.turn());
  });
  CHECK(scene.metrics().events_sent == puts * 1'000);
  CHECK(slow_watchers == 0);
}

TEST_CASE("a response for each revision costs little, also if no two streams can share it") {
  Scene scene;
  for (int id = 1; id <= 100; ++id) Scene::watch(scene.client, 1, named(0) + number_field(7, id));
  scene.cluster.settle();
  check_cost("a response", 256 * 100, 1'500, [&] { scene.call("KV/Put", 256, [](int) { return put_of(0, 256); }); });
  CHECK(scene.metrics().events_sent == 256 * 100);
}

TEST_CASE("a catch-up costs little for each event, although most watchers wait for the credit of their stream") {
  Scene scene;
  scene.call("KV/Put", 500, [](int) { return put_of(0, 256); });
  check_cost("an event at one watcher", 500 * 200, 1'900, [&] {
    Scene::watch(scene.client, 200, named(0) + number_field(3, 1));
    scene.cluster.settle();
  });
  CHECK(scene.metrics().events_sent == 500 * 200);
}

TEST_CASE("a list from disk fetches each value once, in few turns") {
  Scene scene(1, {.value_cache_bytes = 0});
  scene.call("KV/Put", 250, [](int key) { return put_of(key, 12'000); });
  scene.cluster.wait(Duration::seconds(2));
  REQUIRE(scene.metrics().cached_bytes == 0);
  const std::uint64_t turns = scene.cluster.loop.turns;
  // Without AVX2, the hash takes twice as many instructions.
  check_cost("a value of 12 KB", 250, 24'000, [&] { scene.call("KV/Range", named(0) + bytes_field(2, "/l")); });
  CHECK(scene.metrics().fetched_bytes == scene.metrics().missing_bytes);
  CHECK(scene.cluster.loop.turns - turns <= 18);
}

/// Reads three megabytes from disk, as a list and as past events. The bounds are for one megabyte.
void check_loop_over_tls(int values, double list_max, double events_max) {
  constexpr int megabytes = 3;
  Scene scene(1, {.value_cache_bytes = 0});
  scene.call("KV/Put", values, [&](int key) { return put_of(key, megabytes * 1'000'000 / values); });
  Client& client = scene.cluster.connect_with_tls();
  scene.cluster.wait(Duration::seconds(2));
  scene.cluster.counts_only_loop = true;
  const std::string range = named(0) + bytes_field(2, "/l");
  check_cost("a megabyte of a list", megabytes, list_max, [&] {
    client.http2.call("/etcdserverpb.KV/Range", range);
    scene.cluster.settle();
  });
  CHECK(client.answers == 1);
  CHECK(scene.metrics().fetched_bytes > megabytes * 1'000'000);
  check_cost("a megabyte of events", megabytes, events_max, [&] {
    Scene::watch(client, 1, range + number_field(3, 1));
    scene.cluster.settle();
  });
  CHECK(scene.metrics().events_sent == values);
}

TEST_CASE("values of 12 KB over TLS cost the loop little") { check_loop_over_tls(250, 900'000, 1'200'000); }

// With so few values, one copy of them exceeds the bounds.
TEST_CASE("the loop neither copies nor encrypts large values over TLS") { check_loop_over_tls(6, 170'000, 190'000); }

TEST_CASE("a lone transaction costs three members few instructions, messages and turns") {
  constexpr int count = 50;
  Scene scene(3);
  const std::uint64_t turns = scene.cluster.loop.turns;
  scene.cluster.peer_messages = 0;
  check_cost("a transaction", count, 200'000, [&] {
    for (int key = 0; key < count; ++key) {
      const std::string is_new = number_field(2, 2) + bytes_field(3, name_of(key)) + number_field(6, 0);
      scene.call("KV/Txn", bytes_field(1, is_new) + bytes_field(2, bytes_field(2, put_of(key, 600))) +
                               bytes_field(3, bytes_field(1, named(key))));
    }
  });
  CHECK(scene.metrics().keys == count);
  CHECK(scene.cluster.peer_messages <= 6 * count);
  CHECK(scene.cluster.loop.turns - turns <= 6 * count);
}

TEST_CASE("prefix quotas add at most a tenth to a put, also with 10,000 nearly full children") {
  constexpr int puts = 500;
  const auto put_below = [](int child, const char* name, std::size_t bytes) {
    return bytes_field(1, name_of(child) + name) + bytes_field(2, std::string(bytes, 'v'));
  };
  const auto costs_with = [&](const std::vector<mvcc::QuotaRule>& quotas) {
    Scene scene(1, {}, quotas);
    scene.call("KV/Txn", 100, [&](int number) {
      std::string txn;
      for (int i = 0; i < 100; ++i) txn += bytes_field(2, bytes_field(2, put_below(number * 100 + i, "/a", 1)));
      return txn;
    });
    // The first round fills its children, and the second one updates their keys.
    std::vector<double> costs;
    for (const std::size_t bytes : {256, 257}) {
      const Message put = [&](int number) { return put_below(number * 20, "/b", bytes); };
      costs.push_back(instructions_of([&] { scene.call("KV/Put", puts, put); }) / puts);
    }
    REQUIRE(scene.metrics().keys == 10'000 + puts);
    return costs;
  };
  const std::vector<double> without = costs_with({});
  const std::vector<double> with =
      costs_with({{"/k/", true, true, 2}, {"/k/", true, false, 1'000}, {"/jobs/", false, true, 9}});
  for (std::size_t i = 0; i < with.size(); ++i) {
    MESSAGE(with[i], " instructions for a put with quotas, ", without[i], " without");
    CHECK(with[i] <= without[i] * 1.1);
  }
}

using Phase = std::function<void(Scene&, int count)>;

/// Runs the phases for `few` items, and for ten times as many. Each is judged alone, so that a costly phase cannot hide
/// the growth of a cheap one.
void check_growth(int few, const std::vector<Phase>& phases, double growth_max = 15) {
  Scene small;
  Scene large;
  for (const Phase& phase : phases) {
    const double of_few = instructions_of([&] { phase(small, few); });
    const double growth = instructions_of([&] { phase(large, 10 * few); }) / of_few;
    MESSAGE((of_few / few), " instructions for an item; ten times as many cost ", growth, " times as much");
    CHECK(growth <= growth_max);
  }
}

/// The same work must cost about the same beside ten times as many items that it does not touch. The work gets their
/// number.
void check_flat(int few, const Phase& pile_up, const std::vector<Phase>& works) {
  Scene small;
  Scene large;
  pile_up(small, few);
  pile_up(large, 10 * few);
  for (const Phase& work : works) {
    const double beside_few = instructions_of([&] { work(small, few); });
    const double growth = instructions_of([&] { work(large, 10 * few); }) / beside_few;
    MESSAGE(beside_few, " instructions; beside ten times as many items, ", growth, " times as much");
    CHECK(growth <= 1.2);
  }
}

/// One call at a time, so that a cost of each turn counts in full.
Phase lone_calls(const std::string& method, const std::string& message) {
  return [=](Scene& scene, int) {
    for (int i = 0; i < 20; ++i) scene.call(method, message);
  };
}

Phase calls(const std::string& method, const Message& message) {
  return [=](Scene& scene, int count) { scene.call(method, count, message); };
}

void leave(Scene& scene, int) {
  scene.leave();
  REQUIRE(scene.metrics().watchers == 0);
}

/// The newer half is canceled, and the older half leaves with its connection.
void check_watchers(int few, const Message& request) {
  const auto create = [&](Scene& scene, int count) {
    const std::size_t stream = Scene::open_watch(scene.client);
    scene.in_bursts(count, [&](int id) { scene.client.http2.send(stream, bytes_field(1, request(id))); });
    REQUIRE(scene.metrics().watchers == count);
  };
  const auto cancel = [](Scene& scene, int count) {
    scene.in_bursts(count / 2,
                    [&](int i) { scene.client.http2.send(0, bytes_field(2, number_field(1, count - 1 - i))); });
    REQUIRE(scene.metrics().watchers == count / 2);
  };
  check_growth(few, {create, cancel, leave});
}

TEST_CASE("growth: watchers of one key") {
  check_watchers(400, [](int) { return named(0); });
}

TEST_CASE("growth: watchers of many keys") { check_watchers(200, named); }

TEST_CASE("growth: watchers of many ranges") {
  check_watchers(200, [](int key) { return named(key) + bytes_field(2, name_of(key + 5)); });
}

TEST_CASE("growth: streams") {
  const auto open = [](Scene& scene, int count) {
    scene.in_bursts(count, [&](int key) { Scene::watch(scene.client, 1, named(key)); });
    REQUIRE(scene.metrics().watch_streams == count);
  };
  check_growth(100, {open, leave});
}

TEST_CASE("growth: connections") {
  std::map<int, std::vector<Client*>> clients;
  const auto open = [&](Scene& scene, int count) {
    scene.in_bursts(
        count, [&](int key) { Scene::watch(*clients[count].emplace_back(&scene.cluster.connect()), 1, named(key)); });
    REQUIRE(scene.metrics().watchers == count);
  };
  const auto close = [&](Scene& scene, int count) {
    scene.in_bursts(count, [&](int number) { clients[count][number]->is_leaving = true; });
    REQUIRE(scene.metrics().watchers == 0);
  };
  check_growth(100, {open, close});
}

TEST_CASE("growth: leases") {
  const auto revoke = [](Scene& scene, int count) {
    scene.call("Lease/LeaseRevoke", count / 2, [](int number) { return number_field(1, 2 * number + 1); });
  };
  const auto expire = [](Scene& scene, int count) {
    for (int i = 0; i < 3; ++i) scene.cluster.wait(Duration::seconds(3'600));
    REQUIRE(scene.metrics().leases.revoked == count);
  };
  check_growth(100, {calls("Lease/LeaseGrant", lease_of), revoke, expire});
}

TEST_CASE("a long history costs little for a read of the past, a new watcher or a write") {
  const auto watch_from = [](int before_end) {
    return [=](Scene& scene, int count) {
      const std::uint64_t sent = scene.metrics().events_sent;
      for (int i = 0; i < 20; ++i) {
        Scene::watch(scene.client, 1, named(0) + number_field(3, count + 2 - before_end));
        scene.cluster.settle();
      }
      REQUIRE(scene.metrics().events_sent == sent + 20 * before_end);
    };
  };
  check_flat(
      400, calls("KV/Put", [](int) { return put_of(0, 8); }),
      {lone_calls("KV/Range", named(0) + number_field(4, 2)), watch_from(3), lone_calls("KV/Put", put_of(0, 8))});
}

TEST_CASE("idle watchers, leases and connections cost another call little") {
  const std::vector<Phase> works = {lone_calls("KV/Put", put_of(-1, 8)), lone_calls("KV/Range", named(-1))};
  const auto watch = [](Scene& scene, int count) {
    const std::size_t stream = Scene::open_watch(scene.client);
    scene.in_bursts(count, [&](int key) {
      const std::string end = key % 2 == 0 ? "" : bytes_field(2, name_of(key + 5));
      scene.client.http2.send(stream, bytes_field(1, named(key) + end));
    });
    REQUIRE(scene.metrics().watchers == count);
  };
  const auto connect = [](Scene& scene, int count) {
    scene.in_bursts(count, [&](int key) { Scene::watch(scene.cluster.connect(), 1, named(key)); });
    REQUIRE(scene.metrics().watch_streams == count);
  };
  check_flat(200, watch, works);
  check_flat(200, calls("Lease/LeaseGrant", lease_of), works);
  check_flat(100, connect, works);
}

TEST_CASE("growth: keys of a lease") {
  const auto attach = [](Scene& scene, int count) {
    scene.call("Lease/LeaseGrant", lease_of(0));
    scene.call("KV/Put", count, [](int key) { return named(key) + number_field(3, 1); });
  };
  const auto detach = [](Scene& scene, int count) { scene.call("KV/DeleteRange", count / 2, named); };
  const auto revoke = [](Scene& scene, int) {
    scene.call("Lease/LeaseRevoke", number_field(1, 1));
    REQUIRE(scene.metrics().keys == 0);
  };
  check_growth(100, {attach, detach, revoke});
}

/// `lock_of` names the lock of each contender.
void check_locks(int few, const Message& lock_of, double growth_max) {
  const auto lock = [&](Scene& scene, int count) {
    scene.in_bursts(count, [&](int number) {
      scene.client.http2.call("/v3lockpb.Lock/Lock", lock_of(number) + number_field(2, number + 1));
    });
    REQUIRE(scene.metrics().watch_streams >= count / 2);
  };
  check_growth(few, {calls("Lease/LeaseGrant", lease_of), lock, leave}, growth_max);
}

TEST_CASE("growth: waiters for many locks") {
  check_locks(50, [](int number) { return named(number / 2); }, 15);
}

// This grows faster than all others: each waiter reads the keys of all contenders (docs/reference/limitations.md).
TEST_CASE("growth: waiters for one lock") {
  check_locks(20, [](int) { return named(0); }, 30);
}

std::string user_of(int number) { return named(number) + bytes_field(2, "password"); }

TEST_CASE("growth: users, roles and tokens") {
  const auto log_in = [](Scene& scene, int count) {
    const std::string root = bytes_field(1, "root") + bytes_field(2, "root");
    scene.call("Auth/UserAdd", root);
    scene.call("Auth/UserGrantRole", root);
    scene.call("Auth/AuthEnable", "");
    scene.call("Auth/Authenticate", count, user_of);
  };
  const auto grant = [](int number) { return named(number) + bytes_field(2, name_of(number)); };
  check_growth(100, {calls("Auth/UserAdd", user_of), calls("Auth/RoleAdd", named), calls("Auth/UserGrantRole", grant),
                     log_in, calls("Auth/RoleDelete", named), calls("Auth/UserDelete", named)});
}

TEST_CASE("growth: alarms") {
  const auto alarms = [](int action) {
    return calls("Maintenance/Alarm", [=](int member) {
      return number_field(1, action) + number_field(2, member + 2) + number_field(3, 1);
    });
  };
  check_growth(100, {alarms(1), alarms(2)});
}

}  // namespace
}  // namespace metastore::guards
