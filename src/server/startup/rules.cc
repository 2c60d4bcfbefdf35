#include "server/startup/rules.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/host/port/remedy.h"
#include "core/replica/stored/member_id.h"
#include "server/flags/initial_cluster.h"
#include "server/startup/bootstrap.h"

namespace metastore::server {
namespace {

using DirectoryKind = DirectoryState::Kind;

/// A member with data can run without an answer, so a peer that is down must not delay it for long.
constexpr Duration asking_patience = Duration::seconds(1);
/// A process with unusable data exits if the other initial members are silent for this time.
constexpr Duration silence_time = Duration::seconds(15);

Decision wait_for(std::string why) { return {StartOutcome::wait, std::move(why)}; }

bool bootstraps_alone(const Configuration& flags) {
  return flags.starts_new_cluster && flags.initial_cluster.size() == 1;
}

/// A member with no peer in its flags has no other way to find out that its directory has begun a second cluster.
bool may_be_second_cluster(const Configuration& flags, const net::PeerIdentity& owner) {
  return bootstraps_alone(flags) && owner.data_id.shows(token_of(flags)) &&
         owner.cluster == new_cluster_of(flags).cluster;
}

/// Whether members on other hosts could call this process.
bool is_beyond_loopback(const Configuration& flags) {
  const auto is_remote = [](const auto& at) { return at.port != unix_socket_port && !is_loopback(at.host); };
  const auto is_remote_url = [&](const std::string& text) {
    const auto url = parse_url(text);
    return url && is_remote(url.value());
  };
  return std::ranges::any_of(flags.member.peer_addresses, is_remote) ||
         std::ranges::any_of(flags.advertise_peer_urls, is_remote_url) ||
         std::ranges::any_of(flags.member.other_spelling, is_remote_url);
}

std::string describe_self(const Configuration& flags) {
  return flags.member.config.name + " at " + joined(flags.advertise_peer_urls);
}

Decision wait_for_names(const Configuration& flags) {
  return wait_for("the addresses of " + joined(flags.advertise_peer_urls) + " and " +
                  joined(flags.member.other_spelling) + ", to compare them");
}

Decision already_bootstrapped(const Configuration& flags, MemberId id) {
  const char* const cause =
      flags.keeps_state
          ? "on another data directory. If its volume is not mounted or --data-dir is wrong, correct that"
          : "and --engine=memory keeps nothing. The default engine serves from memory too, with a log and snapshots";
  return refusal("member " + hexadecimal(id.value()) + " has already been bootstrapped: " + describe_self(flags) +
                 " has run before, " + cause +
                 ". A member that lost its data never comes back as the same; remove it with 'member "
                 "remove', add it with 'member add', and start it with --initial-cluster-state=existing");
}

Decision forced_without_data() {
  return refusal(
      "--force-new-cluster goes on with what the data directory holds, and this one is empty. If its volume is not "
      "mounted or --data-dir is wrong, correct that; otherwise start this member without the flag");
}

/// Whether the sender has bootstrapped alone, and lists no peer. It may be a second cluster, which knows no member of
/// the real one and stops only when one of them calls. A founder is also alone while it replaces its only learner.
bool is_from_lone_member(const net::Roster& roster, const Answers& answers) {
  return roster.peers.size() == 1 && is_from_founder(roster) && answers.founder_with_peers != roster.from.data_id;
}

/// The sum over the members of its cluster that answer: +1 if one lists this directory's member, otherwise -1.
int support_of(const Situation& situation) {
  const net::PeerIdentity& owner = situation.directory.owner;
  const auto is_owner = [&](const Peer& peer) {
    return peer.id == owner.member && net::has_data_id(owner, peer.data_id);
  };
  int support = 0;
  for (const net::Roster& roster : situation.answers.rosters) {
    if (roster.from.cluster != owner.cluster || is_from_lone_member(roster, situation.answers)) continue;
    support += std::ranges::any_of(roster.peers, is_owner) ? 1 : -1;
  }
  return support;
}

// Without --auto-rejoin, a process has the answer of one member at most, or listens before it bootstraps alone.

Decision run_on_data(const Situation& situation, const std::optional<net::Roster>& roster) {
  const auto& [flags, directory, answers] = situation;
  if (!flags.member.forces_new_cluster) {
    if (directory.kind == DirectoryKind::outdated) return refusal(directory.fault.message(), RefusalCause::directory);
    return {.outcome = StartOutcome::run, .roster = roster};
  }
  // A restored directory may take the place of the real members on purpose.
  if (!roster || !directory.owner.data_id.shows(token_of(flags)) || support_of(situation) >= 0)
    return {StartOutcome::run};
  return refusal("--force-new-cluster would expel member " + hexadecimal(roster->from.member.value()) +
                 ", which runs and does not list this data directory. If the volume or --data-dir is wrong, correct "
                 "that. If this directory has the right data, stop all other members first");
}

Decision join_at_once(const Configuration& flags, std::optional<net::Roster> roster) {
  const std::vector<std::string> others = urls_of_others(flags);
  if (others.empty()) {
    return refusal(
        "--initial-cluster-state is 'existing' and the data directory is empty, but --initial-cluster names no other "
        "member; name those of the cluster, or give --initial-cluster-state=new");
  }
  if (!roster) {
    return refusal("cannot fetch cluster info from peer urls: no member of --initial-cluster answers at " +
                   joined(others) + "; correct --initial-cluster, or start one of them");
  }
  const std::vector<Peer> listed = listed_at(*roster, flags.advertise_peer_urls);
  if (listed.empty()) {
    return refusal("error validating peerURLs: the cluster has no member with the peer URLs " +
                   joined(flags.advertise_peer_urls) +
                   "; add it with 'member add', or write its URLs in --initial-cluster as 'member list' shows them");
  }
  const Peer& self = listed.front();
  if (self.data_id.is_known()) return already_bootstrapped(flags, self.id);
  // The page /members has no data ids, also if MetaStore serves it. The log will tell them.
  if (!net::has_sender(*roster)) {
    for (Peer& peer : roster->peers) peer.data_id = {};
  }
  return {StartOutcome::join, {}, MemberOptions::NewCluster{self.id, roster->from.cluster, {}}, std::move(roster)};
}

Decision bootstrap_at_once(const Configuration& flags, const std::optional<net::Roster>& roster) {
  const MemberOptions::NewCluster cluster = new_cluster_of(flags);
  Decision begin{StartOutcome::bootstrap, {}, cluster};
  if (!roster) return begin;
  if (roster->from.cluster != cluster.cluster) {
    // Members of a cluster with another token may still run at these URLs, and are replaced one by one.
    if (!has_token(*roster, flags)) return begin;
    return refusal("the members of --initial-cluster are of cluster " + hexadecimal(roster->from.cluster.value()) +
                   ", while --initial-cluster and --initial-cluster-token make cluster " +
                   hexadecimal(cluster.cluster.value()) +
                   "; give --initial-cluster-state=existing to join that cluster, or another --initial-cluster-token "
                   "to begin a new one in its place");
  }
  const auto self = std::ranges::find(roster->peers, cluster.self, &Peer::id);
  if (self == roster->peers.end()) {
    return refusal(describe_self(flags) +
                   " was removed from this cluster for good; add it with 'member add', and start it with "
                   "--initial-cluster-state=existing");
  }
  return self->data_id.is_known() ? already_bootstrapped(flags, self->id) : begin;
}

Decision bootstrap_alone(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  if (answers.is_contradicted || directory.promise.has_asked) {
    return refusal(describe_self(flags) +
                       " has no data, and members of an existing cluster have called it, so it would begin a second "
                       "cluster. If its volume is not mounted or --data-dir is wrong, correct that. If its data is "
                       "lost, and " +
                       port::replace_member + ". To begin an empty store instead, stop those members" +
                       (flags.keeps_state ? ", and delete the file 'rejoining' in the data directory" : ""),
                   RefusalCause::second_cluster);
  }
  if (listens(flags, directory) && answers.listened < listening_time) return wait_for("calls of other members");
  return {StartOutcome::bootstrap, {}, new_cluster_of(flags)};
}

Decision decide_at_once(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  const auto roster = answers.rosters.empty() ? std::nullopt : std::optional(answers.rosters.front());
  if (directory.kind == DirectoryKind::damaged) return refusal(directory.fault.message(), RefusalCause::directory);
  // --force-new-cluster does not lift the mark, because that flag may have stayed from the bootstrap.
  if (directory.kind == DirectoryKind::second_cluster)
    return refusal(directory.fault.message(), RefusalCause::second_cluster);
  if (directory.kind != DirectoryKind::empty) return run_on_data(situation, roster);
  if (answers.lacks_own_address) return wait_for_names(flags);
  if (!flags.bootstrap_mistake.empty()) return refusal(flags.bootstrap_mistake);
  if (bootstraps_alone(flags)) return bootstrap_alone(situation);
  if (flags.member.forces_new_cluster) return forced_without_data();
  return flags.starts_new_cluster ? bootstrap_at_once(flags, roster) : join_at_once(flags, roster);
}

// With --auto-rejoin, a process that listens has the answers of many members, and decides again whenever they change.

std::string awaited_start(const net::Roster& roster, const Peer& listed) {
  const auto unstarted = std::ranges::find_if(
      roster.peers, [&](const Peer& peer) { return peer.id != listed.id && !peer.data_id.is_known(); });
  if (unstarted == roster.peers.end()) return "all other members to start as MetaStore";
  const std::string id = hexadecimal(unstarted->id.value());
  return "the learner or voter " + id + " at " + joined(unstarted->urls) +
         ", which has never started; start it, or remove it with 'etcdctl member remove " + id + "'";
}

/// `listed`: the member that the roster has at this URL.
std::string awaited_after(std::optional<RejoinVerdict> verdict, const net::Roster& roster, const Peer& listed) {
  if (!verdict) {
    return "a call from the members, which list this URL; check --listen-peer-urls, names, firewalls and peer "
           "certificates";
  }
  switch (*verdict) {
    case RejoinVerdict::proposed:
    case RejoinVerdict::join:
    case RejoinVerdict::data_id_was_used:
      return "the cluster to commit the change";
    case RejoinVerdict::member_answers:
      return "the old member to stop: it still answers the leader";
    case RejoinVerdict::other_change:
      return "another change of members to end";
    case RejoinVerdict::leader_lacks_flag:
      return "a leader with --auto-rejoin";
    case RejoinVerdict::unstarted_member:
      return awaited_start(roster, listed);
    case RejoinVerdict::no_learners_place:
      return "a free place for a learner; promote or remove one, or raise --max-learners";
    case RejoinVerdict::no_majority:
      return "the other voters to be a majority";
    case RejoinVerdict::no_leader:
      break;
  }
  if (roster.peers.size() == 2) {
    return "a leader, and one of two voters cannot elect one; bring this member's data back, or start the other "
           "member once with --force-new-cluster";
  }
  if (!listed.data_id.is_known()) {
    return "a leader that can dial this URL, to register this member. If the quorum needs this member and it has never "
           "run, start it once without --auto-rejoin";
  }
  return "a leader that can dial this URL; the other voters must be a majority";
}

Decision join_as(const Situation& situation, const net::Roster& roster, MemberId self) {
  const Promise& promise = situation.directory.promise;
  MemberOptions::NewCluster cluster{self, roster.from.cluster, {}, promise.data_id};
  // An initial member writes the first entries itself if it can, so that the cluster outlives the one that has decided.
  const MemberOptions::NewCluster by_flags = new_cluster_of(situation.flags);
  if (!promise.has_asked && cluster.cluster == by_flags.cluster) cluster.members = by_flags.members;
  for (Member& member : cluster.members) {
    const auto noted = std::ranges::find(roster.peers, member.id, &Peer::id);
    if (noted != roster.peers.end()) member.data_id = noted->data_id;
  }
  if (std::ranges::contains(cluster.members, DataId(), &Member::data_id)) cluster.members.clear();
  return {StartOutcome::join, {}, std::move(cluster), roster};
}

Decision wait_for_member_add(const Situation& situation) {
  std::string why = "'member add': no member that answers lists one at " + joined(situation.flags.advertise_peer_urls);
  // An addition would put these files aside, and they may have the newest writes.
  if (situation.directory.kind == DirectoryKind::removed)
    why += ". If a member was started with --force-new-cluster by mistake, stop that member instead";
  return wait_for(std::move(why));
}

/// The directory's member in the roster, or null. Without a log, only the data id tells which member that is.
const Peer* find_owner(const net::Roster& roster, const net::PeerIdentity& owner) {
  const auto found = owner.member == MemberId() && owner.data_id.is_known()
                         ? std::ranges::find(roster.peers, owner.data_id, &Peer::data_id)
                         : std::ranges::find(roster.peers, owner.member, &Peer::id);
  return found == roster.peers.end() ? nullptr : &*found;
}

/// None unless a member of its own cluster answers.
std::optional<Decision> seek_place(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  std::optional<Decision> decision;
  std::map<net::WaitingPort::Place, DataId> places;
  for (const net::Roster& roster : answers.rosters) {
    if (!answers.own_clusters.contains(roster.from.cluster)) continue;
    const std::vector<Peer> listed = listed_at(roster, flags.advertise_peer_urls);
    if (!decision) decision = wait_for_member_add(situation);
    if (listed.empty()) continue;
    const Peer* const owner = find_owner(roster, directory.owner);
    // The replacement would not remove that member, and its files may be its only ones.
    if (owner != nullptr && !std::ranges::contains(listed, owner->id, &Peer::id)) {
      return wait_for("its own volume: this data directory belongs to member " + hexadecimal(owner->id.value()) +
                      " at " + joined(owner->urls));
    }
    if (owner != nullptr && !owner->data_id.is_known() && roster.peers.size() == 2)
      return wait_for("an empty directory: this member has never served, and one of two cannot be replaced");
    for (const Peer& peer : listed) {
      const bool may_join = answers.verdict == RejoinVerdict::join && answers.verdict_for == peer.id;
      if (may_join && peer.id != directory.owner.member) return join_as(situation, roster, peer.id);
      DataId& data_id = places[{roster.from.cluster, peer.id}];
      if (peer.data_id.is_known()) data_id = peer.data_id;
    }
    decision = {
        .outcome = StartOutcome::ask, .why = awaited_after(answers.verdict, roster, listed.front()), .places = places};
  }
  return decision;
}

Decision bootstrap_if_all_are_empty(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  MemberOptions::NewCluster cluster = new_cluster_of(flags);
  cluster.data_id = directory.promise.data_id;
  std::vector<std::string> silent;
  std::vector<std::string> without_data_id;
  for (Member& member : cluster.members) {
    const auto answer = answers.waiting.find(member.name);
    if (member.id == cluster.self) {
      member.data_id = cluster.data_id;
    } else if (answer != answers.waiting.end() && answer->second.cluster == cluster.cluster &&
               answer->second.member == member.id) {
      member.data_id = answer->second.data_id;
    } else {
      silent.push_back(member.name);
    }
    if (!member.data_id.is_known()) without_data_id.push_back(member.name);
  }
  if (!silent.empty())
    return wait_for("these members to answer, with data or as empty with the same flags: " + joined(silent));
  // The first entries have the data ids, and must be equal everywhere. So one member decides, and the others copy it.
  const Member& first = cluster.members.front();
  if (first.id == cluster.self && without_data_id.empty() && answers.listened >= listening_time)
    return {StartOutcome::bootstrap, {}, std::move(cluster)};
  return {.why = without_data_id.empty()
                     ? first.name + " to bootstrap the cluster"
                     : "these members to reach all other initial members: " + joined(without_data_id),
          .offers_data_id = true};
}

/// No member of its own cluster answers.
Decision decide_alone(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  const bool has_files = directory.kind != DirectoryKind::empty;
  if (!answers.rosters.empty()) {
    const std::string other = "cluster " + hexadecimal(answers.rosters.front().from.cluster.value());
    return wait_for(has_files ? "a member of this directory's cluster. Those that answer are of " + other +
                                    "; to join them, start on an empty directory"
                              : "the members of " + other + " to stop, which has another --initial-cluster-token; " +
                                    "--initial-cluster-state=existing joins them");
  }
  if (has_files && answers.own_clusters.empty() &&
      answers.listened >= (urls_of_others(flags).empty()
                               ? listening_time
                               : std::max(silence_time, net::call_patience(flags.member.config.limits))))
    return refusal("no other member answers, so --auto-rejoin cannot replace this one: " + directory.fault.message(),
                   RefusalCause::no_answer);
  // The call of an etcd member has no member list.
  if (answers.is_contradicted && answers.own_clusters.empty())
    return wait_for("the other members of its cluster, which run etcd, to be migrated");
  if (answers_as_empty(situation)) return bootstrap_if_all_are_empty(situation);
  if (has_files || !flags.starts_new_cluster) return wait_for("an answer or a call of a member with data");
  return wait_for(
      "an answer or a call of a member with data. If all data is lost, restore a backup; to begin an empty store, "
      "stop all members and delete the file 'rejoining' in their data directories");
}

Decision decide_by_listening(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  const bool has_listened = answers.listened >= listening_time;
  if (directory.kind == DirectoryKind::sound) {
    const bool is_contradicted = support_of(situation) < 0 || answers.is_contradicted;
    if (support_of(situation) == 0 && !is_contradicted && !has_listened) return wait_for("calls of other members");
    return {.outcome = StartOutcome::run, .is_contradicted = is_contradicted};
  }
  // The word of peers holds only while they repeat it.
  if (directory.kind == DirectoryKind::removed && support_of(situation) >= 0)
    return has_listened ? Decision{StartOutcome::run} : wait_for("answers of other members");
  if (answers.lacks_own_address) return wait_for_names(flags);
  if (!flags.bootstrap_mistake.empty())
    return refusal(directory.reason() +
                   ", and --auto-rejoin needs the flags of a first start: " + flags.bootstrap_mistake);
  const std::optional<Decision> place = seek_place(situation);
  if (place && flags.member.forces_new_cluster) return forced_without_data();
  return place ? *place : decide_alone(situation);
}

}  // namespace

Decision refusal(std::string why, RefusalCause cause) {
  return {.outcome = StartOutcome::refuse, .why = std::move(why), .cause = cause};
}

std::vector<std::string> urls_of_others(const Configuration& flags) {
  std::vector<std::string> urls;
  for (const InitialMember& member : flags.initial_cluster) {
    if (member.name != flags.member.config.name) urls.append_range(member.peer_urls);
  }
  return urls;
}

bool rejoins(const Configuration& flags) {
  return flags.member.config.replaces_members && !flags.member.forces_new_cluster;
}

bool listens(const Configuration& flags, const DirectoryState& directory) {
  const bool may_bootstrap_alone = directory.kind == DirectoryKind::empty && bootstraps_alone(flags);
  if (!flags.member.config.replaces_members) return may_bootstrap_alone && is_beyond_loopback(flags);
  if (flags.member.forces_new_cluster) return may_bootstrap_alone;
  if (directory.kind == DirectoryKind::removed)
    return flags.bootstrap_mistake.empty() || !flags.member.other_spelling.empty();
  return directory.kind != DirectoryKind::sound || may_be_second_cluster(flags, directory.owner);
}

std::optional<net::PeerInquiry::Subject> inquiry_of(const Configuration& flags, const DirectoryState& directory) {
  const bool is_empty = directory.kind == DirectoryKind::empty;
  net::PeerInquiry::Subject subject{.urls = urls_of_others(flags), .wanted = {}, .patience = asking_patience};
  if (subject.urls.empty() || (is_empty && flags.member.forces_new_cluster)) return std::nullopt;
  const bool is_joining = is_empty && !flags.starts_new_cluster;
  subject.asks_again = is_joining;
  subject.asks_etcd = is_empty;
  // Members of other clusters may also answer at these URLs.
  if (!is_joining) subject.cluster = is_empty ? new_cluster_of(flags).cluster : directory.owner.cluster;
  const Limits& limits = flags.member.config.limits;
  if (is_empty || flags.member.forces_new_cluster)
    subject.patience = std::max(asking_patience, net::milliseconds(limits.peer_hello_ms) - asking_patience);
  if (is_joining) {
    subject.wanted = flags.advertise_peer_urls;
    subject.patience = net::call_patience(limits);
    // A leader lists a removed member for one more heartbeat interval, and a follower may lag by another.
    subject.doubt = flags.member.config.heartbeat_interval * 2 + asking_patience;
  }
  return subject;
}

bool answers_as_empty(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  return directory.kind == DirectoryKind::empty && flags.starts_new_cluster && !directory.promise.has_asked &&
         answers.own_clusters.empty();
}

bool is_own(const Configuration& flags, const DirectoryState& directory, const net::Roster& roster, TokenHash token) {
  const net::PeerIdentity& owner = directory.owner;
  if (roster.from.cluster == owner.cluster) return true;
  // A second cluster has made its id from the flags, so the real cluster may have another one.
  if (owner.cluster != ClusterId() && directory.kind != DirectoryKind::second_cluster) return false;
  if (owner.data_id.is_known() && std::ranges::contains(roster.peers, owner.data_id, &Peer::data_id)) return true;
  // As without the flag, a new cluster with another token may take the addresses of an old one. The members of a
  // restored cluster have ids of another token, but they may run with this one.
  return !flags.starts_new_cluster || roster.from.cluster == new_cluster_of(flags).cluster ||
         has_token(roster, flags) || token == token_of(flags);
}

bool is_contradicted_by(const Configuration& flags, const DirectoryState& directory, const net::Introduction& caller) {
  if (!bootstraps_alone(flags)) return false;
  const MemberOptions::NewCluster cluster = new_cluster_of(flags);
  const net::PeerIdentity self{cluster.self, cluster.cluster, directory.owner.data_id};
  return contradicts(caller, self, flags.advertise_peer_urls, token_of(flags)) ||
         contradicts(caller, self, flags.member.other_spelling, token_of(flags));
}

bool is_from_founder(const net::Roster& roster) { return cluster_id({roster.from.member}) == roster.from.cluster; }

Decision decide(const Situation& situation) {
  const auto& [flags, directory, answers] = situation;
  const bool may_rejoin = flags.member.config.replaces_members && listens(flags, directory);
  Decision decision = may_rejoin ? decide_by_listening(situation) : decide_at_once(situation);
  // With --auto-rejoin, only one initial member bootstraps. The others offer their data ids for that, and then join.
  const bool is_new_cluster = decision.outcome == StartOutcome::bootstrap || decision.offers_data_id;
  return is_new_cluster && !flags.new_cluster_mistake.empty() ? refusal(flags.new_cluster_mistake) : decision;
}

}  // namespace metastore::server
