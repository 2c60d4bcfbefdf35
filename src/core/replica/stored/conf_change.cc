#include "core/replica/stored/conf_change.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "core/base/urls.h"
#include "core/proto/raft.pb.h"
#include "core/replica/stored/member_id.h"

namespace metastore {
namespace {

using Kind = MembershipChange::Kind;

raftpb::ConfChangeType type_of(Kind kind) {
  switch (kind) {
    case Kind::add:
    case Kind::promote:
      return raftpb::ConfChangeAddNode;
    case Kind::add_learner:
      return raftpb::ConfChangeAddLearnerNode;
    case Kind::remove:
      return raftpb::ConfChangeRemoveNode;
    case Kind::update:
      return raftpb::ConfChangeUpdateNode;
  }
  UNREACHABLE();
}

nlohmann::json to_json(const Member& member) {
  nlohmann::json json;
  json["id"] = member.id.value();
  json["peerURLs"] = member.peer_urls;
  if (!member.name.empty()) json["name"] = member.name;
  return json;
}

/// A field that is absent or null leaves `member` as it is.
bool from_json(const nlohmann::json& json, Member& member) {
  if (!json.is_object()) return false;
  const auto read_urls = [](const nlohmann::json& list, std::vector<std::string>& urls) {
    const auto is_text = [](const nlohmann::json& url) { return url.is_string(); };
    if (!list.is_array() || !std::all_of(list.begin(), list.end(), is_text)) return false;
    urls.assign(list.begin(), list.end());
    return true;
  };
  for (const auto& item : json.items()) {
    const std::string& key = item.key();
    const nlohmann::json& value = item.value();
    if (value.is_null()) continue;
    if (key == "id" && value.is_number_unsigned()) member.id = MemberId(value.get<std::uint64_t>());
    if (key == "dataID" && value.is_number_unsigned()) member.data_id = DataId(value.get<std::uint64_t>());
    if (key == "name" && value.is_string()) member.name = value;
    if (key == "isLearner" && value.is_boolean()) member.is_learner = value;
    if (key == "peerURLs" && !read_urls(value, member.peer_urls)) return false;
    if (key == "clientURLs" && !read_urls(value, member.client_urls)) return false;
  }
  return true;
}

/// etcd's removals have no context. Ours may have the successor there.
std::string to_context(const MembershipChange& change) {
  const Member& member = change.successor ? *change.successor : change.member;
  nlohmann::json context = to_json(member);
  if (change.successor ? member.is_learner : change.kind == Kind::add_learner) context["isLearner"] = true;
  if (member.data_id.is_known()) context["dataID"] = member.data_id.value();
  if (change.kind == Kind::promote) context["isPromote"] = true;
  return context.dump();
}

std::vector<std::string> stored_urls(const std::vector<BytesView>& urls) {
  std::vector<std::string> texts;
  for (const BytesView text : urls) texts.push_back(stored_url(text));
  // Strings have a total order.
  std::sort(texts.begin(), texts.end());
  return texts;
}

struct Voters {
  std::size_t all = 0;
  std::size_t started = 0;

  void count(bool has_started) {
    ++all;
    if (has_started) ++started;
  }
  std::size_t quorum() const { return all / 2 + 1; }
};

/// The only voter cannot be removed, because no member could lead then. Deviates: without its strict check, etcd
/// accepts the removal and panics.
bool is_only_voter(const Members& members, MemberId id) {
  return std::all_of(members.all().begin(), members.all().end(),
                     [id](const auto& entry) { return entry.second.is_learner == (entry.first != id); });
}

/// The number of voters that have been connected since `settled_by`, including this member.
std::size_t connected_voters(const Members& members, const Connections& connections, Instant settled_by) {
  std::size_t count = 0;
  for (const auto& [id, member] : members.all()) {
    const auto found = connections.since.find(id);
    const bool is_settled = found != connections.since.end() && found->second <= settled_by;
    if (!member.is_learner && (id == connections.self || is_settled)) ++count;
  }
  return count;
}

}  // namespace

Bytes encode(const MembershipChange& change, std::uint64_t proposal_id) {
  raftpb::ConfChange message;
  if (proposal_id != 0) message.set_id(proposal_id);
  message.set_type(type_of(change.kind));
  message.set_node_id(change.member.id.value());
  if (change.kind != Kind::remove || change.successor) message.set_context(to_context(change));
  return Bytes::copy_of(message.SerializeAsString());
}

std::string etcd_json(const Member& member) {
  nlohmann::json json = to_json(member);
  if (member.is_learner) json["isLearner"] = true;
  if (!member.client_urls.empty()) json["clientURLs"] = member.client_urls;
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool read_etcd_json(BytesView text, Member& member) {
  return from_json(nlohmann::json::parse(text, nullptr, false), member);
}

std::optional<MembershipChange> decode_membership_change(BytesView entry) {
  raftpb::ConfChange message;
  if (!message.ParseFromArray(entry.data(), static_cast<int>(entry.size()))) return std::nullopt;
  MembershipChange change{.kind = Kind::remove, .member = {.id = MemberId(message.node_id())}};
  const nlohmann::json context = nlohmann::json::parse(message.context(), nullptr, false);
  Member named;
  const bool is_named = from_json(context, named);
  if (message.type() == raftpb::ConfChangeRemoveNode) {
    if (is_named && named.data_id.is_known()) change.successor = std::move(named);
    return change;
  }
  if (!is_named) return std::nullopt;
  change.member.data_id = named.data_id;
  change.member.name = std::move(named.name);
  change.member.peer_urls = std::move(named.peer_urls);
  const auto promotes = context.find("isPromote");
  const bool is_promotion = promotes != context.end() && promotes->is_boolean() && *promotes;
  if (message.type() == raftpb::ConfChangeAddNode) change.kind = is_promotion ? Kind::promote : Kind::add;
  if (message.type() == raftpb::ConfChangeAddLearnerNode) change.kind = Kind::add_learner;
  if (message.type() == raftpb::ConfChangeUpdateNode) change.kind = Kind::update;
  change.member.is_learner = change.kind == Kind::add_learner;
  return change;
}

std::string members_json(const Members& members) {
  nlohmann::json all = nlohmann::json::array();
  for (const auto& [id, member] : members.all()) {
    nlohmann::json& one = all.emplace_back(to_json(member));
    if (member.is_learner) one["isLearner"] = true;
    if (!member.client_urls.empty()) one["clientURLs"] = member.client_urls;
  }
  return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<std::vector<Member>> decode_members_json(BytesView text) {
  const nlohmann::json all = nlohmann::json::parse(text, nullptr, false);
  if (!all.is_array()) return std::nullopt;
  std::vector<Member> members;
  for (const nlohmann::json& one : all) {
    if (!from_json(one, members.emplace_back()) || members.back().id == MemberId()) return std::nullopt;
  }
  return members;
}

MembershipChange membership_change(const kv::Request& request, WallTime asked_at) {
  MembershipChange change;
  const Overloaded read{
      [&](const kv::MemberAddRequest& add) {
        change.kind = add.is_learner ? Kind::add_learner : Kind::add;
        change.member.is_learner = add.is_learner;
        change.member.peer_urls = stored_urls(add.peer_urls);
        change.member.id = member_id(change.member.peer_urls, asked_at);
      },
      [&](const kv::MemberRemoveRequest& remove) {
        change.kind = Kind::remove;
        change.member.id = remove.id;
      },
      [&](const kv::MemberUpdateRequest& update) {
        change.kind = Kind::update;
        change.member.id = update.id;
        change.member.peer_urls = stored_urls(update.peer_urls);
      },
      [&](const kv::MemberPromoteRequest& promote) {
        change.kind = Kind::promote;
        change.member.id = promote.id;
      },
      [](const auto&) { UNREACHABLE(); },
  };
  visit(read, request.body());
  return change;
}

std::optional<ErrorCode> objection(const Members& members, const MembershipChange& change, std::uint64_t max_learners) {
  const Member* named = members.find(change.member.id);
  const bool is_addition = change.kind == Kind::add || change.kind == Kind::add_learner;
  if (members.removed().contains(change.member.id)) return ErrorCode::member_not_found;
  if (is_addition && named != nullptr) return ErrorCode::member_exists;
  if (!is_addition && named == nullptr) return ErrorCode::member_not_found;
  if (change.kind == Kind::promote && !named->is_learner) return ErrorCode::member_not_learner;
  if (change.kind == Kind::remove && is_only_voter(members, change.member.id)) return ErrorCode::not_enough_started;

  std::uint64_t learners = 0;
  for (const auto& [id, member] : members.all()) {
    if (member.is_learner) ++learners;
    if (id == change.member.id) continue;
    for (const std::string& url : change.member.peer_urls) {
      const bool is_taken = std::ranges::contains(member.peer_urls, url);
      if (is_taken) return ErrorCode::peer_url_exists;
    }
  }
  if (change.kind == Kind::add_learner && learners >= max_learners) return ErrorCode::too_many_learners;
  return std::nullopt;
}

bool leaves_too_few_started(const Members& members, const MembershipChange& change) {
  Voters voters;
  for (const auto& [id, member] : members.all()) {
    const bool is_leaving = change.kind == Kind::remove && id == change.member.id;
    if (!member.is_learner && !is_leaving) voters.count(!member.name.empty());
  }
  const Member* named = members.find(change.member.id);
  switch (change.kind) {
    case Kind::add:
      voters.count(false);
      // Otherwise a cluster of one member could never grow.
      if (voters.started == 1 && voters.all == 2) return false;
      break;
    case Kind::promote:
      voters.count(true);
      break;
    case Kind::remove:
      if (named != nullptr && named->is_learner) return false;
      break;
    case Kind::add_learner:
    case Kind::update:
      return false;
  }
  return voters.started < voters.quorum();
}

bool needs_both_voters(const Members& members, const MembershipChange& change) {
  const Member* const named = members.find(change.member.id);
  const bool removes_voter = change.kind == Kind::remove && named != nullptr && !named->is_learner;
  if (!removes_voter && change.kind != Kind::add && change.kind != Kind::promote) return false;
  Voters voters;
  for (const auto& [id, member] : members.all()) {
    if (!member.is_learner) voters.count(member.data_id.is_known() || id == change.member.id);
  }
  return voters.all == 2 && voters.started < 2;
}

bool leaves_too_few_connected(const Members& members, const MembershipChange& change, const Connections& connections,
                              Instant settled_by) {
  const std::size_t voters = static_cast<std::size_t>(std::count_if(
      members.all().begin(), members.all().end(), [](const auto& member) { return !member.second.is_learner; }));
  const std::size_t there = connected_voters(members, connections, settled_by);
  switch (change.kind) {
    case Kind::add:
    case Kind::add_learner:
      // The new member is not connected yet. As in etcd, a learner is treated like a voter.
      return voters > 1 && there < (voters + 1) / 2 + 1;
    case Kind::remove: {
      const Member* named = members.find(change.member.id);
      const bool is_self = change.member.id == connections.self;
      // A learner or a disconnected member can always be removed.
      if (named == nullptr || named->is_learner) return false;
      if (!is_self && !connections.since.contains(change.member.id)) return false;
      return there < 2 + (voters - 1) / 2;
    }
    case Kind::promote:
    case Kind::update:
      return false;
  }
  UNREACHABLE();
}

}  // namespace metastore
