#include "core/replica/stored/members.h"

#include <doctest/doctest.h>

#include "core/proto/raft.pb.h"
#include "core/replica/stored/command_level.h"
#include "core/replica/stored/conf_change.h"

namespace metastore::members_test {
namespace {

Member founder(std::uint64_t id, std::string name) {
  return {.id = MemberId(id), .name = std::move(name), .peer_urls = {"http://127.0.0.1:2380"}};
}

raft::Entry change(raftpb::ConfChangeType type, std::uint64_t id, const std::string& context) {
  raftpb::ConfChange message;
  message.set_type(type);
  message.set_node_id(id);
  message.set_context(context);
  return {Term(2), LogIndex(9), raft::EntryType::conf_change, Bytes::copy_of(message.SerializeAsString())};
}

TEST_CASE("the log of a new cluster begins with one configuration change per member, sorted by id") {
  const auto entries = bootstrap_entries({founder(7, "seven"), founder(3, "three")});
  REQUIRE(entries.size() == 2);
  CHECK(entries[0].index == LogIndex(1));
  CHECK(entries[1].index == LogIndex(2));
  CHECK(entries[1].term == Term(1));

  Members members;
  for (const raft::Entry& entry : entries) members.apply_conf_change(entry);
  REQUIRE(members.all().size() == 2);
  CHECK(members.all().begin()->second == founder(3, "three"));
  CHECK(*members.find(MemberId(7)) == founder(7, "seven"));
}

TEST_CASE("a member knows the commands of the previous release, and newer ones only if it has said so") {
  for (const std::string& version : {std::string(), std::string("3.0.0+commands.3"), std::string("3.7.1+commands.7")}) {
    CHECK(knows({.version = version}, CommandLevel::previous_release));
    CHECK(!knows({.version = version}, CommandLevel::newest));
  }
  CHECK(published_version().ends_with("+commands.8"));
  CHECK(knows({.version = published_version()}, CommandLevel::newest));
}

TEST_CASE("ids above 2^53 survive encoding as JSON") {
  const std::uint64_t large = 0x8e9e05c52164694d;
  raftpb::ConfChange message;
  const auto entry = bootstrap_entries({founder(large, "large")})[0];
  REQUIRE(message.ParseFromArray(entry.data.data(), static_cast<int>(entry.data.size())));
  CHECK(message.node_id() == large);
  CHECK(message.context().contains("10276657743932975437"));
}

TEST_CASE("the table applies etcd's changes: add as learner, update, remove") {
  Members members;
  members.apply_conf_change(
      change(raftpb::ConfChangeAddLearnerNode, 4, R"({"id":4,"peerURLs":["http://a:1"],"isLearner":true})"));
  REQUIRE(members.find(MemberId(4)) != nullptr);
  CHECK(members.find(MemberId(4))->is_learner);
  CHECK(members.find(MemberId(4))->name.empty());

  members.publish({MemberId(4), "four", {"http://a:2"}, DataId(77), "3.7.1"});
  members.apply_conf_change(change(raftpb::ConfChangeUpdateNode, 4, R"({"id":4,"peerURLs":["http://b:1"]})"));
  CHECK(members.find(MemberId(4))->peer_urls == std::vector<std::string>{"http://b:1"});
  CHECK(members.find(MemberId(4))->name == "four");
  CHECK(members.find(MemberId(4))->version == "3.7.1");
  CHECK(members.find(MemberId(4))->is_learner);

  members.apply_conf_change(change(raftpb::ConfChangeRemoveNode, 4, ""));
  CHECK(members.find(MemberId(4)) == nullptr);
  members.publish({MemberId(4), "ghost", {}});
  CHECK(members.all().empty());
}

TEST_CASE("a replacement ends with the successor's role, with its removal, or with a forced change") {
  using enum MembershipChange::Kind;
  const Member voter{.id = MemberId(9), .name = "two", .peer_urls = {"http://b:1"}, .data_id = DataId(77)};
  const auto is_under_way = [](const Member& successor, const std::vector<MembershipChange>& changes) {
    Members members;
    for (const raft::Entry& entry : bootstrap_entries({founder(1, "one"), founder(2, "two"), founder(3, "three")}))
      members.apply_conf_change(entry);
    const auto apply = [&](const MembershipChange& one) {
      members.apply_conf_change({Term(2), LogIndex(9), raft::EntryType::conf_change, encode(one, 0)});
    };
    apply({remove, {.id = MemberId(2)}, successor});
    CHECK(members.replacement() == Replacement{MemberId(2), successor});
    CHECK(members.lacks_successor());
    for (const MembershipChange& one : changes) apply(one);
    return members.replacement().has_value();
  };
  const MembershipChange other{remove, {.id = MemberId(3)}};
  CHECK(is_under_way(voter, {{add_learner, voter}, other, {update, voter}}));
  CHECK(!is_under_way(voter, {{add_learner, voter}, {promote, voter}}));
  CHECK(!is_under_way(voter, {{add_learner, voter}, {remove, voter}}));
  CHECK(!is_under_way(voter, {other}));
  Member learner = voter;
  learner.is_learner = true;
  CHECK(!is_under_way(learner, {{add_learner, learner}}));
}

}  // namespace
}  // namespace metastore::members_test
