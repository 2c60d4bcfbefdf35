#include "explain/election_question.h"

#include <algorithm>

#include "explain/texts.h"

namespace metastore::explain {

void ElectionQuestion::add_clue(Reign& reign, Cause cause, const Scene& scene, std::string text) {
  constexpr std::string_view names[] = {"moved",  "stopped",      "removed",     "failed",  "killed",
                                        "frozen", "stepped_down", "handed_over", "refused", "silent"};
  reign.clues.push_back(
      {cause, {scene.at.wall, scene.name, names[static_cast<std::size_t>(cause)], std::move(text)}, scene.at.wall});
}

void ElectionQuestion::see(const Scene& scene) {
  View& view = views_[scene.trace];
  if (scene.kind == Scene::Kind::end) return see_end(scene, view);
  if (scene.effects != nullptr && scene.effects->send_away && window_.contains(scene.at.wall)) {
    const std::optional<AwayCause> cause = scene.effects->away_cause;
    leaderless_.push_back(
        {scene.at.wall, scene.name, cause ? "sends_clients_away" : "takes_clients",
         cause ? "cannot serve, and sends its clients away: " + std::string(describe(*cause)) : "takes clients again"});
  }
  timeout_ = scene.replica->config().election_timeout;
  const raft::Raft& raft = scene.replica->raft();
  const bool has_leader = raft.leader() != MemberId();
  if (scene.kind == Scene::Kind::anchor) view.lost = view.heard = scene.at.wall;
  if (view.has_leader) {
    Reign& reign = reigns_.at(view.term);
    const bool has_lost = !has_leader || raft.term() != view.term;
    reign.leader == scene.member ? see_leader(scene, reign) : see_follower(scene, reign, view, has_lost);
    const std::vector<MemberId>& voters = raft.conf_state().voters;
    // A member that joins knows no voters at first.
    if (has_lost && !voters.empty() && !std::ranges::contains(voters, reign.leader))
      add_clue(reign, Cause::removed, scene, reign.name + " was removed from the cluster");
    if (has_lost) view.lost = scene.at.wall;
  }
  if (has_leader && (!view.has_leader || raft.term() != view.term)) {
    view.term = raft.term();
    view.heard = scene.at.wall;
    reigns_.try_emplace(view.term, Reign{raft.leader(), raft::describe(raft.leader()), scene.at.wall, scene.name,
                                         scene.kind == Scene::Kind::anchor, scene.at.wall});
  }
  view.has_leader = has_leader;
  // Members publish their names after the first election.
  Reign* const reign = has_leader ? &reigns_.at(view.term) : nullptr;
  if (reign != nullptr && reign->name == raft::describe(reign->leader)) reign->name = scene.name_of(reign->leader);
}

void ElectionQuestion::see_leader(const Scene& scene, Reign& reign) {
  const Duration timeout = scene.replica->config().election_timeout;
  if (scene.replica->raft().leader() == scene.member) reign.led_until = scene.at.wall;
  if (scene.frozen >= timeout / 2) {
    add_clue(reign, Cause::frozen, scene,
             scene.name + " did not run for " + span_text(scene.frozen) + " (stopped, paused or starved)");
    reign.clues.back().fact.at = scene.at.wall - scene.frozen;
  }
  if (std::ranges::any_of(scene.inputs, [](const Input& input) { return holds_alternative<Stopping>(input.event); }))
    add_clue(reign, Cause::stopped, scene, scene.name + " was told to stop");
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    kv::MoveLeaderRequest request;
    if (line.kind != Dialogue::Line::Kind::asked || line.call->method != kv::Method::move_leader ||
        !kv::read(line.message.view(), request)) {
      continue;
    }
    add_clue(reign, Cause::moved, scene, client_text(*line.call) + " asked " + scene.name + " to move the leadership");
    reign.clues.back().fact.fields.client(line.call->user, line.call->caller);
    reign.clues.back().successor = request.target;
  }
  for (const raft::Resignation cause : scene.effects->resignations) {
    // The inputs above tell more about these two.
    if (cause != raft::Resignation::stopping && cause != raft::Resignation::requested)
      add_clue(reign, Cause::stepped_down, scene, scene.name + " stepped down: " + std::string(describe(cause)));
  }
}

void ElectionQuestion::see_follower(const Scene& scene, Reign& reign, View& view, bool has_lost) const {
  if (scene.frozen >= timeout_ / 2) view.thawed = scene.at.wall;
  for (const Input& input : scene.inputs) {
    const auto* gone = get_if<PeerUnreachable>(&input.event);
    if (has_lost && gone != nullptr && gone->peer == reign.leader) {
      add_clue(reign, Cause::refused, scene,
               reign.name + " refused or reset the connection of " + scene.name + ", as when its process has ended");
    }
    const auto* envelope = get_if<Envelope>(&input.event);
    if (envelope == nullptr) continue;
    const auto* append = get_if<raft::AppendRequest>(&envelope->message);
    if (append != nullptr && append->term == view.term) {
      view.heard = scene.at.wall;
      if (scene.at.wall - view.thawed > timeout_) reign.heard_until = scene.at.wall;
    }
    const auto* vote = get_if<raft::VoteRequest>(&envelope->message);
    if (has_lost &&
        (holds_alternative<raft::TimeoutNow>(envelope->message) || (vote != nullptr && vote->leader_transfer)))
      add_clue(reign, Cause::handed_over, scene, reign.name + " handed the leadership over");
  }
  const Duration silence = scene.at.wall - view.heard;
  if (has_lost && silence - scene.frozen >= timeout_)
    add_clue(reign, Cause::silent, scene,
             scene.name + " heard nothing from " + reign.name + " for " + span_text(silence));
}

void ElectionQuestion::see_end(const Scene& scene, View& view) {
  const Duration without = scene.at.wall - view.lost;
  if (!std::exchange(view.has_leader, false)) {
    if (without < timeout_ * 2 || !window_.overlaps(view.lost, scene.at.wall)) return;
    leaderless_.push_back({view.lost, scene.name, "leaderless",
                           "has no leader for " + span_text(without) + ", until its recording ends",
                           JsonFields().span("duration", without)});
    return;
  }
  Reign& reign = reigns_.at(view.term);
  if (reign.leader != scene.member) return;
  if (scene.ending == Scene::Ending::failed)
    add_clue(reign, Cause::failed, scene, scene.name + " " + scene.ending_text);
  if (scene.ending == Scene::Ending::cut)
    add_clue(reign, Cause::killed, scene, "the recording of " + scene.name + " ends without a note, as after a kill");
}

void ElectionQuestion::add_cause(Election& election, const Reign& former, const Reign& reign) const {
  Fact& fact = election.fact;
  // A member that was cut off may hear of the former leader after the election.
  const WallTime last_seen = std::min(former.heard_until.value_or(former.led_until), reign.began);
  const Clue* best = nullptr;
  std::vector<const Clue*> fitting;
  for (const Clue& clue : former.clues) {
    // A leader that is cut off notices that about when the others do.
    const Duration grace = clue.cause >= Cause::stepped_down ? timeout_ : Duration();
    if (last_seen - clue.until > timeout_ * 2 || clue.fact.at - reign.began > grace) continue;
    if (clue.successor != MemberId() && clue.successor != reign.leader) continue;
    if (best == nullptr || clue.cause < best->cause) best = &clue;
    fitting.push_back(&clue);
  }
  // The others stand below. That of a hand-over adds nothing to its reason.
  for (const Clue* clue : fitting) {
    if (clue->fact.text != best->fact.text && clue->cause != Cause::handed_over) fact.details.push_back(clue->fact);
  }
  sort_by_time(fact.details);
  election.is_planned = best != nullptr && (best->cause <= Cause::removed || best->cause == Cause::handed_over);
  fact.text += std::string(election.is_planned ? ", planned, " : ", unplanned, ") + span_text(reign.began - last_seen) +
               " after the last sign of " + former.name + ": " +
               (best != nullptr ? best->fact.text : "these recordings do not show why");
  if (best != nullptr) fact.fields.json.add(best->fact.fields.json);
  fact.fields.text("former_leader", former.name).span("without_leader", reign.began - last_seen);
  fact.fields.text("cause", best != nullptr ? best->fact.kind : "unknown");
}

std::vector<ElectionQuestion::Election> ElectionQuestion::elections() const {
  std::vector<Election> elections;
  const Reign* former = nullptr;
  for (const auto& [term, reign] : reigns_) {
    Election election{{reign.began, reign.seen_by, reign.is_older ? "older" : "election",
                       reign.name + " leads term " + std::to_string(term.value())},
                      term};
    election.fact.fields.text("leader", reign.name).number("term", term.value());
    if (reign.is_older) {
      election.fact.text += " when the recording begins";
    } else if (former == nullptr) {
      election.fact.text += ": the recordings begin without a leader";
      election.fact.fields.text("cause", "start");
    } else {
      add_cause(election, *former, reign);
    }
    election.fact.fields.flag("planned", election.is_planned);
    if (window_.contains(reign.began)) elections.push_back(std::move(election));
    former = &reign;
  }
  return elections;
}

std::vector<Fact> ElectionQuestion::answer() const {
  std::vector<Fact> facts = leaderless_;
  for (Election& election : elections()) facts.push_back(std::move(election.fact));
  sort_by_time(facts);
  return facts;
}

}  // namespace metastore::explain
