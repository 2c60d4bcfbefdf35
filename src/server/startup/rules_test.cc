#include "server/startup/rules.h"

#include <doctest/doctest.h>

#include <fstream>

#include "core/host/port/remedy.h"
#include "core/replica/stored/member_id.h"
#include "server/startup/bootstrap.h"
#include "tests/script/root.h"

namespace metastore::server::rules_test {
namespace {

std::string url(int number) { return "http://127.0.0.1:" + std::to_string(number); }

/// The process at the URL of m1, the first of three initial members. At first it is empty, and nothing answers.
struct Case {
  Case() {
    flags.member.config.name = "m1";
    flags.advertise_peer_urls = {url(1)};
    flags.initial_cluster = {{"m1", {url(1)}}, {"m2", {url(2)}}, {"m3", {url(3)}}};
    flags.cluster_token = "t";
  }

  MemberOptions::NewCluster initial() const { return new_cluster_of(flags); }
  DataId own_data() const { return DataId::with_token(7, token_of(flags)); }
  Case& rejoins() { return flags.member.config.replaces_members = true, *this; }
  Case& forced() { return flags.member.forces_new_cluster = true, *this; }
  Case& existing() { return flags.starts_new_cluster = false, *this; }
  Case& alone() { return flags.initial_cluster.resize(1), *this; }
  Case& listening_at(std::string host) { return flags.member.peer_addresses = {{std::move(host), 1}}, *this; }
  Case& exposed() { return alone().listening_at("0.0.0.0"); }
  Case& mistaken() { return flags.bootstrap_mistake = "no such name", *this; }
  Case& unresolved() {
    return flags.member.other_spelling = {"http://m1:1"}, answers.lacks_own_address = true, mistaken();
  }
  Case& after(int seconds) { return answers.listened = Duration::seconds(seconds), *this; }
  Case& promised(bool has_asked) { return directory.promise = {DataId(99), has_asked}, *this; }
  Case& holds(DirectoryState::Kind kind, const port::StorageError& fault = {}) {
    directory = {kind, fault, {initial().self, initial().cluster, own_data(), Incarnation(1)}};
    return *this;
  }
  Case& sound() { return holds(DirectoryState::Kind::sound); }
  Case& removed() { return holds(DirectoryState::Kind::removed); }
  Case& marked() { return holds(DirectoryState::Kind::second_cluster, marked_as_second_cluster()); }
  Case& damaged() { return holds(DirectoryState::Kind::damaged, port::damage_error("a bad sector")); }
  Case& without_log() { return damaged(), directory.owner = {{}, {}, own_data()}, *this; }
  Case& restored() { return sound(), directory.owner.data_id = DataId(5), *this; }
  /// m2 answers, and lists `listed` at `place`.
  Case& hears(MemberId listed, DataId data_id, ClusterId cluster = {}, TokenHash token = {}, int place = 1) {
    const net::Roster roster{{MemberId(22), cluster == ClusterId() ? initial().cluster : cluster, DataId(8)},
                             {{listed, {url(place)}, data_id}, {MemberId(22), {url(2)}}, {MemberId(33), {url(3)}}}};
    answers.rosters.push_back(roster);
    if (is_contradicted_by(flags, directory, {roster, token})) answers.is_contradicted = true;
    if (is_own(flags, directory, roster, token)) answers.own_clusters.insert(roster.from.cluster);
    return *this;
  }
  Case& hears_etcd(MemberId called, ClusterId cluster) {
    const net::Roster roster{{.cluster = cluster}, {{called, {}, DataId::under_etcd()}}};
    return answers.is_contradicted = is_contradicted_by(flags, directory, {roster}), *this;
  }
  Case& is_listed() { return hears(initial().self, own_data()); }
  Case& is_listed_anew() { return hears(initial().self, {}); }
  Case& is_listed_with_other_data() { return hears(initial().self, DataId(6)); }
  Case& is_not_listed() { return hears(MemberId(44), DataId(6), {}, {}, 4); }
  Case& is_listed_elsewhere() {
    hears(MemberId(11), DataId(6));
    answers.rosters.back().peers.push_back({initial().self, {url(4)}, own_data()});
    return *this;
  }
  /// The cluster began with m2 alone, and only m2 answers. It lists no peer.
  Case& hears_lone_member() {
    directory.owner.cluster = cluster_id({MemberId(22)});
    hears({}, {}, directory.owner.cluster);
    answers.rosters.back().peers = {{MemberId(22), {url(2)}}};
    return *this;
  }
  Case& is_told(RejoinVerdict verdict, MemberId member) {
    return answers.verdict = verdict, answers.verdict_for = member, *this;
  }
  Case& others_are_empty(DataId data_id) {
    for (const Member& member : initial().members)
      answers.waiting[member.name] = {member.id, initial().cluster, data_id};
    return *this;
  }

  Decision decision() const { return decide({flags, directory, answers}); }

  Configuration flags;
  DirectoryState directory;
  Answers answers;
};

struct Row {
  int rule = 0;  ///< In docs/reference/startup.md.
  Case situation;
  StartOutcome outcome = StartOutcome::run;
  std::string words = {};
};

std::vector<Row> rows() {
  using enum StartOutcome;
  const MemberId self = Case().initial().self;
  const MemberId next(11);
  const ClusterId other(9);
  const TokenHash token = token_of(Case().flags);
  const RejoinVerdict may_join = RejoinVerdict::join;
  const auto flag = [] { return Case().rejoins(); };
  return {
      {1, Case().sound(), run},
      {1, Case().sound().existing().mistaken().is_listed_with_other_data(), run},
      {1, Case().sound().unresolved(), run},
      {1, flag().sound().is_listed_with_other_data(), run},
      {1, flag().alone().restored().is_listed_with_other_data(), run},
      {2, Case().sound().forced().is_listed(), run},
      {2, Case().restored().forced().is_listed_with_other_data(), run},
      {2, flag().forced().holds(DirectoryState::Kind::outdated), run},
      {3, Case().sound().forced().is_listed_with_other_data(), refuse, "does not list this data directory"},
      {3, Case().sound().forced().hears(next, DataId(6)), refuse, "would expel member 16"},
      {3, Case().sound().forced().is_not_listed(), refuse, "stop all other members first"},
      {4, Case().forced(), refuse, "this one is empty"},
      {4, flag().forced().alone().existing(), refuse, "this one is empty"},
      {4, flag().forced().alone().is_listed(), refuse, "this one is empty"},
      {5, Case().damaged(), refuse, "--salvage"},
      {5, Case().holds(DirectoryState::Kind::outdated, port::outdated_error()), refuse, "older copy"},
      {6, Case().mistaken(), refuse, "no such name"},
      {6, flag().damaged().mistaken(), refuse, "a bad sector, and --auto-rejoin needs the flags of a first start"},
      {6, Case().unresolved(), wait, "the addresses of http://127.0.0.1:1 and http://m1:1"},
      {6, flag().damaged().unresolved(), wait, "the addresses of"},
      {6, flag().removed().unresolved().is_not_listed(), wait, "the addresses of"},
      {7, Case(), bootstrap},
      {7, Case().alone().forced(), bootstrap},
      {7, Case().is_listed_anew(), bootstrap},
      {7, Case().hears(next, DataId(6), other), bootstrap},
      {8, Case().existing().hears(next, {}, other), join},
      {9, Case().is_listed(), refuse, "has run before, on another data directory"},
      {9, Case().existing().is_listed(), refuse, "has run before, on another data directory"},
      {9, Case().is_not_listed(), refuse, "was removed from this cluster for good"},
      {9, Case().hears(self, {}, other), refuse, "another --initial-cluster-token"},
      {9, Case().existing().is_not_listed(), refuse, "no member with the peer URLs http://127.0.0.1:1"},
      {9, Case().existing(), refuse, "no member of --initial-cluster answers at http://127.0.0.1:2"},
      {9, Case().existing().alone(), refuse, "--initial-cluster names no other member"},
      {10, flag().alone().sound(), wait, "calls"},
      {10, flag().alone().sound().after(2), run},
      {10, flag().alone().sound().is_listed(), run},
      {11, flag().removed(), wait, "answers"},
      {11, flag().removed().after(2), run},
      {11, flag().removed().is_not_listed().is_listed().after(2), run},
      {11, flag().removed().mistaken(), run},
      {11, flag().removed().unresolved().after(2), run},
      {11, flag().removed().hears_lone_member().after(2), run},
      {12, flag().without_log().is_listed_elsewhere(), wait, "its own volume"},
      {12, flag().damaged().is_listed_elsewhere(), wait, "its own volume"},
      {13, flag().hears(next, {}).promised(true).is_told(may_join, next), join},
      {13, flag().damaged().hears(next, DataId(99)).promised(true).is_told(may_join, next), join},
      {14, flag().is_listed(), ask, "a call from the members"},
      {14, flag().alone().is_listed().after(9), ask},
      {14, flag().removed().is_listed_with_other_data(), ask},
      {14, flag().damaged().is_listed_anew().is_told(may_join, self), ask},
      {14, flag().hears(next, DataId(6), other, token), ask},
      {14, flag().is_listed().is_told(RejoinVerdict::unstarted_member, self), ask, "'etcdctl member remove 16'"},
      {14, flag().is_listed().is_told(RejoinVerdict::no_leader, self), ask, "the other voters must be a majority"},
      {14, flag().is_listed_anew().is_told(RejoinVerdict::no_leader, self), ask, "once without --auto-rejoin"},
      {14, flag().without_log().is_listed(), ask},
      {15, flag().is_not_listed(), wait, "'member add'"},
      {15, flag().removed().is_not_listed().after(9), wait, "by mistake, stop that member instead"},
      {16, flag().alone().hears(next, DataId(6), other).after(9), wait, "another --initial-cluster-token"},
      {16, flag().damaged().hears(next, {}, other, token).after(99), wait, "a member of this directory's cluster"},
      {17, flag().alone().damaged().after(2), refuse, "--salvage"},
      {17, flag().damaged().after(20), refuse, "no other member answers"},
      {18, flag().alone().promised(false).after(2), bootstrap},
      {18, flag().others_are_empty(DataId(6)).promised(false).after(2), bootstrap},
      {19, flag().alone().promised(false), wait},
      {19, flag().others_are_empty({}).promised(false).after(2), wait, "to reach all other initial members: m2,m3"},
      {19, flag().after(99), wait, "as empty with the same flags: m2,m3"},
      {19, flag().others_are_empty(DataId(6)).promised(true).after(2), wait, "delete the file 'rejoining'"},
      {19, flag().existing().after(99), wait, "a member with data"},
      {19, flag().damaged().after(2), wait, "a member with data"},
  };
}

/// The first member of a grown cluster has lost its data.
std::vector<Row> second_cluster_rows() {
  using enum StartOutcome;
  const MemberId self = Case().initial().self;
  const MemberId next(11);
  const ClusterId other(9);
  const TokenHash token = token_of(Case().flags);
  const auto flag = [] { return Case().rejoins(); };
  return {
      {1, Case().exposed().sound(), run},
      {5, Case().alone().marked(), refuse, "stop those other members, and delete the file member/second_cluster"},
      {5, Case().marked().existing(), refuse, "member/second_cluster"},
      {5, flag().alone().marked().forced(), refuse, "member/second_cluster"},
      {6, Case().exposed().mistaken(), refuse, "no such name"},
      {7, Case().alone().listening_at("localhost"), bootstrap},
      {7, Case().listening_at("0.0.0.0"), bootstrap},
      {7, Case().promised(true), bootstrap},
      {7, Case().exposed().after(1), wait},
      {7, Case().exposed().forced(), wait},
      {7, Case().exposed().after(2), bootstrap},
      {7, Case().exposed().hears(next, DataId(6), other).after(2), bootstrap},
      {7, Case().exposed().is_not_listed().after(2), bootstrap},
      {7, Case().exposed().hears_etcd(next, other).after(2), bootstrap},
      {9, Case().exposed().is_listed(), refuse, "stop those members, and delete the file 'rejoining'"},
      {9, Case().exposed().is_listed_anew(), refuse, "a second cluster"},
      {9, Case().exposed().forced().is_listed(), refuse, "a second cluster"},
      {9, Case().exposed().hears(next, DataId(6)), refuse, "a second cluster"},
      {9, Case().exposed().hears(self, DataId(6), {}, {}, 4), refuse, "a second cluster"},
      {9, Case().exposed().hears(next, DataId(6), other, token), refuse, "a second cluster"},
      {9, Case().exposed().hears(next, Case().own_data(), other), refuse, "a second cluster"},
      {9, Case().exposed().hears_etcd(self, other), refuse, "a second cluster"},
      {9, Case().exposed().hears_etcd(next, Case().alone().initial().cluster), refuse, "a second cluster"},
      {9, Case().alone().promised(true), refuse, "a second cluster"},
      {14, flag().alone().marked().is_listed_with_other_data(), ask},
      {14, flag().alone().marked().hears(next, DataId(6), other, token), ask},
      {17, flag().alone().marked().after(2), refuse, "member/second_cluster"},
      {19, flag().alone().hears_etcd(self, other).promised(false).after(2), wait, "which run etcd"},
  };
}

TEST_CASE("each rule of a start has its outcome") {
  std::vector<Row> all = rows();
  for (Row& row : second_cluster_rows()) all.push_back(std::move(row));
  for (const Row& row : all) {
    const Decision decision = row.situation.decision();
    INFO("rule ", row.rule, ", case ", &row - all.data(), ": ", decision.why);
    CHECK(decision.outcome == row.outcome);
    CHECK(decision.why.contains(row.words));
  }
}

TEST_CASE("the table of the manual has the same rules and outcomes") {
  constexpr const char* outcomes[] = {"run", "bootstrap", "join", "wait", "ask", "refuse"};
  std::map<int, std::string> documented;
  std::ifstream page(script::from_root("docs/reference/startup.md"));
  for (std::string line; std::getline(page, line);) {
    if (line.size() > 2 && line[0] == '|' && line[2] >= '1' && line[2] <= '9')
      documented[std::stoi(line.substr(2))] = line.substr(line.rfind(" | "));
  }
  std::set<int> tested;
  for (const Row& row : rows()) {
    CAPTURE(row.rule);
    tested.insert(row.rule);
    CHECK(documented[row.rule].contains(outcomes[static_cast<int>(row.situation.decision().outcome)]));
  }
  CHECK(tested.size() == documented.size());
}

TEST_CASE("a dropped password refuses each initial member of a new cluster, and no other start") {
  const auto is_refused = [](Case one) {
    one.flags.new_cluster_mistake = "no password";
    return one.decision().why == "no password";
  };
  CHECK(is_refused(Case()));
  CHECK(is_refused(Case().rejoins().others_are_empty(DataId(6)).promised(false).after(2)));
  Case second = Case().rejoins();
  second.flags.member.config.name = "m2";
  second.flags.advertise_peer_urls = {url(2)};
  CHECK(is_refused(second.others_are_empty({})));
  for (const Case& one : {Case().sound(), Case().existing().hears(MemberId(11), {}), Case().rejoins().is_listed(),
                          Case().rejoins().after(99)})
    CHECK_FALSE(is_refused(one));
}

TEST_CASE("only a member list with another directory at its URL keeps a lone member from booting") {
  CHECK(Case().rejoins().alone().sound().is_listed_with_other_data().decision().is_contradicted);
  const TokenHash token = token_of(Case().flags);
  CHECK(Case().rejoins().alone().sound().hears(MemberId(11), {}, ClusterId(9), token).decision().is_contradicted);
  CHECK_FALSE(Case().rejoins().alone().sound().is_listed().decision().is_contradicted);
  CHECK_FALSE(Case().rejoins().alone().sound().after(2).decision().is_contradicted);
}

TEST_CASE("without --auto-rejoin, a first start listens only if a peer URL is beyond loopback") {
  const auto listens_with = [](const std::string& advertised) {
    Case one = Case().alone().listening_at("127.0.0.1");
    one.flags.advertise_peer_urls = {advertised};
    return listens(one.flags, one.directory);
  };
  for (const char* local : {"http://localhost:1", "https://127.3.2.1:1", "http://[::1]:1", "unix://peer:1"})
    CHECK_FALSE(listens_with(local));
  for (const char* remote : {"http://m1:1", "https://192.0.2.1:1"}) CHECK(listens_with(remote));
}

TEST_CASE("a joining member takes its id, the cluster's id and its peers from a member's answer") {
  const Decision decision = Case().existing().hears(MemberId(11), {}, ClusterId(9)).decision();
  CHECK(decision.new_cluster->self == MemberId(11));
  CHECK(decision.new_cluster->cluster == ClusterId(9));
  CHECK(decision.new_cluster->members.empty());
  CHECK(decision.roster->peers.size() == 3);
}

TEST_CASE("a joining member asks until the cluster knows it, others ask once") {
  const auto inquiry = [](const Case& one) { return inquiry_of(one.flags, one.directory); };
  CHECK(inquiry(Case().existing())->wanted == std::vector{url(1)});
  CHECK(inquiry(Case().existing())->asks_again);
  CHECK(inquiry(Case())->urls == std::vector{url(2), url(3)});
  CHECK(inquiry(Case())->cluster == Case().initial().cluster);
  CHECK_FALSE(inquiry(Case())->asks_again);
  CHECK_FALSE(inquiry(Case().existing().sound())->asks_again);
  CHECK_FALSE(inquiry(Case().alone()).has_value());
}

TEST_CASE("a member with data ignores the bootstrap flags, and logs a difference") {
  Configuration flags = Case().flags;
  flags.has_bootstrap_flags = true;
  const MemberOptions::NewCluster initial = new_cluster_of(flags);
  Members members;
  members.restore({.id = initial.self, .name = "m1", .peer_urls = {url(1)}});
  const auto difference = [&] {
    const auto line = ignored_flags(flags, initial.self, initial.cluster, members, nullptr);
    return line ? get_as<std::string>(line->fields.at(0).value) : "";
  };
  CHECK(difference().empty());
  flags.cluster_token = "other";
  CHECK(difference().contains("not those that this cluster began with"));
  flags.starts_new_cluster = false;
  CHECK(difference().empty());
  flags.advertise_peer_urls = {url(2)};
  CHECK(difference().contains("call this one at " + url(1) + ", not at " + url(2)));
  flags.bootstrap_mistake = "no such name";
  CHECK(difference() == "no such name");
  flags.has_bootstrap_flags = false;
  CHECK(difference().empty());
}

}  // namespace
}  // namespace metastore::server::rules_test
