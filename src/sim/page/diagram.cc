#include "sim/page/diagram.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/overloaded.h"

namespace metastore::sim {
namespace {

std::string member_lane(std::uint64_t number) { return "member " + std::to_string(number); }

/// Describes a message without its sender and receiver.
std::string message_text(const Envelope& envelope) {
  const std::string text = describe(envelope);
  const std::string ways = raft::describe(envelope.from) + " > " + raft::describe(envelope.to) + " ";
  return text.starts_with(ways) ? text.substr(ways.size()) : text;
}

}  // namespace

MemberState state_of(const ReplicaStatus& status, std::uint64_t leader) {
  return {.is_up = true,
          .role = status.is_leader    ? "leads"
                  : status.is_learner ? "learns"
                                      : "follows",
          .term = status.term.value(),
          .leader = leader,
          .commit = status.commit_index.value(),
          .applied = status.applied_index.value(),
          .revision = status.revision.value()};
}

std::string describe(std::uint64_t number, const MemberState& state) {
  std::string out = std::to_string(number) + " " + state.role;
  if (!state.is_up) return out;
  return out + " term=" + std::to_string(state.term) + " leader=" + std::to_string(state.leader) +
         " commit=" + std::to_string(state.commit) + " applied=" + std::to_string(state.applied) +
         " revision=" + std::to_string(state.revision);
}

void Diagram::add(std::string lane, MarkKind kind, std::string text) {
  has_something_ = true;
  const bool is_landmark = kind == MarkKind::fault || kind == MarkKind::network || kind >= MarkKind::violation;
  happenings_.push_back({next_moment(), std::move(lane), kind, std::move(text), std::nullopt, is_landmark});
}

void Diagram::answer(const std::string& lane, std::size_t asked, std::string text) {
  arrows_.push_back({asked, next_moment(), lane, lane, text});
  add(lane, MarkKind::answer, std::move(text));
}

void Diagram::insert(Instant at, std::string lane, MarkKind kind, std::string text) {
  const std::size_t moment =
      std::ranges::lower_bound(moments_.begin(), moments_.end() - 1, at, {}, &Moment::at)->number;
  happenings_.insert(std::ranges::upper_bound(happenings_, moment, {}, &Happening::moment),
                     {moment, std::move(lane), kind, std::move(text), std::nullopt, true});
}

void Diagram::on_input(std::uint64_t member, const Input& input) {
  if (const auto* written = get_if<LogWritten>(&input.event)) {
    return add(member_lane(member), MarkKind::disk, "log write " + std::to_string(written->id.value()) + " is durable");
  }
  if (const auto* written = get_if<CheckpointWritten>(&input.event)) {
    return add(member_lane(member), MarkKind::disk,
               "checkpoint up to " + std::to_string(written->applied_index.value()) + " is durable");
  }
  const auto* message = get_if<Envelope>(&input.event);
  if (message == nullptr) return;
  const auto found = under_way_.find({number_of(message->from), member, message_text(*message)});
  if (found == under_way_.end()) return;
  // A message that arrives twice is drawn once. Among equal messages, the first pending one is taken.
  has_something_ = true;
  std::deque<std::size_t>& same = found->second;
  const auto is_over = [this](const Arrow& sent) {
    const bool is_old =
        sent.from_moment < next_moment() && moments_.back().at - moments_[place_of(sent.from_moment)].at > lost_after_;
    return sent.to_moment.has_value() || is_old;
  };
  while (same.size() > 1 && is_over(arrows_[same.front()])) same.pop_front();
  Arrow& arrow = arrows_[same.front()];
  if (!arrow.to_moment) arrow.to_moment = next_moment();
}

void Diagram::on_effects(std::uint64_t member, const Effects& effects) {
  for (const raft::LogWrite& write : effects.log_writes) {
    add(member_lane(member), MarkKind::disk, "writes " + raft::describe(write));
  }
  if (effects.checkpoint) add(member_lane(member), MarkKind::disk, "writes a checkpoint");
  for (const Envelope& envelope : effects.messages) {
    has_something_ = true;
    const std::uint64_t to = number_of(envelope.to);
    // The receiver has never been started.
    if (to == 0) continue;
    std::string text = message_text(envelope);
    under_way_[{member, to, text}].push_back(arrows_.size());
    arrows_.push_back({next_moment(), std::nullopt, member_lane(member), member_lane(to), std::move(text)});
  }
}

void Diagram::on_action(const ActionKind& action) {
  const std::string text = action_text(action);
  if (is_fault({Instant(), action}) || holds_alternative<Boot>(action) || holds_alternative<Mend>(action)) {
    const bool is_network = holds_alternative<CutLinks>(action) || holds_alternative<Mend>(action);
    std::string lane = "network";
    visit(
        [&lane](const auto& kind) {
          if constexpr (requires { kind.member; }) lane = member_lane(kind.member);
        },
        action);
    return add(std::move(lane), is_network ? MarkKind::network : MarkKind::fault, text);
  }
  visit(
      [&](const auto& kind) {
        // Requests of clients are taken from the history.
        if constexpr (requires { kind.watcher; }) {
          add("watcher " + std::to_string(kind.watcher), MarkKind::note, text);
        } else if constexpr (requires { kind.lease_client; }) {
          add("keeper " + std::to_string(kind.lease_client), MarkKind::note, text);
        }
      },
      action);
}

void Diagram::end_moment(Instant at, std::uint64_t event) {
  if (std::exchange(has_something_, false)) moments_.push_back({at, event, next_moment_++});
  if (moments_.size() > 3 * moments_kept || marks() > thins_out_at_marks_) thin_out();
}

std::size_t Diagram::place_of(std::size_t moment) const {
  return static_cast<std::size_t>(std::ranges::lower_bound(moments_, moment, {}, &Moment::number) - moments_.begin());
}

bool Diagram::is_kept(std::size_t moment) const { return moments_[place_of(moment)].number == moment; }

void Diagram::thin_out_moments() {
  std::set<std::size_t> landmarks = {0, moments_.back().number};
  for (const Happening& happening : happenings_) {
    if (happening.is_landmark) landmarks.insert(happening.moment);
  }
  const auto distance = [&](const Moment& moment) {
    const std::size_t after = *landmarks.lower_bound(moment.number) - moment.number;
    const std::size_t before = moment.number - *std::prev(landmarks.upper_bound(moment.number));
    // The end gets more, because a failed run ends with its failure.
    return std::min({before, after, (next_moment_ - moment.number) / 16});
  };
  // The moments and the marks at each distance.
  std::map<std::size_t, std::pair<std::size_t, std::size_t>> counts;
  std::vector<std::size_t> marks_at(moments_.size());
  for (const Happening& happening : happenings_) ++marks_at[place_of(happening.moment)];
  for (const Arrow& arrow : arrows_) ++marks_at[place_of(arrow.from_moment)];
  for (std::size_t place = 0; place < moments_.size(); ++place) {
    auto& [moments, marks] = counts[distance(moments_[place])];
    ++moments;
    marks += marks_at[place];
  }
  auto next = counts.begin();
  for (std::size_t moments = 0, marks = 0; next != counts.end(); ++next) {
    moments += next->second.first;
    marks += next->second.second;
    if (moments > moments_kept || marks > marks_kept) break;
  }
  const std::size_t too_far = std::max<std::size_t>(next->first, 1);
  std::erase_if(moments_, [&](const Moment& moment) { return distance(moment) >= too_far; });
}

void Diagram::thin_out() {
  if (moments_.size() > moments_kept || marks() > marks_kept) thin_out_moments();
  // The last state of each member in a gap moves to the moment after it.
  for (Happening& happening : std::exchange(happenings_, {})) {
    const std::size_t moment = moments_[place_of(happening.moment)].number;
    if (moment == happening.moment) {
      happenings_.push_back(std::move(happening));
    } else if (happening.state) {
      auto same = happenings_.rbegin();
      while (same != happenings_.rend() && same->moment == moment && same->lane != happening.lane) ++same;
      const bool is_new = same == happenings_.rend() || same->moment != moment;
      (is_new ? happenings_.emplace_back() : *same) = {moment, happening.lane, MarkKind::state, "", happening.state};
    }
  }
  std::map<std::size_t, std::size_t> pending_places;
  std::size_t place = 0;
  for (Arrow& arrow : std::exchange(arrows_, {})) {
    ++place;
    if (!is_kept(arrow.from_moment) || !is_kept(arrow.to_moment.value_or(arrow.from_moment))) continue;
    if (!arrow.to_moment) pending_places[place - 1] = arrows_.size();
    arrows_.push_back(std::move(arrow));
  }
  for (const auto& [way, places] : std::exchange(under_way_, {})) {
    for (const std::size_t former : places) {
      if (pending_places.contains(former)) under_way_[way].push_back(pending_places[former]);
    }
  }
  thins_out_at_marks_ = 3 * std::max(marks(), marks_kept);
}

void Diagram::set_state(std::uint64_t member, MemberState state) {
  states_.resize(std::max<std::size_t>(states_.size(), member));
  MemberState& before = states_[member - 1];
  if (state == before) return;
  std::string text;
  if (before.is_up != state.is_up || (!state.is_up && origin_)) {
    text = state.is_up ? "is up" : state.role;
  } else if (before.role != state.role && state.is_up) {
    text = state.role + " in term " + std::to_string(state.term);
  } else if (before.term != state.term) {
    text = "term " + std::to_string(state.term);
  } else if (before.revision != state.revision) {
    text = "revision " + std::to_string(state.revision);
  }
  add(member_lane(member), MarkKind::state, text);
  happenings_.back().is_landmark = before.role != state.role && !text.empty();
  happenings_.back().state = before = std::move(state);
}

}  // namespace metastore::sim
